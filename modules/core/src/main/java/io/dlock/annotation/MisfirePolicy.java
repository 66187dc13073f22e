package io.dlock.annotation;

/**
 * Determines what happens to the executions of a {@link SingletonJob} that were missed
 * because no instance was running at their scheduled time.
 * <p>
 * The policy applies to cron schedules, but not to a custom trigger. A job with a fixed
 * rate or delay always runs once after startup if its period has elapsed. An execution
 * that a running instance could not start, for example during an outage of the store, is
 * delayed rather than missed. Executions that were due while the job was paused never
 * run.
 *
 * @since 0.1.0
 * @see SingletonJob#misfire()
 */
public enum MisfirePolicy {

	/**
	 * Skips missed executions. The job is reported as overdue and runs at its next
	 * scheduled time.
	 */
	SKIP,

	/**
	 * Runs the job once, for the latest missed time, as soon as an instance is ready. If
	 * an execution fails, the scheduled times that passed while it was running also count
	 * as missed.
	 */
	RUN_ONCE

}
