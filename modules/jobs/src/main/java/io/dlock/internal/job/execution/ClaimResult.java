package io.dlock.internal.job.execution;

import org.jspecify.annotations.Nullable;

/**
 * The result of an attempt to claim an execution.
 *
 * @param isScheduled whether the call is a scheduled one, which is skipped unless an
 * execution was claimed
 * @param claim the claim on the execution, or {@code null}
 */
public record ClaimResult(boolean isScheduled, @Nullable ExecutionClaim claim) {

	/** A direct call, which runs if the job's lock is free. */
	public static final ClaimResult DIRECT = new ClaimResult(false, null);

	/** A scheduled call for which this instance has nothing to run. */
	static final ClaimResult SKIPPED = new ClaimResult(true, null);

}
