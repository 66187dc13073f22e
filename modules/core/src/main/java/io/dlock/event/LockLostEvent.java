package io.dlock.event;

import java.time.Instant;

import io.dlock.LockKind;
import io.dlock.LockRegistry;
import io.dlock.LossReason;

/**
 * Published when this instance has lost a lock without releasing it. A listener should
 * stop the work that the lock protects.
 * <p>
 * During a store outage, the event is published a tenth of the TTL before another
 * instance can acquire the lock. After a process pause, or if the lock has disappeared
 * from the store, another instance may already hold it.
 *
 * @since 0.1.0
 */
public final class LockLostEvent extends LockEvent {

	/** The fencing token of the lease. */
	private final long fencingToken;

	/** The reason for the loss. */
	private final LossReason reason;

	/** The time at which the lease became invalid. */
	private final Instant lostAt;

	/** Whether the loss has already been published. */
	private final boolean redelivered;

	/**
	 * Creates an event.
	 * @param source the registry that publishes the event
	 * @param key the key of the lock
	 * @param kind the feature for which the lock is used
	 * @param fencingToken the fencing token of the lease
	 * @param reason the reason for the loss
	 * @param lostAt the time at which the lease became invalid
	 * @param redelivered whether the loss has already been published
	 */
	public LockLostEvent(LockRegistry source, String key, LockKind kind, long fencingToken, LossReason reason,
			Instant lostAt, boolean redelivered) {
		super(source, key, kind);
		this.fencingToken = fencingToken;
		this.reason = reason;
		this.lostAt = lostAt;
		this.redelivered = redelivered;
	}

	/**
	 * Returns the {@linkplain io.dlock.Lease#fencingToken() fencing token} of the lost
	 * lease.
	 * @return the fencing token, which is meaningless for a
	 * {@linkplain LockKind#SEMAPHORE permit}
	 */
	public long getFencingToken() {
		return this.fencingToken;
	}

	/**
	 * Returns why the lock was lost.
	 * @return the reason
	 */
	public LossReason getReason() {
		return this.reason;
	}

	/**
	 * Returns the time at which the lease became invalid, according to the local clock.
	 * After a process pause, this is earlier than the time at which the loss was
	 * detected.
	 * @return the time of the loss
	 */
	public Instant getLostAt() {
		return this.lostAt;
	}

	/**
	 * Returns whether this event repeats an earlier one for the same loss. If a lock is
	 * lost while its {@link LockAcquiredEvent} is still being handled, the loss is
	 * published immediately and again after those listeners have returned, so that work
	 * that they started late is also stopped.
	 * <p>
	 * A leader's loss is also redelivered if a listener throws an exception. The
	 * listeners after that one receive only the redelivery, so a listener that stops work
	 * must not ignore it.
	 * @return {@code true} if the loss has already been published
	 */
	public boolean isRedelivered() {
		return this.redelivered;
	}

	@Override
	String details() {
		return "fencingToken=" + this.fencingToken + ", reason=" + this.reason + ", lostAt=" + this.lostAt;
	}

}
