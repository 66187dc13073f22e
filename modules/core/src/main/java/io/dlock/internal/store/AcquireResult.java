package io.dlock.internal.store;

import java.time.Duration;
import java.util.concurrent.CompletionStage;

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
	 * @param handover completes, in place of {@link StoreListener#changed}, if the store
	 * delivers the grant without a further request. It may never complete, even if the
	 * lock is handed over, and is {@code null} if the store cannot deliver grants
	 */
	record Queued(String holder, Duration remaining, int position, boolean notified,
			@Nullable CompletionStage<Handover> handover) implements AcquireResult {

		/** Creates the result of a request that must be resent to receive its grant. */
		public Queued(String holder, Duration remaining, int position, boolean notified) {
			this(holder, remaining, position, notified, null);
		}

		public Queued withHandover(CompletionStage<Handover> handover) {
			return new Queued(this.holder, this.remaining, this.position, this.notified, handover);
		}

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
