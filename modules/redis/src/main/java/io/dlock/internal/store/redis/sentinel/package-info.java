/**
 * Finds the master by polling the sentinels. The entry point is
 * {@link io.dlock.internal.store.redis.sentinel.SentinelMonitor}.
 * {@code FailoverCoordinator} in the parent package reacts when the master changes.
 */
@NullMarked
package io.dlock.internal.store.redis.sentinel;

import org.jspecify.annotations.NullMarked;
