package io.dlock.internal.job.history;

import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

import io.dlock.internal.store.StoredText;

/**
 * The latest pause or resumption of a job's schedule, which all instances share as
 * metadata of the job's lock.
 *
 * @param active whether the job is paused
 * @param changedAt when the job was paused or resumed, by the store's clock
 * @param changedBy who paused or resumed the job
 */
public record JobPause(boolean active, Instant changedAt, String changedBy) {

	/** The state of a job that has never been paused. */
	public static final JobPause NONE = new JobPause(false, Instant.MIN, "");

	/**
	 * The time, which is also the metadata token, followed by the action and the user.
	 */
	private static final Pattern FORMAT = Pattern.compile("(\\d{1,15}) (paused|resumed) by (.*)", Pattern.DOTALL);

	/** Creates an instance with millisecond precision and a sanitized user name. */
	public JobPause {
		changedAt = changedAt.truncatedTo(ChronoUnit.MILLIS);
		changedBy = StoredText.sanitize(changedBy);
	}

	/** Parses stored metadata. Unreadable metadata is treated as absent. */
	static JobPause parse(String metadata) {
		Matcher matcher = FORMAT.matcher(metadata);
		if (!matcher.matches()) {
			return NONE;
		}
		Instant changedAt = Instant.ofEpochMilli(Long.parseLong(matcher.group(1)));
		return new JobPause(matcher.group(2).equals("paused"), changedAt, matcher.group(3));
	}

	/** Returns the metadata value, such as "paused by ann". */
	String format() {
		return (this.active ? "paused" : "resumed") + " by " + this.changedBy;
	}

	/**
	 * Returns when the job was resumed. Executions that were due earlier are skipped. A
	 * time in the future shows that the store's clock was wrong, and is ignored.
	 */
	Instant resumedAt(Instant now) {
		if (this.changedAt.isAfter(now.plus(ExecutionPlanner.MAX_CLOCK_CORRECTION))) {
			return Instant.MIN;
		}
		return this.changedAt;
	}

	/**
	 * Returns whether an execution must not be retried, because the job is paused or was
	 * resumed after the execution had started.
	 */
	public boolean preventsRetryOf(ExecutionRecord execution) {
		return this.active || execution.startedAt().isBefore(this.changedAt);
	}

	/** Returns the more recent of two changes. */
	JobPause latest(JobPause other) {
		return other.changedAt.isAfter(this.changedAt) ? other : this;
	}

}
