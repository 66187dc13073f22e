package io.dlock;

import java.util.concurrent.locks.ReadWriteLock;

/**
 * A pair of locks with the same key that admits either any number of readers or one
 * writer, across all instances of an application. <pre>
 * DistributedReadWriteLock catalog = locks.obtainReadWriteLock("catalog");
 * Price price = catalog.readLock().call(() -&gt; prices.find(product));
 * catalog.writeLock().run(() -&gt; prices.replaceAll(update));
 * </pre>
 * <p>
 * Readers and writers wait in one queue, so a new reader waits behind a waiting writer,
 * unless its thread already owns the read lock. However, the writers of one instance
 * occupy a single place in the queue, so a reader can overtake a writer that is waiting
 * behind another writer of the same instance. Waiters can starve on a
 * {@linkplain DistributedLock busy key} in the JDBC store.
 * <p>
 * A read lock cannot be upgraded. A thread that owns it and requests the write lock
 * receives an {@link IllegalStateException} instead of deadlocking. A read lock is held
 * until its transaction completes, so a transaction that needs both locks must acquire
 * the write lock first. A {@link Lease} from one of the {@code acquire} methods is not
 * bound to a thread. Outside {@link Lease#call} and the lease's transaction, a request
 * for the write lock therefore waits for that lease as it would for any other reader.
 * <p>
 * A thread that owns the write lock can also acquire the read lock. This is not a
 * downgrade: the lock stays exclusive until the thread has released both. The holds of
 * the two locks are counted separately, so unlocking one never ends a hold of the other.
 * <p>
 * Implementations are thread-safe.
 *
 * @since 0.1.0
 * @see LockRegistry#obtainReadWriteLock(String)
 * @see io.dlock.annotation.WithLock#shared()
 */
public interface DistributedReadWriteLock extends ReadWriteLock {

	/**
	 * Returns the read lock, which any number of callers can hold while no one holds the
	 * write lock.
	 * @return the read lock
	 */
	@Override
	DistributedLock readLock();

	/**
	 * Returns the write lock, which is the {@linkplain LockRegistry#obtain(String)
	 * exclusive lock} with the same key.
	 * @return the write lock
	 */
	@Override
	DistributedLock writeLock();

}
