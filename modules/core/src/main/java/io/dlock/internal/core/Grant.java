package io.dlock.internal.core;

import java.time.Duration;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

import io.dlock.internal.store.GrantId;
import io.dlock.internal.store.LockStore;
import io.dlock.internal.store.LockStore.ReleaseRequest;
import io.dlock.internal.store.LockStore.RenewRequest;
import io.dlock.internal.store.RenewResult;
import io.dlock.internal.store.StoredText;
import org.jspecify.annotations.Nullable;

/**
 * A lock that the store has granted to this instance for a TTL, together with a block of
 * fencing tokens for consecutive leases. Guarded by its {@link LockStateMachine}.
 */
final class Grant {

	/** Renewal times are rounded to this many slots per interval, to batch them. */
	private static final int SLOTS_PER_INTERVAL = 16;

	/** The shortest jittered renewal interval, as a fraction of the nominal one. */
	private static final double MIN_INTERVAL_FRACTION = 0.8125;

	private static final long MAX_RETRY_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

	private final GrantId id;

	private final long firstToken;

	private final long grantedAt;

	private final LeaseDefinition definition;

	private int tokensUsed;

	/** When the command that last granted or renewed the lock was sent. */
	private volatile long lastSuccessSentAt;

	/** When the next renewal is due. Set to the expiry while a renewal is in flight. */
	private long renewAt;

	/** The error message of the last renewal, or {@code null} if it succeeded. */
	private @Nullable String renewalError;

	/** Creates the release command. Null until the first release is sent. */
	private @Nullable Supplier<ReleaseRequest> release;

	/** When the grant expires locally. Validity checks read this without locking. */
	private volatile long validUntil;

	/**
	 * Creates a grant.
	 * @param sentAt when its request was sent, which is the earliest moment at which the
	 * store can have started the TTL
	 * @param validFrom when its validity starts: at {@code sentAt}, or earlier if the
	 * store has granted less than the TTL
	 */
	Grant(GrantRequest request, long firstToken, long sentAt, long validFrom, long now) {
		this.id = request.id();
		this.definition = request.definition();
		this.firstToken = firstToken;
		this.grantedAt = now;
		this.lastSuccessSentAt = sentAt;
		this.validUntil = validFrom + this.definition.validityNanos();
		this.renewAt = nextRenewalAfter(validFrom);
	}

	GrantId id() {
		return this.id;
	}

	Duration ttl() {
		return this.definition.ttl();
	}

	long lastToken() {
		return this.firstToken + LockStore.TOKENS_PER_GRANT - 1;
	}

	long ageNanos(long now) {
		return now - this.grantedAt;
	}

	long validUntil() {
		return this.validUntil;
	}

	@Nullable String renewalError() {
		return this.renewalError;
	}

	boolean isShared() {
		return this.definition.isShared();
	}

	boolean hasExpired(long now) {
		return now - this.validUntil >= 0;
	}

	/** Returns how much of the full TTL remains, which outlasts the local validity. */
	long remainingTtlNanos(long now) {
		long marginNanos = this.definition.ttl().toNanos() - this.definition.validityNanos();
		return Math.max(0, this.validUntil + marginNanos - now);
	}

	/** Returns whether this grant can back one more lease with the given definition. */
	boolean canServe(LeaseDefinition next, long now) {
		// The store has to see the release of a lease with a minHold or metadata.
		boolean singleUse = !this.definition.minHold().isZero() || this.definition.metadata() != null;
		int maxLeases = singleUse ? 1 : LockStore.TOKENS_PER_GRANT;
		return this.tokensUsed < maxLeases && this.definition.canShareGrant(next) && !hasExpired(now);
	}

	long nextToken() {
		return this.firstToken + this.tokensUsed++;
	}

	// Renewal

	long lastSuccessSentAt() {
		return this.lastSuccessSentAt;
	}

	RenewRequest createRenewRequest(long sentAt, boolean afterReconnect) {
		return new RenewRequest(this.id, this.firstToken, this.definition.ttlAtAge(ageNanos(sentAt)),
				this.definition.limit(), afterReconnect);
	}

	/** Makes a renewal due, even if one is in flight on a connection that may be lost. */
	void renewNow(long now) {
		this.renewAt = now;
	}

	/** Returns whether a renewal is due, and if so, marks it as in flight. */
	boolean tryStartRenewal(long now) {
		if (this.renewAt - now > 0) {
			return false;
		}
		this.renewAt = this.validUntil;
		return true;
	}

	/** Returns the time of the next renewal or of the expiry, whichever comes first. */
	long nextCheckAt() {
		return (this.renewAt - this.validUntil > 0) ? this.validUntil : this.renewAt;
	}

	/**
	 * Extends the validity. Responses may arrive out of order, so it never shrinks. A
	 * renewal that is safe for only part of the TTL is retried like a failed one.
	 */
	void onRenewed(long sentAt, RenewResult.Renewed renewal, long now) {
		long validityNanos = LeaseDefinition.validityNanos(this.definition.ttlAtAge(ageNanos(sentAt)));
		Duration safeFor = renewal.safeFor();
		long extensionNanos = (safeFor != null) ? Math.min(safeFor.toNanos(), validityNanos) : validityNanos;
		long extendedUntil = sentAt + extensionNanos;
		if (extendedUntil - this.validUntil > 0) {
			this.validUntil = extendedUntil;
			this.lastSuccessSentAt = sentAt;
		}
		boolean partial = extensionNanos < validityNanos;
		this.renewAt = partial ? nextRetryAfter(now) : nextRenewalAfter(sentAt);
		this.renewalError = partial ? "the replicas did not acknowledge it" : null;
	}

	/** Schedules a retry. A renewal with an unknown outcome extends nothing. */
	void onRenewalFailed(Throwable failure, long now) {
		this.renewalError = StoredText.messageOf(failure);
		this.renewAt = nextRetryAfter(now);
	}

	/**
	 * The time is rounded down, because the {@link LeaseRenewer} visits all locks for
	 * each distinct time.
	 */
	private long nextRetryAfter(long now) {
		long delayNanos = Math.min(this.definition.renewalIntervalNanos() / 4, MAX_RETRY_DELAY_NANOS);
		return now + delayNanos - Math.floorMod(now, delayNanos / 2);
	}

	/**
	 * Returns the time of the next renewal, with jitter to spread the load. With a TTL of
	 * 10 s or more, it is 2.5 to 3.3 s after the previous one.
	 */
	private long nextRenewalAfter(long renewedAt) {
		long interval = this.definition.renewalIntervalNanos();
		// The ID contains the random instance ID, which a simulation takes from its seed.
		SplittableRandom jitter = new SplittableRandom(this.id.hashCode() ^ renewedAt);
		long dueAt = renewedAt + (long) (interval * jitter.nextDouble(MIN_INTERVAL_FRACTION, 1));
		return dueAt - Math.floorMod(dueAt, interval / SLOTS_PER_INTERVAL);
	}

	// Release

	void onReleasing(Supplier<ReleaseRequest> release) {
		this.release = release;
	}

	/**
	 * Creates another release command, or returns {@code null} if the grant has not been
	 * released.
	 */
	@Nullable ReleaseRequest createRepeatedRelease() {
		return (this.release != null) ? this.release.get() : null;
	}

}
