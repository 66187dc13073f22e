package io.dlock.event;

import java.time.Duration;

import io.dlock.LockKind;
import io.dlock.LockRegistry;

/**
 * Published when this instance has released a lock or has resigned as the leader of an
 * election. A lease that was lost ends with a {@link LockLostEvent} instead.
 *
 * @since 0.1.0
 */
public final class LockReleasedEvent extends LockEvent {

	/** The fencing token of the lease. */
	private final long fencingToken;

	/** The time for which the lock was held. */
	private final Duration holdTime;

	/**
	 * Creates an event.
	 * @param source the registry that publishes the event
	 * @param key the key of the lock
	 * @param kind the feature for which the lock is used
	 * @param fencingToken the fencing token of the lease
	 * @param holdTime the time for which the lock was held
	 */
	public LockReleasedEvent(LockRegistry source, String key, LockKind kind, long fencingToken, Duration holdTime) {
		super(source, key, kind);
		this.fencingToken = fencingToken;
		this.holdTime = holdTime;
	}

	/**
	 * Returns the {@linkplain io.dlock.Lease#fencingToken() fencing token} of the
	 * released lease.
	 * @return the fencing token, which is meaningless for a
	 * {@linkplain LockKind#SEMAPHORE permit}
	 */
	public long getFencingToken() {
		return this.fencingToken;
	}

	/**
	 * Returns the time between the acquisition of the lock and its release.
	 * @return the hold time
	 */
	public Duration getHoldTime() {
		return this.holdTime;
	}

	@Override
	String details() {
		return "fencingToken=" + this.fencingToken + ", holdTime=" + this.holdTime;
	}

}
