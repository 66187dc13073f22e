package io.dlock.event;

import io.dlock.FailureReason;
import io.dlock.LockKind;
import io.dlock.LockRegistry;
import org.jspecify.annotations.Nullable;

/**
 * Published when an attempt to acquire a lock has failed. With the reason
 * {@link FailureReason#HELD}, this is routine and does not indicate an error. A candidate
 * in a leader election publishes this event when it finds the lock held, followed by a
 * {@link LockListeningEvent}, and keeps waiting.
 *
 * @since 0.1.0
 */
public final class LockFailedEvent extends LockEvent {

	/** The reason for the failure. */
	private final FailureReason reason;

	/** The ID of the instance that holds the lock, or {@code null} if unknown. */
	private final @Nullable String holder;

	/**
	 * Creates an event.
	 * @param source the registry that publishes the event
	 * @param key the key of the lock
	 * @param kind the feature for which the lock is used
	 * @param reason the reason for the failure
	 * @param holder the ID of the instance that holds the lock, or {@code null} if
	 * unknown
	 */
	public LockFailedEvent(LockRegistry source, String key, LockKind kind, FailureReason reason,
			@Nullable String holder) {
		super(source, key, kind);
		this.reason = reason;
		this.holder = holder;
	}

	/**
	 * Returns why the lock was not acquired.
	 * @return the reason
	 */
	public FailureReason getReason() {
		return this.reason;
	}

	/**
	 * Returns the ID of the instance that held the lock, which may be this instance.
	 * @return the instance ID of the holder, {@code shared} if the lock is held through
	 * permits or read locks, or {@code null} if it is unknown
	 */
	public @Nullable String getHolder() {
		return this.holder;
	}

	@Override
	String details() {
		return "reason=" + this.reason + ", holder=" + this.holder;
	}

}
