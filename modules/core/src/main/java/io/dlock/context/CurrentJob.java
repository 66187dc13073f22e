package io.dlock.context;

import java.time.Instant;

import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.WithLock;
import io.dlock.internal.core.CallContext;
import io.dlock.internal.core.CallContext.JobAttempt;

/**
 * Provides access to the {@link SingletonJob @SingletonJob} execution that is running on
 * the current thread. <pre>
 * LocalDate day = LocalDate.ofInstant(CurrentJob.scheduledTime(), ZoneOffset.UTC);
 * </pre>
 * <p>
 * The execution is visible to all code that the job calls on its thread, including
 * {@link WithLock @WithLock} methods and other jobs. It is not propagated to other
 * threads, so pass the values to asynchronous work as arguments. In a unit test, supply
 * them with {@code TestLocks.runJob} from {@code dlock-spring-boot-test}.
 * <p>
 * In Reactor operators and Kotlin coroutines, use this class inside
 * {@code ReactiveLocks.fromCallable}.
 * <p>
 * This class is thread-safe, and its methods perform no I/O.
 *
 * @since 0.1.0
 * @see CurrentLock
 */
public final class CurrentJob {

	private CurrentJob() {
	}

	/**
	 * Returns the time for which the current execution was scheduled. The value is the
	 * same for all retries. For a cron job, it does not depend on when the execution
	 * actually started. With a fixed rate or delay, a delayed execution may report the
	 * start time of its first attempt. For a direct call, or a manual execution that was
	 * started through the Actuator endpoint, it is the time of the call.
	 * @return the scheduled time of the enclosing job
	 * @throws IllegalStateException if no job is running on the current thread
	 */
	public static Instant scheduledTime() {
		return job().scheduledTime();
	}

	/**
	 * Returns the number of the current attempt for the {@linkplain #scheduledTime()
	 * scheduled time}. An attempt that was interrupted by a graceful shutdown is not
	 * counted. For a manual execution or a direct call, the number is always 1.
	 * @return the attempt of the enclosing job, starting at 1
	 * @throws IllegalStateException if no job is running on the current thread
	 * @see SingletonJob#maxRetries()
	 */
	public static int attempt() {
		return job().number();
	}

	private static JobAttempt job() {
		JobAttempt job = CallContext.currentJob();
		if (job == null) {
			throw new IllegalStateException("No @SingletonJob method is running on this thread. Self-invocation"
					+ " bypasses the proxy, so call the job from another bean. In a unit test, use TestLocks.runJob."
					+ " In reactive code, use ReactiveLocks.fromCallable."
					+ " The annotation has no effect if dlock.enabled is false");
		}
		return job;
	}

}
