package io.dlock;

import java.time.Duration;
import java.util.Collection;
import java.util.Optional;

/**
 * Provides the distributed locks, semaphores and leader elections of an application
 * instance. Spring Boot auto-configures a single registry, which is usable from bean
 * initialization to bean destruction and releases its locks on shutdown. <pre>
 * Receipt receipt = locks.obtain("order:" + order.id()).call(() -&gt; payments.pay(order));
 * </pre>
 * <p>
 * A lock is identified by its <em>key</em>, a case-sensitive string of 1 to 500
 * characters that does not start with <code>}</code> and contains no control characters.
 * <p>
 * Implementations are thread-safe.
 *
 * @since 0.1.0
 * @see io.dlock.annotation.WithLock
 * @see io.dlock.annotation.SingletonJob
 */
public interface LockRegistry {

	/**
	 * Returns the exclusive lock with the given key and the
	 * {@linkplain LockOptions#defaults() default options}. This method neither acquires
	 * the lock nor performs I/O, so there is no need to cache the result.
	 * @param key the key of the lock
	 * @return the lock
	 * @throws IllegalArgumentException if the key is invalid
	 */
	default DistributedLock obtain(String key) {
		return obtain(key, LockOptions.defaults());
	}

	/**
	 * Returns the exclusive lock with the given key and options. This method neither
	 * acquires the lock nor performs I/O. The options affect neither mutual exclusion nor
	 * reentrancy between locks with the same key.
	 * @param key the key of the lock
	 * @param options the options that apply when the returned lock is acquired
	 * @return the lock
	 * @throws IllegalArgumentException if the key is invalid
	 */
	DistributedLock obtain(String key, LockOptions options);

	/**
	 * Returns the semaphore with the given key and the {@linkplain LockOptions#defaults()
	 * default options}. This method neither acquires a permit nor performs I/O.
	 * <p>
	 * The limit is not stored, so it can come from a database and change at any time. If
	 * callers use different limits, each one waits in the same queue until there are
	 * fewer holders than its own limit. The {@linkplain #obtain(String) exclusive lock}
	 * with the same key waits for all permits and blocks new ones, and read locks with
	 * that key count as holders.
	 * @param key the key of the semaphore
	 * @param permits the maximum number of concurrent holders across all instances
	 * @return the semaphore
	 * @throws IllegalArgumentException if the key is invalid or {@code permits} is less
	 * than 1
	 */
	default DistributedSemaphore obtainSemaphore(String key, int permits) {
		return obtainSemaphore(key, permits, LockOptions.defaults());
	}

	/**
	 * Variant of {@link #obtainSemaphore(String, int)} with options.
	 * @param key the key of the semaphore
	 * @param permits the maximum number of concurrent holders across all instances
	 * @param options the TTL and the maximum hold time of each permit
	 * @return the semaphore
	 * @throws IllegalArgumentException if the key is invalid or {@code permits} is less
	 * than 1
	 */
	DistributedSemaphore obtainSemaphore(String key, int permits, LockOptions options);

	/**
	 * Returns the read-write lock with the given key, whose write lock is the
	 * {@linkplain #obtain(String) exclusive lock} with that key. This method neither
	 * acquires a lock nor performs I/O.
	 * @param key the key of the lock
	 * @return the read-write lock
	 * @throws IllegalArgumentException if the key is invalid
	 */
	default DistributedReadWriteLock obtainReadWriteLock(String key) {
		return obtainReadWriteLock(key, LockOptions.defaults());
	}

	/**
	 * Variant of {@link #obtainReadWriteLock(String)} with options.
	 * @param key the key of the lock
	 * @param options the options of both the read lock and the write lock
	 * @return the read-write lock
	 * @throws IllegalArgumentException if the key is invalid
	 */
	DistributedReadWriteLock obtainReadWriteLock(String key, LockOptions options);

	/**
	 * Acquires several exclusive locks, waiting if necessary. The locks are always
	 * acquired in key order, so callers that list the keys differently cannot deadlock.
	 * If the method fails, it releases the locks that it has acquired. The leases protect
	 * the transactions that the calling thread begins. To also have the work interrupted
	 * if a lock is lost, use {@link LeaseGroup#run}: <pre>
	 * try (LeaseGroup accounts = locks.acquireAll(Duration.ofSeconds(5), from, to)) {
	 *     accounts.run(() -&gt; transfer(from, to, amount));
	 * }
	 * </pre>
	 * @param timeout the maximum total time to wait, after which free locks are still
	 * acquired for two seconds; zero or less to not wait for a holder
	 * @param keys the keys of the locks; duplicates are ignored
	 * @return the leases, which the caller must close
	 * @throws InterruptedException if the thread is interrupted before or while waiting
	 * @throws IllegalArgumentException if a key is invalid
	 * @throws IllegalStateException if the current thread owns a permit or the read lock
	 * of one of the keys
	 * @throws LockTimeoutException if the timeout elapses
	 * @throws LockLostException if the current thread owns one of the locks and has lost
	 * it
	 * @throws LockStoreUnavailableException if the store is unavailable
	 * @throws LockRegistryClosedException if the registry is not running
	 */
	LeaseGroup acquireAll(Duration timeout, String... keys) throws InterruptedException;

	/**
	 * Makes this instance a candidate in a leader election. The method does not block:
	 * the instance competes for the lock in the background, beginning when the
	 * application context has started. This also applies to a key in
	 * {@code dlock.leader-election.keys}, whose election otherwise begins when the
	 * application is ready.
	 * @param key the key of the lock that the leader holds, which is global to the store
	 * and key prefix
	 * @return this instance's participation in the election, which is the same object for
	 * every call with that key until it is closed
	 * @throws IllegalArgumentException if the key is invalid
	 */
	Leadership joinElection(String key);

	/**
	 * Describes the leases that this instance currently holds, including those of jobs
	 * and leader elections, and one for each permit and read lock. This method performs
	 * no I/O.
	 * @return an unmodifiable snapshot of the valid leases
	 */
	Collection<LeaseDescription> leases();

	/**
	 * Queries the store for the current holder of a lock. The result may be outdated by
	 * the time it is returned, so use it for diagnostics and not for synchronization. All
	 * permits and read locks of a key are reported as {@linkplain LockHolder one holder}.
	 * @param key the key of the lock
	 * @return the holder, or an empty {@code Optional} if the lock is free
	 * @throws IllegalArgumentException if the key is invalid
	 * @throws LockStoreUnavailableException if the store is unavailable
	 * @throws LockRegistryClosedException if the registry is not running
	 */
	Optional<LockHolder> holder(String key);

	/**
	 * Returns the unique ID of this instance, as it appears in the store, in events and
	 * in the log. It consists of {@code dlock.instance-id} and a random suffix that
	 * changes whenever the registry starts. Do not cache it, because the registry
	 * normally starts after the beans that use it have been created.
	 * @return the instance ID
	 */
	String instanceId();

}
