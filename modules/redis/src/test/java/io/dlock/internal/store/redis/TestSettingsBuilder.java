package io.dlock.internal.store.redis;

import java.time.Duration;

import org.jspecify.annotations.Nullable;

/**
 * Builds {@link RedisStoreSettings}. It starts with dlock's defaults, except that an idle
 * store sends no commands during a test.
 */
final class TestSettingsBuilder {

	private String description = "Redis";

	private @Nullable Integer minAcks;

	private Duration ackTimeout = Duration.ofMillis(500);

	private Duration subscriptionTestInterval = Duration.ofHours(1);

	TestSettingsBuilder description(String description) {
		this.description = description;
		return this;
	}

	TestSettingsBuilder minAcks(@Nullable Integer minAcks) {
		this.minAcks = minAcks;
		return this;
	}

	TestSettingsBuilder ackTimeout(Duration ackTimeout) {
		this.ackTimeout = ackTimeout;
		return this;
	}

	TestSettingsBuilder subscriptionTestInterval(Duration subscriptionTestInterval) {
		this.subscriptionTestInterval = subscriptionTestInterval;
		return this;
	}

	RedisStoreSettings build() {
		return new RedisStoreSettings("dlock:", this.description, () -> "", Duration.ofSeconds(10), this.minAcks,
				this.ackTimeout, this.subscriptionTestInterval);
	}

}
