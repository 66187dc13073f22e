package io.dlock;

/**
 * The reason why a lease ended without being released.
 * <p>
 * If the store still records this instance as the holder, as it does for
 * {@link #MAX_HOLD_EXCEEDED}, {@link #REVOKED} and {@link #SHUTDOWN}, the lock remains
 * unavailable to other instances until the work has ended or the TTL has expired. This
 * gives the former holder time to clean up.
 *
 * @since 0.1.0
 * @see io.dlock.event.LockLostEvent
 */
public enum LossReason {

	/**
	 * The lease was not renewed in time, typically because of a store outage or a process
	 * pause.
	 */
	EXPIRED,

	/**
	 * The store records a different holder, the stored value was overwritten, or a
	 * resource has seen a {@linkplain Lease#reportStaleToken(long) greater fencing
	 * token}.
	 */
	TAKEN_OVER,

	/**
	 * The lock no longer exists in the store, for example because it was deleted
	 * manually, evicted, or lost in a restart or failover.
	 */
	DELETED,

	/**
	 * The lock was held for longer than its {@linkplain LockOptions#maxHold() maximum
	 * hold time}.
	 */
	MAX_HOLD_EXCEEDED,

	/**
	 * An operator force-released the lock or cancelled the job that held it.
	 */
	REVOKED,

	/**
	 * The application shut down, and the work did not finish within
	 * {@code spring.lifecycle.timeout-per-shutdown-phase}.
	 */
	SHUTDOWN

}
