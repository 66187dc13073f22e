package io.dlock.internal.core;

import java.time.Duration;
import java.util.concurrent.TimeUnit;

/**
 * The settings of a registry.
 *
 * @param instanceId a human-readable name for the instance, which the registry makes
 * unique
 * @param ttl how long a lock outlives a crashed holder, unless
 * {@link io.dlock.LockOptions} override it
 * @param commandTimeout how long the store may take to respond to a command
 * @param waitTimeout how long a callback without a timeout waits for its lock or permit
 */
public record RegistrySettings(String instanceId, Duration ttl, Duration commandTimeout, Duration waitTimeout) {

	/** The default of {@code dlock.wait-timeout}. */
	public static final Duration DEFAULT_WAIT_TIMEOUT = Duration.ofSeconds(30);

	/** The delay before a failed operation is retried, which is not configurable. */
	static final long RETRY_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

	public RegistrySettings(String instanceId, Duration ttl, Duration commandTimeout) {
		this(instanceId, ttl, commandTimeout, DEFAULT_WAIT_TIMEOUT);
	}

}
