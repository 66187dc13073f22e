package io.dlock.internal.job;

import org.jspecify.annotations.Nullable;

/**
 * The result of an attempt to claim an execution.
 *
 * @param isScheduled whether the call is a scheduled one, which is skipped unless an
 * execution was claimed
 * @param execution the claimed execution, or {@code null}
 */
public record Claim(boolean isScheduled, @Nullable ClaimedExecution execution) {

	/** A direct call, which runs if the job's lock is free. */
	public static final Claim DIRECT = new Claim(false, null);

	/** A scheduled call for which this instance has nothing to run. */
	static final Claim SKIPPED = new Claim(true, null);

}
