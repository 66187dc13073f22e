package io.dlock;

/**
 * The reason why an attempt to acquire a lock failed.
 *
 * @since 0.1.0
 * @see io.dlock.event.LockFailedEvent
 */
public enum FailureReason {

	/**
	 * The lock was held or had waiters, and the caller chose not to wait. A candidate in
	 * a leader election reports this reason too, but keeps waiting.
	 */
	HELD,

	/**
	 * The wait timeout elapsed while the lock was held, or while the request was waiting
	 * behind a burst of other requests.
	 */
	TIMED_OUT,

	/**
	 * The waiting thread was interrupted, or the future was cancelled.
	 */
	INTERRUPTED,

	/**
	 * The store was unreachable or rejected the request, or the key was too busy for the
	 * JDBC store.
	 */
	STORE_UNAVAILABLE,

	/**
	 * The application context was stopped or closed.
	 */
	REGISTRY_CLOSED

}
