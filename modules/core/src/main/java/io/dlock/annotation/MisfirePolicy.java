package io.dlock.annotation;

/**
 * Determines what happens to the missed executions of a {@link SingletonJob}. An
 * execution is missed if no instance was running at its scheduled time, or if all
 * instances that were running at that time stopped before it could start. See <a href=
 * "https://github.com/dlock/dlock/blob/main/docs/jobs.md#catch-up-on-missed-executions">missed
 * executions</a>.
 * <p>
 * The policy applies to cron schedules, but not to a custom trigger. After startup, a
 * fixed-rate or fixed-delay job that is due runs as soon as its initial delay has
 * elapsed. Executions that were due while the job was paused never run.
 *
 * @since 0.1.0
 * @see SingletonJob#misfire()
 */
public enum MisfirePolicy {

	/**
	 * Skips missed executions. The job is reported as overdue and runs at its next
	 * scheduled time. So that a deployment loses nothing, the latest one still runs if it
	 * was due at most ten minutes before an instance started, and the store is known to
	 * have kept its writes since.
	 */
	SKIP,

	/**
	 * Runs the job once, for the latest missed time, as soon as an instance can start it.
	 * If an execution fails, the scheduled times that passed while it was running also
	 * count as missed.
	 */
	RUN_ONCE

}
