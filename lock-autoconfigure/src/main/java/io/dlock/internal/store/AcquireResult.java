package io.dlock.internal.store;

import java.time.Duration;

import io.dlock.internal.store.LockStore.AcquireRequest;
import org.jspecify.annotations.Nullable;

/**
 * The store's response to an {@link AcquireRequest}.
 */
public sealed interface AcquireResult {

	/**
	 * The lock is granted.
	 *
	 * @param token the first of the grant's {@value LockStore#TOKENS_PER_GRANT} fencing
	 * tokens
	 */
	record Granted(long token) implements AcquireResult {
	}

	/**
	 * The lock is held, and the request is in the queue.
	 *
	 * @param holder the ID of the instance that holds the lock
	 * @param remaining the time until the holder's grant, or the first member of its
	 * group, expires unless it is renewed
	 * @param position the 1-based position in the queue
	 * @param notified whether the store will notify this instance of a handover.
	 * Otherwise the instance has to poll
	 */
	record Queued(String holder, Duration remaining, int position, boolean notified) implements AcquireResult {
	}

	/**
	 * The lock is not granted, and the request is not in the queue.
	 *
	 * @param holder the ID of the instance that holds the lock, or {@code null} if the
	 * request was rejected because its metadata is stale
	 */
	record Held(@Nullable String holder) implements AcquireResult {
	}

}
