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
 */
public record RegistrySettings(String instanceId, Duration ttl, Duration commandTimeout) {

	/** The delay before a failed operation is retried, which is not configurable. */
	static final long RETRY_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

}
