package io.dlock.internal.job.history;

import java.time.Instant;

/**
 * The plan for a job's next execution.
 *
 * @param dueAt the earliest time at which it may start
 * @param scheduledTime the time for which it runs, which a retry shares with the attempt
 * that failed
 * @param attempt the attempt number, starting at 1, or 0 for a manual execution
 */
public record ExecutionPlan(Instant dueAt, Instant scheduledTime, int attempt) {

	/** Indicates that the job is paused or that its schedule has no further times. */
	public static final ExecutionPlan NEVER = new ExecutionPlan(Instant.MAX, Instant.MAX, 1);

}
