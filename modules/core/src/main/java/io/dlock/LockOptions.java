package io.dlock;

import java.time.Duration;
import java.util.Objects;

import org.jspecify.annotations.Nullable;

/**
 * Options for an individual lock or semaphore. Start from {@link #defaults()} and pass
 * the result to {@link LockRegistry#obtain(String, LockOptions)}: <pre>
 * LockOptions options = LockOptions.defaults().withMaxHold(Duration.ofMinutes(5));
 * </pre>
 * <p>
 * Instances are immutable and thread-safe.
 *
 * @since 0.1.0
 */
public final class LockOptions {

	/**
	 * The minimum TTL, 100 milliseconds. A shorter lease would not survive an ordinary GC
	 * pause.
	 */
	public static final Duration MIN_TTL = Duration.ofMillis(100);

	/** The maximum TTL, 365 days. It does not limit how long a lock can be held. */
	public static final Duration MAX_TTL = Duration.ofDays(365);

	private static final LockOptions DEFAULTS = new LockOptions(null, null, true);

	private final @Nullable Duration ttl;

	private final @Nullable Duration maxHold;

	private final boolean untilCommit;

	private LockOptions(@Nullable Duration ttl, @Nullable Duration maxHold, boolean untilCommit) {
		this.ttl = ttl;
		this.maxHold = maxHold;
		this.untilCommit = untilCommit;
	}

	/**
	 * Returns the default options: the TTL configured by {@code dlock.ttl}, no maximum
	 * hold time, and participation in the current transaction.
	 * @return the default options
	 */
	public static LockOptions defaults() {
		return DEFAULTS;
	}

	/**
	 * Returns a copy of these options with the given time to live. The TTL determines how
	 * long the lock remains unavailable after its holder has crashed, and how long a
	 * store outage or process pause the holder can survive. It does not limit the hold
	 * time, because a held lock is renewed.
	 * @param ttl the TTL, between {@link #MIN_TTL} and {@link #MAX_TTL}
	 * @return the new options
	 * @throws IllegalArgumentException if the TTL is out of range
	 */
	public LockOptions withTtl(Duration ttl) {
		Objects.requireNonNull(ttl, "ttl");
		if (ttl.compareTo(MIN_TTL) < 0 || ttl.compareTo(MAX_TTL) > 0) {
			throw new IllegalArgumentException("ttl (%s) must be at least %s ms and at most %s days".formatted(ttl,
					MIN_TTL.toMillis(), MAX_TTL.toDays()));
		}
		return new LockOptions(ttl, this.maxHold, this.untilCommit);
	}

	/**
	 * Returns a copy of these options with the given maximum hold time. A lease that is
	 * held for longer is lost with {@link LossReason#MAX_HOLD_EXCEEDED} and no longer
	 * renewed, so that a hanging thread cannot keep the lock forever. The lock remains
	 * unavailable until the lease is closed or the TTL expires. The limit is ignored on a
	 * reentrant acquisition.
	 * @param maxHold the maximum hold time, measured from acquisition
	 * @return the new options
	 * @throws IllegalArgumentException if the duration is zero or negative
	 */
	public LockOptions withMaxHold(Duration maxHold) {
		Objects.requireNonNull(maxHold, "maxHold");
		if (maxHold.isNegative() || maxHold.isZero()) {
			throw new IllegalArgumentException("maxHold (" + maxHold + ") must be positive");
		}
		return new LockOptions(this.ttl, maxHold, this.untilCommit);
	}

	/**
	 * Returns a copy of these options with the given transaction behavior. By default, a
	 * lock that is acquired inside a Spring-managed transaction is held until that
	 * transaction commits or rolls back, so that the next holder sees its changes.
	 * Disable this for a lock that protects something other than the database. The option
	 * has no effect on a semaphore, whose permits never join a transaction.
	 * @param untilCommit whether to hold the lock until the transaction completes
	 * @return the new options
	 */
	public LockOptions withUntilCommit(boolean untilCommit) {
		return new LockOptions(this.ttl, this.maxHold, untilCommit);
	}

	/**
	 * Returns the time to live of the lock.
	 * @return the TTL, or {@code null} if {@code dlock.ttl} applies
	 * @see #withTtl(Duration)
	 */
	public @Nullable Duration ttl() {
		return this.ttl;
	}

	/**
	 * Returns the maximum time for which a lease may be held.
	 * @return the maximum hold time, or {@code null} if it is unlimited
	 * @see #withMaxHold(Duration)
	 */
	public @Nullable Duration maxHold() {
		return this.maxHold;
	}

	/**
	 * Returns whether a lock that is acquired inside a transaction is held until that
	 * transaction completes.
	 * @return {@code true} if the lock participates in the current transaction
	 * @see #withUntilCommit(boolean)
	 */
	public boolean untilCommit() {
		return this.untilCommit;
	}

	@Override
	public boolean equals(@Nullable Object other) {
		return other instanceof LockOptions that && Objects.equals(this.ttl, that.ttl)
				&& Objects.equals(this.maxHold, that.maxHold) && this.untilCommit == that.untilCommit;
	}

	@Override
	public int hashCode() {
		return Objects.hash(this.ttl, this.maxHold, this.untilCommit);
	}

	@Override
	public String toString() {
		return "LockOptions[ttl=%s, maxHold=%s, untilCommit=%s]".formatted(this.ttl, this.maxHold, this.untilCommit);
	}

}
