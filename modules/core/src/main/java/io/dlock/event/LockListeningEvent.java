package io.dlock.event;

import io.dlock.LockKind;
import io.dlock.LockRegistry;

/**
 * Published when this instance starts waiting for a lock that another instance or thread
 * holds. The event is published once per wait, and not again when the position in the
 * queue changes.
 *
 * @since 0.1.0
 */
public final class LockListeningEvent extends LockEvent {

	/** The ID of the instance that holds the lock. */
	private final String holder;

	/** The position in the queue, starting at 1. */
	private final int position;

	/**
	 * Creates an event.
	 * @param source the registry that publishes the event
	 * @param key the key of the lock
	 * @param kind the feature for which the lock is used
	 * @param holder the ID of the instance that holds the lock
	 * @param position the position in the queue, starting at 1
	 */
	public LockListeningEvent(LockRegistry source, String key, LockKind kind, String holder, int position) {
		super(source, key, kind);
		this.holder = holder;
		this.position = position;
	}

	/**
	 * Returns the ID of the instance that held the lock when the wait began, which may be
	 * this instance.
	 * @return the instance ID of the holder, or {@code shared} if the lock is held
	 * through permits or read locks
	 */
	public String getHolder() {
		return this.holder;
	}

	/**
	 * Returns the position in the queue when the wait began. Each other instance that is
	 * ahead in the queue counts as one, as does each earlier waiter in this instance and
	 * each request for a permit or read lock in the store. The waiters that other
	 * instances queue locally are not counted.
	 * @return the position, where 1 means next in line
	 */
	public int getPosition() {
		return this.position;
	}

	@Override
	String details() {
		return "holder=" + this.holder + ", position=" + this.position;
	}

}
