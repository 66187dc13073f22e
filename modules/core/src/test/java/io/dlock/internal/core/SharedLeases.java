package io.dlock.internal.core;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

import io.dlock.DistributedLock;
import io.dlock.LockOptions;

/**
 * Requests permits and read locks of one key, for tests that treat both alike.
 */
final class SharedLeases {

	static final String KEY = "a";

	/** The limit that requests the read lock instead of a permit. */
	static final int READER = Integer.MAX_VALUE;

	private SharedLeases() {
	}

	static CompletableFuture<Optional<LeaseState>> request(DefaultLockRegistry registry, int limit, Duration timeout) {
		return enqueue(registry, limit, timeout).awaitAsync(Optional::ofNullable);
	}

	static Waiter enqueue(DefaultLockRegistry registry, int limit, Duration timeout) {
		ActiveLocks locks = registry.session(KEY).locks();
		return locks.enqueue(locks.createWaiter(definition(registry, limit), timeout.toNanos()));
	}

	private static LeaseDefinition definition(DefaultLockRegistry registry, int limit) {
		DistributedLock lock = (limit == READER) ? registry.obtainReadWriteLock(KEY).readLock()
				: PermitLeases.asLock(registry, KEY, limit, LockOptions.defaults());
		return ((DefaultDistributedLock) lock).definition();
	}

}
