package io.dlock.internal.actuate;

import java.time.Duration;
import java.time.Instant;

import io.dlock.internal.job.history.ExecutionRecord;
import org.jspecify.annotations.Nullable;

/**
 * Description of an execution of a job or worker.
 *
 * @param status the status of the execution
 * @param scheduledTime the time for which it was scheduled
 * @param startedAt when it started
 * @param duration how long it ran, or {@code null} if it has not reported its end
 * @param instanceId the instance on which it ran
 * @param attempt the 1-based attempt for the scheduled time, or {@code null} for a manual
 * execution
 * @param skipped the number of scheduled executions that were skipped while it ran
 * @param detail why it failed, or who started or cancelled it, if applicable
 */
public record ExecutionDescriptor(Status status, Instant scheduledTime, Instant startedAt, @Nullable Duration duration,
		String instanceId, @Nullable Integer attempt, int skipped, @Nullable String detail) {

	static ExecutionDescriptor of(ExecutionRecord run) {
		Integer attempt = (run.attempt() > 0) ? run.attempt() : null;
		String detail = run.detail().isEmpty() ? null : run.detail();
		return new ExecutionDescriptor(Status.of(run.state()), run.scheduledTime(), run.startedAt(), run.duration(),
				run.instanceId(), attempt, run.skipped(), detail);
	}

	/**
	 * The status of an execution. These names are part of the endpoint's contract, and
	 * are independent of the format in which executions are stored.
	 */
	public enum Status {

		/** The execution has not ended. */
		RUNNING,

		/** The execution completed normally. */
		SUCCEEDED,

		/** The execution threw an exception, lost its lock or never reported its end. */
		FAILED,

		/** The lock of the execution is gone, but it may still report its outcome. */
		UNKNOWN,

		/** The execution failed, and the job or an operator has ruled out retries. */
		ABANDONED,

		/** The execution was interrupted by the shutdown of its instance. */
		INTERRUPTED,

		/** The execution was cancelled or lost its lock, and may still be running. */
		CANCELLING,

		/** The execution was cancelled and has ended. */
		CANCELLED;

		private static Status of(ExecutionRecord.State state) {
			return switch (state) {
				case RUNNING -> RUNNING;
				case SUCCEEDED -> SUCCEEDED;
				case FAILED -> FAILED;
				case UNKNOWN -> UNKNOWN;
				case ABANDONED -> ABANDONED;
				case INTERRUPTED -> INTERRUPTED;
				case CANCELLING -> CANCELLING;
				case CANCELLED -> CANCELLED;
			};
		}

	}

}
