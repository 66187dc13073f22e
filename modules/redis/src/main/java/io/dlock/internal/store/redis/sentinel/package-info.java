/**
 * Finds the master by polling the sentinels, starting in
 * {@link io.dlock.internal.store.redis.sentinel.SentinelMonitor}. The parent package
 * describes what the store does when the master changes.
 */
@NullMarked
package io.dlock.internal.store.redis.sentinel;

import org.jspecify.annotations.NullMarked;
