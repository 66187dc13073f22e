package io.dlock.internal.job.operations;

import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

import io.dlock.annotation.SingletonJob;
import io.dlock.internal.job.definition.JobPolicy;
import io.dlock.internal.job.history.ExecutionRecord;
import io.dlock.internal.job.history.ExecutionRecord.State;
import io.dlock.internal.job.history.JobPause;
import io.dlock.internal.job.history.StoredJobState;
import org.jspecify.annotations.Nullable;

import org.springframework.util.CollectionUtils;

/**
 * What the endpoint, the metrics and the log report about a {@link SingletonJob}. It is
 * derived from the {@link StoredJobState} and the schedules of this instance.
 *
 * @param name the name of the job, which is unique within the application
 * @param key the key of its lock, or {@code null} if the key is not fixed
 * @param schedule a description of its schedules, {@code "-"} if it is not scheduled on
 * this instance, or {@code null} if only application code calls it
 * @param policy how the job recovers from failed and missed executions
 * @param retryPending whether the latest execution failed and will be retried
 * @param nextFireTime when the next execution is due, or {@code null} if unknown
 * @param overdueSince when an execution that has not started was due, or {@code null}
 * @param since when the job was first scheduled, or {@code null} if unknown
 * @param pause the latest pause or resumption, or {@link JobPause#NONE}
 * @param executions the recent executions on all instances, latest first, or {@code null}
 * if the store is unavailable
 * @param failure the error that prevents the job from running, or {@code null}
 */
public record JobReport(String name, @Nullable String key, @Nullable String schedule, JobPolicy policy,
		boolean retryPending, @Nullable Instant nextFireTime, @Nullable Instant overdueSince, @Nullable Instant since,
		JobPause pause, @Nullable List<ExecutionRecord> executions, @Nullable String failure) {

	/** The schedule of a job whose schedule is disabled on this instance. */
	public static final String NOT_SCHEDULED = "-";

	/**
	 * Describes why the job needs attention. A failure remains a problem until the next
	 * success, except while it is being retried or the job is paused.
	 * @return a phrase that follows the job's name, or {@code null} if there is no
	 * problem
	 */
	public @Nullable String getProblem() {
		if (this.pause.active()) {
			return null;
		}
		if (this.failure != null && this.schedule != null) {
			return "cannot run: " + this.failure;
		}
		if (this.overdueSince != null) {
			ExecutionRecord latest = CollectionUtils.firstElement(this.executions);
			return "is overdue since " + this.overdueSince + ((latest != null && latest.state() == State.RUNNING)
					? ", because its previous execution is still running on " + latest.instanceId() : "");
		}
		ExecutionRecord failed = findFinalFailure();
		if (failed == null) {
			return null;
		}
		return "did not succeed for %s: %s on %s".formatted(failed.scheduledTime(), failed.state(),
				failed.instanceId());
	}

	/**
	 * Finds the latest failure since the last success that will not be retried. If all
	 * attempts for 02:00 have failed and a retry for 03:00 is pending, that is 02:00.
	 */
	private @Nullable ExecutionRecord findFinalFailure() {
		if (this.executions == null) {
			return null;
		}
		Set<Instant> scheduledTimes = new HashSet<>();
		for (ExecutionRecord execution : this.executions) {
			if (execution.state() == State.SUCCEEDED) {
				break;
			}
			boolean lastAttempt = execution.attempt() > 0 && scheduledTimes.add(execution.scheduledTime());
			boolean awaitsRetry = this.retryPending && scheduledTimes.size() == 1;
			if (lastAttempt && !awaitsRetry && execution.state().hasFailed()) {
				return execution;
			}
		}
		return null;
	}

	/**
	 * Returns the end of the latest success, or when the job was first scheduled if it
	 * has never succeeded. A later resumption takes precedence, so that a pause does not
	 * trigger an alert. Returns {@code null} if unknown or while the job is paused.
	 */
	@Nullable Instant lastSuccess() {
		if (this.executions == null || this.pause.active()) {
			return null;
		}
		Instant lastSuccess = this.executions.stream()
			.filter((execution) -> execution.state() == State.SUCCEEDED)
			.findFirst()
			.map(ExecutionRecord::endedAt)
			.orElse(this.since);
		if (lastSuccess != null && this.pause.changedAt().isAfter(lastSuccess)) {
			return this.pause.changedAt();
		}
		return lastSuccess;
	}

}
