package io.dlock;

/**
 * A callback without a result that runs while a lock is held. Unlike {@link Runnable}, it
 * may throw a checked exception, which is propagated to the caller unchanged.
 * <p>
 * Kotlin cannot infer the exception type, so specify it, as in
 * <code>lock.run&lt;Exception&gt; { … }</code>.
 *
 * @param <E> the exception type, inferred as {@link RuntimeException} for a lambda that
 * throws no checked exception
 * @since 0.1.0
 * @see DistributedLock#run(LockedRunnable)
 */
@FunctionalInterface
public interface LockedRunnable<E extends Throwable> {

	/**
	 * Performs the work that the lock protects.
	 * @throws E if the work fails
	 */
	void run() throws E;

}
