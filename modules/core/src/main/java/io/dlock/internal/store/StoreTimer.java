package io.dlock.internal.store;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * A store's dedicated thread for timeouts and delays. Unlike the JDK's shared threads and
 * those of a shared client, it cannot be blocked by the application.
 */
public final class StoreTimer {

	private final ScheduledThreadPoolExecutor executor = new ScheduledThreadPoolExecutor(1,
			(task) -> newThread("dlock-timeouts", task));

	public StoreTimer() {
		this.executor.setRemoveOnCancelPolicy(true);
		// Scheduling a task wakes the thread only if that task is due first. This no-op
		// stays ahead of the timeouts, which saves a wake-up per command.
		Future<?> unused = this.executor.scheduleWithFixedDelay(() -> {
		}, 200, 200, TimeUnit.MILLISECONDS);
	}

	/**
	 * Creates a daemon thread. It outlives the caller's work, so it inherits neither
	 * thread locals nor the context class loader.
	 */
	public static Thread newThread(String name, Runnable task) {
		Thread thread = new Thread(null, task, name, 0, false);
		thread.setDaemon(true);
		thread.setContextClassLoader(StoreTimer.class.getClassLoader());
		return thread;
	}

	/** Returns a future that completes like the given one or fails after the timeout. */
	public <T> CompletableFuture<T> withTimeout(CompletableFuture<T> future, Duration timeout) {
		if (future.isDone()) {
			return future;
		}
		CompletableFuture<T> result = future.copy();
		Future<?> timeoutTask = this.executor.schedule(
				() -> result
					.completeExceptionally(new TimeoutException("timed out after " + timeout.toMillis() + " ms")),
				timeout.toNanos(), TimeUnit.NANOSECONDS);
		CompletableFuture<T> unused = result.whenComplete((value, failure) -> timeoutTask.cancel(false));
		return result;
	}

	/** Returns an executor that starts each task after a delay. */
	public Executor delayedExecutor(long delayNanos) {
		return (task) -> {
			Future<?> unused = this.executor.schedule(task, delayNanos, TimeUnit.NANOSECONDS);
		};
	}

	/** Stops the thread once the scheduled tasks have run. */
	public void close() {
		this.executor.shutdown();
	}

}
