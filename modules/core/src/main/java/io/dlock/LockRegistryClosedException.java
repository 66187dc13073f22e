package io.dlock;

/**
 * Thrown when a lock is requested while the application context is stopped or shutting
 * down, or when a shutdown ends the wait for a lock.
 * <p>
 * A {@code @PreDestroy} method can lock only if its bean injects the
 * {@code LockRegistry}, an annotated bean or ShedLock's {@code LockProvider}, or declares
 * {@code @DependsOn("dlockRegistry")}. It cannot lock if the application defines
 * {@code dlockRedisConnectionFactory}, and may be rejected after a failed startup.
 * <p>
 * A graceful shutdown has the following limits:
 * <ul>
 * <li>It does not wait for a lease that the closing thread, typically {@code main}, has
 * acquired. If another thread uses that lease, acquire it with {@code acquireAsync}.
 * <li>It rejects the waiting tasks of a JDK executor that a {@code @PreDestroy} method
 * drains. Use a {@code ThreadPoolTaskExecutor} bean that waits for its tasks.
 * <li>It stops waiting for an executor with {@code await-termination} once no lock has
 * been used for a second. If its tasks lock later, declare
 * {@code @DependsOn("dlockRegistry")} on the executor.
 * <li>With {@code await-termination}, schedules end before beans are destroyed, and an
 * endless task delays the shutdown by the termination period. End loops, and cancel the
 * tasks that you have passed directly to a scheduler, on a {@code ContextClosedEvent}.
 * </ul>
 *
 * @since 0.1.0
 */
public class LockRegistryClosedException extends LockException {

	/**
	 * Creates an exception with the given message.
	 * @param message the detail message
	 */
	public LockRegistryClosedException(String message) {
		super(message);
	}

}
