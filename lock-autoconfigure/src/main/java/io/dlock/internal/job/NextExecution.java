package io.dlock.internal.job;

import java.time.Instant;

/**
 * The execution that a job is to run next.
 *
 * @param dueAt the earliest time at which it may start
 * @param scheduledTime the time for which it runs, which a retry shares with the attempt
 * that failed
 * @param attempt the attempt number, starting at 1, or 0 for a manual execution
 */
record NextExecution(Instant dueAt, Instant scheduledTime, int attempt) {

	/** Indicates that the job is paused or that its schedule has no further times. */
	static final NextExecution NEVER = new NextExecution(Instant.MAX, Instant.MAX, 1);

}
