package io.dlock.internal.job.execution;

import java.util.Objects;
import java.util.stream.Stream;

import io.dlock.LossReason;
import io.dlock.NoRetryException;
import io.dlock.internal.job.history.ExecutionRecord.State;
import io.dlock.internal.store.StoredText;
import org.jspecify.annotations.Nullable;

/**
 * How the work of a {@link JobMethodInvocation} ended.
 *
 * @param failure the exception of the method or its future, or {@code null}
 * @param lossReason why a lock was lost, or {@code null} if none was
 * @param stopRequested whether the invocation was stopped before it completed
 * @param shuttingDown whether a scheduled execution ended during application shutdown
 */
record ExecutionOutcome(@Nullable Throwable failure, @Nullable LossReason lossReason, boolean stopRequested,
		boolean shuttingDown) {

	/** Bounds the search of a cause chain, which may be circular. */
	private static final int MAX_CAUSE_DEPTH = 100;

	/** Returns the state to record for the execution. */
	State state() {
		if (this.lossReason == LossReason.REVOKED) {
			return State.CANCELLED;
		}
		if (forbidsRetry()) {
			return State.ABANDONED;
		}
		if (isLockLostUnexpectedly()) {
			return State.FAILED;
		}
		// Work that was stopped may return normally without having finished.
		if (this.lossReason != null || this.stopRequested) {
			return State.INTERRUPTED;
		}
		if (this.failure == null) {
			return State.SUCCEEDED;
		}
		// During shutdown, work may fail only because the beans that it uses are closed.
		return this.shuttingDown ? State.INTERRUPTED : State.FAILED;
	}

	/** Returns a short line that explains a failure, or an empty string. */
	String detail() {
		if (isLockLostUnexpectedly()) {
			return "Lock lost: " + this.lossReason;
		}
		return (this.failure != null) ? StoredText.toLine(this.failure.toString()) : "";
	}

	private boolean isLockLostUnexpectedly() {
		return this.lossReason != null && this.lossReason != LossReason.SHUTDOWN;
	}

	private boolean forbidsRetry() {
		return Stream.iterate(this.failure, Objects::nonNull, Throwable::getCause)
			.limit(MAX_CAUSE_DEPTH)
			.anyMatch(NoRetryException.class::isInstance);
	}

}
