package io.dlock.internal.core;

import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.TimeUnit;

import io.dlock.LockKind;
import io.dlock.LockOptions;
import io.dlock.internal.store.LockStore;
import io.dlock.internal.store.LockStore.AcquireRequest;
import io.dlock.internal.store.LockStore.Metadata;
import org.jspecify.annotations.Nullable;

/**
 * The lease that a waiter requests: its key, purpose and timing.
 *
 * @param limit the {@linkplain AcquireRequest#limit() limit} for the store
 * @param ttl how long the grant lasts without renewal
 * @param minHold how long the lock stays taken, even if it is released earlier
 * @param metadata what the store writes atomically with the grant, or {@code null}
 * @param name the annotated method by which meters group the lease, or {@code null}
 * @param election whether the lease is that of a {@link Term}, which publishes its events
 * @param fixedTerm see {@link InternalRegistry#obtainForFixedTerm}
 */
record LeaseDefinition(String key, LockKind kind, int limit, Duration ttl, LockOptions options, Duration minHold,
		@Nullable Metadata metadata, @Nullable String name, boolean election, boolean fixedTerm) {

	/** Longer TTLs are renewed as often as this one. */
	private static final long MAX_RENEWAL_TTL_NANOS = TimeUnit.SECONDS.toNanos(10);

	/**
	 * A longer minHold counts as this one. A store rejects a release whose expiry time
	 * overflows, and the lock would then become free after its TTL.
	 */
	private static final Duration MAX_MIN_HOLD = Duration.ofDays(36_500);

	/**
	 * Keeps a lease valid until the end of its fixed term, although only 90% of a TTL
	 * count. A renewal 3 s before that end has a TTL of 4 s, and is valid for 3.6 s.
	 */
	private static final Duration FIXED_TERM_MARGIN = Duration.ofSeconds(1);

	LeaseDefinition {
		minHold = (minHold.compareTo(MAX_MIN_HOLD) > 0) ? MAX_MIN_HOLD : minHold;
	}

	LeaseDefinition(String key, LockKind kind, int limit, Duration ttl, LockOptions options, Duration minHold,
			@Nullable Metadata metadata, @Nullable String name) {
		this(key, kind, limit, ttl, options, minHold, metadata, name, false, false);
	}

	static LeaseDefinition forElection(String key, Duration ttl) {
		return new LeaseDefinition(key, LockKind.LEADERSHIP, LockStore.EXCLUSIVE, ttl, LockOptions.defaults(),
				Duration.ZERO, null, null, true, false);
	}

	static LeaseDefinition forFixedTerm(String key, Duration term, Duration minHold) {
		Duration ttl = (term.compareTo(LockOptions.MAX_TTL) < 0) ? term : LockOptions.MAX_TTL;
		return new LeaseDefinition(key, LockKind.JOB, LockStore.EXCLUSIVE, ttl.plus(FIXED_TERM_MARGIN),
				LockOptions.defaults().withMaxHold(term).withUntilCommit(false), minHold, null, null, false, true);
	}

	/** Returns the TTL of a renewal. That of a fixed term keeps the original expiry. */
	Duration ttlAtAge(long ageNanos) {
		if (!this.fixedTerm) {
			return this.ttl;
		}
		Duration remaining = this.ttl.minusNanos(ageNanos);
		return (remaining.compareTo(LockOptions.MIN_TTL) > 0) ? remaining : LockOptions.MIN_TTL;
	}

	/**
	 * Returns whether the lease is that of a worker, which leads without a {@link Term}.
	 */
	boolean isWorker() {
		return this.kind == LockKind.LEADERSHIP && !this.election;
	}

	/** Returns whether the lease is a permit or a read lock. */
	boolean isShared() {
		return this.limit != LockStore.EXCLUSIVE;
	}

	/**
	 * Returns whether a caller that holds this lease also holds the requested one. An
	 * exclusive lease covers both modes of a lock, and a shared one only those of its
	 * kind.
	 */
	boolean covers(LeaseDefinition requested) {
		return !isShared() || this.kind == requested.kind;
	}

	/** Rejects a request for a lock that would wait for the caller's own shared lease. */
	void assertCovers(LeaseDefinition requested) {
		if (!covers(requested)) {
			throw conflictWith(requested);
		}
	}

	IllegalStateException conflictWith(LeaseDefinition requested) {
		return new IllegalStateException(("Cannot acquire %s of '%s' because the caller or its transaction holds %s"
				+ " and could wait for itself. Release it and end any such transaction first, or use another key")
			.formatted(requested.describeMode(), requested.key(), describeMode()));
	}

	/** Describes how the lease holds its key, for messages. */
	String describeMode() {
		return switch (this.kind) {
			case SEMAPHORE -> "a permit";
			case READ_LOCK -> "the read lock";
			default -> "the exclusive lock";
		};
	}

	/** Returns whether both definitions would send the same commands to the store. */
	boolean canShareGrant(LeaseDefinition other) {
		return this.ttl.equals(other.ttl) && this.minHold.equals(other.minHold) && this.fixedTerm == other.fixedTerm
				&& Objects.equals(this.metadata, other.metadata);
	}

	/**
	 * Returns the longest time between two renewals: a third of the TTL, but at most 3.3
	 * s, so that a holder detects a loss promptly even with a long TTL.
	 */
	long renewalIntervalNanos() {
		return Math.min(this.ttl.toNanos(), MAX_RENEWAL_TTL_NANOS) / 3;
	}

	/**
	 * Returns how long a grant is valid locally, measured from before its request was
	 * sent. This is 90% of the TTL, which allows for clock drift and for work to stop.
	 */
	long validityNanos() {
		return validityNanos(this.ttl);
	}

	/** Returns how much validity a grant lacks if the store has shortened its TTL. */
	long validityShortfallNanos(Duration grantedTtl) {
		return Math.max(0, validityNanos() - validityNanos(grantedTtl));
	}

	static long validityNanos(Duration ttl) {
		return ttl.toNanos() / 10 * 9;
	}

}
