package io.dlock.internal.store.redis;

import org.jspecify.annotations.Nullable;

import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.RuntimeHintsRegistrar;
import org.springframework.aot.hint.TypeReference;

/** Registers the scripts, and the field that {@code ConnectionFactories} reads. */
class RedisRuntimeHints implements RuntimeHintsRegistrar {

	@Override
	public void registerHints(RuntimeHints hints, @Nullable ClassLoader classLoader) {
		hints.resources().registerPattern("io/dlock/internal/store/redis/*.lua");
		String factory = "org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory";
		hints.reflection().registerType(TypeReference.of(factory), (type) -> type.withField("configuration"));
	}

}
