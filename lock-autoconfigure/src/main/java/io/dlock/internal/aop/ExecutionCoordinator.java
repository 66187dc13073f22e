package io.dlock.internal.aop;

import java.time.Instant;

import io.dlock.Lease;
import io.dlock.annotation.SingletonJob;
import io.dlock.internal.aop.JobExecution.State;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether a scheduled call of a {@link SingletonJob} runs on this instance. A
 * direct call, which application code makes outside any schedule, runs whenever the job's
 * lock is free.
 */
public interface ExecutionCoordinator {

	/**
	 * Claims the execution that is due, together with its lock, if the invocation is a
	 * scheduled call.
	 * @param key the job's lock key for this invocation
	 */
	Claim claim(LockAttribute job, String key, MethodInvocation invocation);

	/** Whether {@link #attach} has identified the invocation as a scheduled call. */
	boolean isScheduled(MethodInvocation invocation);

	/**
	 * Attaches the current thread's scheduled call, if any, to the invocation and then
	 * proceeds. This must happen before advice such as {@code @Async} switches threads.
	 * @param nested whether the caller is another job, which makes this a direct call
	 * @return the result of the invocation
	 */
	@Nullable Object attach(MethodInvocation invocation, boolean nested) throws Throwable;

	/**
	 * Proceeds with the invocation's attached scheduled call bound to the current thread,
	 * so that jobs that the method calls can claim it.
	 * @return the result of the invocation
	 */
	@Nullable Object proceedWithAttached(MethodInvocation invocation) throws Throwable;

	/**
	 * The result of an attempt to claim an execution.
	 *
	 * @param isScheduled whether the call is a scheduled one, which is skipped unless an
	 * execution was claimed
	 * @param execution the claimed execution, or {@code null}
	 */
	record Claim(boolean isScheduled, @Nullable ScheduledExecution execution) {

		/** A direct call, which runs if the job's lock is free. */
		public static final Claim DIRECT = new Claim(false, null);

		/** A scheduled call for which this instance has nothing to run. */
		public static final Claim SKIPPED = new Claim(true, null);

	}

	/** An execution that this instance has claimed. */
	interface ScheduledExecution {

		/** Returns the lease that was acquired with the claim. */
		Lease lease();

		/** Returns the execution as it was recorded when it started. */
		JobExecution execution();

		/** Whether a scheduler with a fixed delay has invoked the job's own method. */
		default boolean hasFixedDelay() {
			return false;
		}

		/** Whether the application is shutting down, which may cause the job to fail. */
		boolean isStopping();

		/**
		 * Records the outcome, which is written to the store when the lock is released.
		 * @return the time of the retry, or {@code null} if there is none
		 */
		@Nullable Instant end(State state, String detail);

	}

}
