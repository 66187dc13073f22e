package io.dlock.internal.job.scheduling;

/**
 * Why a {@link JobTask} schedules a check.
 */
public enum CheckReason {

	/** An execution may be due, but could not be claimed yet. */
	BLOCKED,

	/** A firing came shortly before the due time, so the trigger will not cover it. */
	EARLY,

	/** A poll has found an execution that no trigger will start. */
	POLL,

	/** An execution on this instance has failed and will be retried. */
	RETRY;

	/**
	 * Returns whether an earlier check makes this one unnecessary, because that check
	 * will request it again. Each firing during an outage would otherwise add another
	 * series of checks. A firing does not look for a distant retry or a presumed crash.
	 */
	boolean isCoveredByEarlierCheck() {
		return this == BLOCKED || this == EARLY;
	}

	/**
	 * Returns whether polling stops until the check has reached the job. It would
	 * otherwise keep requesting a check that a scheduler's decorator never runs.
	 */
	boolean suspendsPolling() {
		return this == EARLY || this == POLL;
	}

}
