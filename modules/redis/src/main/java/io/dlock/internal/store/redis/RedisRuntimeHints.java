package io.dlock.internal.store.redis;

import org.jspecify.annotations.Nullable;

import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.RuntimeHintsRegistrar;
import org.springframework.aot.hint.TypeReference;

/** Registers the scripts, and the fields that are read reflectively. */
class RedisRuntimeHints implements RuntimeHintsRegistrar {

	@Override
	public void registerHints(RuntimeHints hints, @Nullable ClassLoader classLoader) {
		hints.resources().registerPattern("io/dlock/internal/store/redis/*.lua");
		String factory = "org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory";
		hints.reflection().registerType(TypeReference.of(factory), (type) -> type.withField("configuration"));
		String client = "io.lettuce.core.AbstractRedisClient";
		hints.reflection().registerType(TypeReference.of(client), (type) -> type.withField("channels"));
		String resolver = "io.lettuce.core.resource.SocketAddressResolver";
		hints.reflection().registerType(TypeReference.of(resolver), (type) -> type.withField("dnsResolver"));
	}

}
