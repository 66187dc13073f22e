package io.dlock;

import org.jspecify.annotations.Nullable;

/**
 * A callback with a result that runs while a lock is held. Unlike
 * {@link java.util.concurrent.Callable}, it declares its exception type, so that a
 * checked exception is propagated to the caller unchanged. That type can be any
 * {@link Throwable}, so an aspect can pass {@code joinPoint::proceed}.
 * <p>
 * Kotlin cannot infer the exception type, so specify it, as in
 * <code>lock.call&lt;_, Exception&gt; { … }</code>.
 *
 * @param <T> the result type
 * @param <E> the exception type, inferred as {@link RuntimeException} for a lambda that
 * throws no checked exception
 * @since 0.1.0
 * @see DistributedLock#call(LockedCallable)
 */
@FunctionalInterface
public interface LockedCallable<T extends @Nullable Object, E extends Throwable> {

	/**
	 * Performs the work that the lock protects.
	 * @return the result
	 * @throws E if the work fails
	 */
	T call() throws E;

}
