package io.dlock.internal.store.redis;

import io.lettuce.core.AbstractRedisClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.predicate.RuntimeHintsPredicates;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

import static org.assertj.core.api.Assertions.assertThat;

/** Tests for {@link RedisRuntimeHints}. */
@Tag("valkey")
class RedisRuntimeHintsTests {

	private final RuntimeHints hints = new RuntimeHints();

	RedisRuntimeHintsTests() {
		new RedisRuntimeHints().registerHints(this.hints, null);
	}

	@Test
	void scriptsAreIncluded() {
		assertThat(RuntimeHintsPredicates.resource().forResource("io/dlock/internal/store/redis/acquire.lua"))
			.accepts(this.hints);
	}

	@Test
	void channelsOfClientAreReadable() {
		assertThat(RuntimeHintsPredicates.reflection().onFieldAccess(AbstractRedisClient.class, "channels"))
			.accepts(this.hints);
	}

	@Test
	void configurationOfFactoryIsReadable() {
		assertThat(RuntimeHintsPredicates.reflection().onFieldAccess(LettuceConnectionFactory.class, "configuration"))
			.accepts(this.hints);
	}

}
