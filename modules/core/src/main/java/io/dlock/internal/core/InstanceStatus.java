package io.dlock.internal.core;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;

import io.dlock.LeaseDescription;
import io.dlock.LockKind;
import org.jspecify.annotations.Nullable;

/**
 * A snapshot of an instance's locks and its connection to the store, for monitoring.
 *
 * @param id the instance ID, as it appears in the store
 * @param startedAt when the registry was started
 * @param store a description of the store
 * @param unavailableSince the start of the current outage, or {@code null}
 * @param unavailableReason the reason for the current outage, or {@code null}
 * @param problems the store settings that endanger locks
 * @param held the locks that the instance holds, oldest first
 * @param awaited the locks that the instance waits for
 * @param leaderships the elections that the instance has joined, and whether it leads
 * @param complete whether both lists of locks are complete
 */
public record InstanceStatus(String id, Instant startedAt, String store, @Nullable Instant unavailableSince,
		@Nullable String unavailableReason, List<String> problems, List<HeldLock> held, List<AwaitedLock> awaited,
		Map<String, Boolean> leaderships, boolean complete) {

	/** The version of dlock. */
	public static final String VERSION = DlockVersion.get();

	/**
	 * A lock that an instance holds.
	 *
	 * @param limit the limit of the semaphore if the lease is a permit
	 * @param acquiredBy the job that runs under the lock, or the thread that acquired it
	 * @param remaining how long the lease stays valid without another renewal
	 */
	public record HeldLock(String key, LockKind kind, int limit, String acquiredBy, Instant acquiredAt,
			long fencingToken, Duration remaining) implements LeaseDescription {
	}

	/**
	 * A lock that an instance waits for.
	 *
	 * @param kind the purpose for which the first waiter needs the lock
	 * @param limit the limit of the semaphore if the first waiter needs a permit
	 * @param waiters the number of local waiters
	 * @param holder the instance that holds the lock, or {@code null} if it is this
	 * instance or not yet known
	 * @param position the 1-based position in the store's queue, or 0 if not queued
	 */
	public record AwaitedLock(String key, LockKind kind, int limit, int waiters, @Nullable String holder,
			int position) {

		/**
		 * Combines two waits for one key, and describes the one that is further ahead.
		 */
		AwaitedLock merge(AwaitedLock other) {
			boolean isAhead = other.position == 0 || (this.position != 0 && this.position < other.position);
			AwaitedLock first = isAhead ? this : other;
			return new AwaitedLock(this.key, first.kind, first.limit, this.waiters + other.waiters, first.holder,
					first.position);
		}

	}

}
