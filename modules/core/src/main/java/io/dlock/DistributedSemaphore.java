package io.dlock;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

import org.jspecify.annotations.Nullable;

/**
 * Limits the number of concurrent calls across all instances of an application. <pre>
 * Answer answer = locks.obtainSemaphore("model", 20).call(() -&gt; model.ask(question));
 * </pre>
 * <p>
 * A semaphore limits load and does not protect data, even if its limit is 1. A
 * {@link Permit} has no fencing token, never joins a transaction, and is invisible to
 * {@link io.dlock.context.CurrentLock}. For mutual exclusion, use a
 * {@link DistributedLock}.
 *
 * <h2>Acquisition</h2>
 * <p>
 * Every acquisition takes its own permit, even if the thread already holds one. Waiters
 * are served in order of arrival, except that later waiters on other instances may
 * overtake earlier ones when many permits become free at once. No waiter starves, except
 * on a {@linkplain DistributedLock busy key} in the JDBC store. An attempt that does not
 * wait never overtakes a waiter of its instance.
 * <p>
 * If the caller or its transaction holds a lock with the same key, every method that
 * acquires a permit throws an {@link IllegalStateException}, because the caller could
 * wait for itself. Store outages and shutdowns affect waiters as described for
 * {@link DistributedLock}.
 *
 * <h2>Loss</h2>
 * <p>
 * A permit is renewed in the background, and becomes free one TTL after its instance has
 * crashed. If a permit expires, is deleted or is taken over, its work continues and the
 * caller receives the result. The loss is reported through a
 * {@link io.dlock.event.LockLostEvent} and {@link Permit#onLost}. After a store outage,
 * the limit can therefore be exceeded until those calls have ended.
 * <p>
 * A callback is stopped if it exceeds its {@link LockOptions#maxHold() maxHold} or
 * outlasts a graceful shutdown, even if its permit has already been lost. It is also
 * stopped if an operator force-releases a permit that is still held. Its thread is then
 * interrupted, and the caller receives a {@link LockLostException}, or the callback's own
 * exception with the loss as a suppressed exception.
 * <p>
 * Implementations are thread-safe.
 *
 * @since 0.1.0
 * @see LockRegistry#obtainSemaphore(String, int)
 * @see io.dlock.annotation.WithPermit
 */
public interface DistributedSemaphore {

	/**
	 * Returns the key that identifies this semaphore.
	 * @return the key
	 */
	String key();

	/**
	 * Returns the limit that applies to acquisitions through this object.
	 * @return the maximum number of concurrent holders across all instances
	 */
	int permits();

	/**
	 * Acquires a permit, waiting if necessary.
	 * @return the permit, which the caller must close
	 * @throws InterruptedException if the thread is interrupted before or while waiting
	 * @throws LockTimeoutException if the thread is in a transaction and has waited for
	 * three TTLs
	 * @throws LockStoreUnavailableException if the store is unavailable
	 * @throws LockRegistryClosedException if the registry is not running
	 */
	Permit acquire() throws InterruptedException;

	/**
	 * Acquires a permit if one is free and no caller is waiting. The method blocks only
	 * until the store has responded.
	 * @return the permit, which the caller must close, or an empty {@code Optional} if
	 * none is free
	 * @throws LockStoreUnavailableException if the store is unavailable
	 * @throws LockRegistryClosedException if the registry is not running
	 */
	Optional<Permit> tryAcquire();

	/**
	 * Acquires a permit, waiting up to the given time.
	 * @param timeout the maximum time to wait; zero or less to not wait
	 * @return the permit, which the caller must close, or an empty {@code Optional} if
	 * the timeout elapsed
	 * @throws InterruptedException if the thread is interrupted before or while waiting
	 * @throws LockStoreUnavailableException if the store is unavailable
	 * @throws LockRegistryClosedException if the registry is not running
	 */
	Optional<Permit> tryAcquire(Duration timeout) throws InterruptedException;

	/**
	 * Non-blocking variant of {@link #acquire()}. The future completes on one of dlock's
	 * event threads, where dependent stages may block. The wait can be cancelled or
	 * limited as described for {@link DistributedLock#acquireAsync()}.
	 * @return a future that completes with the permit, or exceptionally with a
	 * {@link LockException}
	 */
	CompletableFuture<Permit> acquireAsync();

	/**
	 * Non-blocking variant of {@link #tryAcquire()}.
	 * @return a future that completes with the permit, with an empty {@code Optional} if
	 * none is free, or exceptionally with a {@link LockException}
	 */
	default CompletableFuture<Optional<Permit>> tryAcquireAsync() {
		return tryAcquireAsync(Duration.ZERO);
	}

	/**
	 * Non-blocking variant of {@link #tryAcquire(Duration)}.
	 * @param timeout the maximum time to wait; zero or less to not wait
	 * @return a future that completes with the permit, with an empty {@code Optional} if
	 * the timeout elapsed, or exceptionally with a {@link LockException}
	 */
	CompletableFuture<Optional<Permit>> tryAcquireAsync(Duration timeout);

	/**
	 * Acquires a permit, waiting up to {@code dlock.wait-timeout}, runs a callback on the
	 * current thread and releases the permit. The permit is released as soon as the
	 * callback returns, even if its result is a future.
	 * @param <T> the result type
	 * @param <E> the exception type of the callback
	 * @param work the callback
	 * @return the result of the callback
	 * @throws E if the callback fails
	 * @throws LockLostException if the callback was stopped by {@code maxHold}, a
	 * force-release or a shutdown
	 * @throws LockInterruptedException if the thread is interrupted before or while
	 * waiting
	 * @throws LockTimeoutException if {@code dlock.wait-timeout} elapsed
	 * @throws LockStoreUnavailableException if the store is unavailable
	 * @throws LockRegistryClosedException if the registry is not running
	 */
	<T extends @Nullable Object, E extends Throwable> T call(LockedCallable<T, E> work) throws E;

	/**
	 * Variant of {@link #call(LockedCallable)} for a callback without a result.
	 * @param <E> the exception type of the callback
	 * @param work the callback
	 * @throws E if the callback fails
	 * @throws LockLostException if the callback was stopped by {@code maxHold}, a
	 * force-release or a shutdown
	 * @throws LockInterruptedException if the thread is interrupted before or while
	 * waiting
	 * @throws LockTimeoutException if {@code dlock.wait-timeout} elapsed
	 * @throws LockStoreUnavailableException if the store is unavailable
	 * @throws LockRegistryClosedException if the registry is not running
	 */
	default <E extends Throwable> void run(LockedRunnable<E> work) throws E {
		call(Callbacks.toCallable(work));
	}

	/**
	 * Variant of {@link #call(LockedCallable)} that waits up to the given time.
	 * @param <T> the result type
	 * @param <E> the exception type of the callback
	 * @param timeout the maximum time to wait; zero or less to not wait
	 * @param work the callback
	 * @return the result of the callback
	 * @throws E if the callback fails
	 * @throws LockTimeoutException if the timeout elapsed, in which case the callback has
	 * not run
	 * @throws LockLostException if the callback was stopped by {@code maxHold}, a
	 * force-release or a shutdown
	 * @throws LockInterruptedException if the timeout is positive and the thread is
	 * interrupted before or while waiting
	 * @throws LockStoreUnavailableException if the store is unavailable
	 * @throws LockRegistryClosedException if the registry is not running
	 */
	<T extends @Nullable Object, E extends Throwable> T call(Duration timeout, LockedCallable<T, E> work) throws E;

	/**
	 * Variant of {@link #call(Duration, LockedCallable)} for a callback without a result.
	 * @param <E> the exception type of the callback
	 * @param timeout the maximum time to wait; zero or less to not wait
	 * @param work the callback
	 * @throws E if the callback fails
	 * @throws LockTimeoutException if the timeout elapsed, in which case the callback has
	 * not run
	 * @throws LockLostException if the callback was stopped by {@code maxHold}, a
	 * force-release or a shutdown
	 * @throws LockInterruptedException if the timeout is positive and the thread is
	 * interrupted before or while waiting
	 * @throws LockStoreUnavailableException if the store is unavailable
	 * @throws LockRegistryClosedException if the registry is not running
	 */
	default <E extends Throwable> void run(Duration timeout, LockedRunnable<E> work) throws E {
		call(timeout, Callbacks.toCallable(work));
	}

	/**
	 * Runs a callback with a permit if one is free and no caller is waiting.
	 * @param <T> the result type
	 * @param <E> the exception type of the callback
	 * @param work the callback, which must not return {@code null}
	 * @return the result of the callback, or an empty {@code Optional} if no permit is
	 * free
	 * @throws E if the callback fails
	 * @throws NullPointerException if the callback has run and returned {@code null}
	 * @throws LockLostException if the callback was stopped by {@code maxHold}, a
	 * force-release or a shutdown
	 * @throws LockStoreUnavailableException if the store is unavailable
	 * @throws LockRegistryClosedException if the registry is not running
	 */
	default <T, E extends Throwable> Optional<T> tryCall(LockedCallable<T, E> work) throws E {
		return tryCall(Duration.ZERO, work);
	}

	/**
	 * Runs a callback with a permit if one can be acquired within the given time.
	 * @param <T> the result type
	 * @param <E> the exception type of the callback
	 * @param timeout the maximum time to wait; zero or less to not wait
	 * @param work the callback, which must not return {@code null}
	 * @return the result of the callback, or an empty {@code Optional} if the timeout
	 * elapsed
	 * @throws E if the callback fails
	 * @throws NullPointerException if the callback has run and returned {@code null}
	 * @throws LockLostException if the callback was stopped by {@code maxHold}, a
	 * force-release or a shutdown
	 * @throws LockInterruptedException if the timeout is positive and the thread is
	 * interrupted before or while waiting
	 * @throws LockStoreUnavailableException if the store is unavailable
	 * @throws LockRegistryClosedException if the registry is not running
	 */
	<T, E extends Throwable> Optional<T> tryCall(Duration timeout, LockedCallable<T, E> work) throws E;

	/**
	 * Variant of {@link #tryCall(LockedCallable)} for a callback without a result.
	 * @param <E> the exception type of the callback
	 * @param work the callback
	 * @return {@code true} if the callback ran, {@code false} if no permit is free
	 * @throws E if the callback fails
	 * @throws LockLostException if the callback was stopped by {@code maxHold}, a
	 * force-release or a shutdown
	 * @throws LockStoreUnavailableException if the store is unavailable
	 * @throws LockRegistryClosedException if the registry is not running
	 */
	default <E extends Throwable> boolean tryRun(LockedRunnable<E> work) throws E {
		return tryRun(Duration.ZERO, work);
	}

	/**
	 * Variant of {@link #tryCall(Duration, LockedCallable)} for a callback without a
	 * result.
	 * @param <E> the exception type of the callback
	 * @param timeout the maximum time to wait; zero or less to not wait
	 * @param work the callback
	 * @return {@code true} if the callback ran, {@code false} if the timeout elapsed
	 * @throws E if the callback fails
	 * @throws LockLostException if the callback was stopped by {@code maxHold}, a
	 * force-release or a shutdown
	 * @throws LockInterruptedException if the timeout is positive and the thread is
	 * interrupted before or while waiting
	 * @throws LockStoreUnavailableException if the store is unavailable
	 * @throws LockRegistryClosedException if the registry is not running
	 */
	default <E extends Throwable> boolean tryRun(Duration timeout, LockedRunnable<E> work) throws E {
		return tryCall(timeout, Callbacks.toCallable(work)).isPresent();
	}

}
