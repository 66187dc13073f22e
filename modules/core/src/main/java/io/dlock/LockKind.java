package io.dlock;

/**
 * The feature for which a lock is used.
 *
 * @since 0.1.0
 * @see io.dlock.event.LockEvent#getKind()
 */
public enum LockKind {

	/**
	 * An exclusive {@link DistributedLock}, such as a write lock or the lock of a plain
	 * {@link io.dlock.annotation.WithLock @WithLock} method.
	 */
	LOCK,

	/**
	 * The lock of a {@linkplain Leadership leader election} or of a
	 * {@link io.dlock.annotation.SingletonWorker @SingletonWorker} method.
	 */
	LEADERSHIP,

	/**
	 * The lock of a scheduled job, such as a
	 * {@link io.dlock.annotation.SingletonJob @SingletonJob} method.
	 */
	JOB,

	/** A permit of a {@link DistributedSemaphore}. */
	SEMAPHORE,

	/** A {@linkplain DistributedReadWriteLock#readLock() read lock}. */
	READ_LOCK

}
