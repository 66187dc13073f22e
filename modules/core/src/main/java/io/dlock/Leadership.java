package io.dlock;

import java.util.Optional;

/**
 * This instance's participation in a leader election. The leader is the instance that
 * holds the election's lock, and it keeps the lock for as long as it can. The instance
 * remains a candidate, through lost leases and store outages, until {@link #close()} is
 * called or the application shuts down.
 * <p>
 * A {@link io.dlock.event.LockAcquiredEvent} is published when this instance becomes the
 * leader, and a {@link io.dlock.event.LockReleasedEvent} or
 * {@link io.dlock.event.LockLostEvent} when its term ends. The instance competes again
 * only after the listeners of that event have returned.
 * <p>
 * Implementations are thread-safe.
 *
 * @since 0.1.0
 * @see LockRegistry#joinElection(String)
 * @see io.dlock.annotation.SingletonWorker
 */
public interface Leadership extends AutoCloseable {

	/**
	 * Returns the key of the lock that the leader holds.
	 * @return the key
	 */
	String key();

	/**
	 * Returns whether this instance is currently the leader. This method performs no I/O.
	 * @return {@code true} if this instance holds a valid lease
	 */
	default boolean isLeader() {
		return lease().isPresent();
	}

	/**
	 * Returns the lease of the current term. Each term has a new lease with a greater
	 * fencing token. This method performs no I/O.
	 * @return the lease, or an empty {@code Optional} if this instance is not the leader
	 */
	Optional<Lease> lease();

	/**
	 * Ends the current term so that another instance can become the leader. This instance
	 * remains a candidate and queues behind those that are already waiting, so it is
	 * re-elected if there are none. The method has no effect if this instance is not the
	 * leader.
	 */
	default void resign() {
		lease().ifPresent(Lease::close);
	}

	/**
	 * Withdraws from the election, and releases the lock if this instance is the leader.
	 * Subsequent calls have no effect.
	 */
	@Override
	void close();

}
