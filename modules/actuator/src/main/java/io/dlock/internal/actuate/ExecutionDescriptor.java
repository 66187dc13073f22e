package io.dlock.internal.actuate;

import java.time.Duration;
import java.time.Instant;

import io.dlock.internal.job.history.ExecutionRecord;
import io.dlock.internal.job.history.ExecutionRecord.State;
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
public record ExecutionDescriptor(State status, Instant scheduledTime, Instant startedAt, @Nullable Duration duration,
		String instanceId, @Nullable Integer attempt, int skipped, @Nullable String detail) {

	static ExecutionDescriptor of(ExecutionRecord run) {
		Integer attempt = (run.attempt() > 0) ? run.attempt() : null;
		String detail = run.detail().isEmpty() ? null : run.detail();
		return new ExecutionDescriptor(run.state(), run.scheduledTime(), run.startedAt(), run.duration(),
				run.instanceId(), attempt, run.skipped(), detail);
	}

}
