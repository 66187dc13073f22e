package io.dlock.internal.job.history;

import java.util.HashMap;
import java.util.List;
import java.util.Map;

import io.dlock.LockHolder;
import io.dlock.LockStoreUnavailableException;
import io.dlock.internal.core.InternalRegistry;
import io.dlock.internal.job.definition.JobDefinition;
import io.dlock.internal.job.history.ExecutionRecord.State;
import io.dlock.internal.store.Blocking;
import io.dlock.internal.store.GrantId;
import io.dlock.internal.store.LockStore.LockStatus;
import io.dlock.internal.store.LockStore.Metadata;
import org.jspecify.annotations.Nullable;

/**
 * Cancels job executions. The cancellation is recorded in the job's history, atomically
 * with the revocation of its lock, so that no instance retries the execution.
 */
public final class JobCancellation {

	private static final int MAX_ATTEMPTS = 5;

	private JobCancellation() {
	}

	/**
	 * Cancels the running execution of a job, or else the retries of its failed
	 * execution. The lock is only revoked if that execution holds it, because other jobs
	 * and application code can use the same key.
	 * @return whether there was an execution to cancel
	 */
	public static boolean cancel(JobStateRepository repository, JobDefinition job, String user) {
		InternalRegistry registry = repository.registry();
		String key = JobStateRepository.requireKey(job);
		boolean cancelled = false;
		// The execution can end, or its retry can start, between the read and the write.
		for (int attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
			LockStatus lock = registry.describe(key);
			LockHolder holder = lock.holder();
			Metadata ofRunning = (holder != null) ? createMetadata(viewOf(job, lock, holder), user) : null;
			if (holder != null && ofRunning != null) {
				if (registry.revoke(holder, ofRunning)) {
					cache(repository, job, ofRunning);
					return true;
				}
				continue;
			}
			Metadata ofFailed = createMetadata(viewOf(job, lock, null), user);
			if (ofFailed == null) {
				return cancelled;
			}
			Blocking.join(registry.writeMetadata(key, ofFailed));
			cache(repository, job, ofFailed);
			cancelled = true;
		}
		throw new IllegalStateException(
				"Job '%s' kept changing while it was being cancelled. Try again".formatted(job.name()));
	}

	/**
	 * Revokes the lock of a cancelled execution again, because the store may have lost
	 * the revocation before it reached the holder. This normally has no effect, and ends
	 * within a TTL, because a revoked lock cannot be renewed.
	 */
	static void restoreRevocation(InternalRegistry registry, JobHistory history, @Nullable LockHolder holder) {
		ExecutionRecord latest = history.latest();
		if (holder == null || latest == null || latest.state() != State.CANCELLING || !history.isLockedByLatest(holder)
				|| GrantId.of(holder).isRetained()) {
			return;
		}
		try {
			registry.revoke(holder, null);
		}
		catch (LockStoreUnavailableException ex) {
			// The next poll tries again.
		}
	}

	/** Lets this instance restore a cancellation that the store loses before a poll. */
	private static void cache(JobStateRepository repository, JobDefinition job, Metadata written) {
		repository.cacheUnlessSuperseded(job, new JobHistory(written.token(), ExecutionRecord.parse(written.value())));
	}

	/** Returns a lock with the given holder, and the history of the given job only. */
	private static LockStatus viewOf(JobDefinition job, LockStatus lock, @Nullable LockHolder holder) {
		Map<String, String> metadata = new HashMap<>(lock.metadata());
		metadata.keySet().retainAll(List.of(JobMetadata.historyName(job)));
		return new LockStatus(holder, lock.waiters(), metadata, lock.time());
	}

	/**
	 * Creates the metadata that records the cancellation of the execution that holds a
	 * lock or, if the lock is free, of a failed execution that might be retried.
	 * @param lock the status of the lock
	 * @param user who cancels the execution
	 * @return the metadata, or {@code null} if there is no such execution
	 */
	public static @Nullable Metadata createMetadata(LockStatus lock, String user) {
		for (Map.Entry<String, String> entry : lock.metadata().entrySet()) {
			if (JobMetadata.isHistoryName(entry.getKey())) {
				JobHistory history = JobHistory.parse(entry.getValue())
					.reconcile(StoredJobState.holderToken(lock), "", null);
				if (isCancellable(history, lock.holder())) {
					return JobMetadata.history(entry.getKey(), history.withCancellation(lock.time(), user));
				}
			}
		}
		return null;
	}

	private static boolean isCancellable(JobHistory history, @Nullable LockHolder holder) {
		ExecutionRecord latest = history.latest();
		if (latest == null || latest.state().isFinal()) {
			return false;
		}
		if (holder == null || history.isRunning()) {
			return true;
		}
		// After its maxHold, an execution is recorded as failed but may still be running.
		// It has ended if its lock is only retained for the minHold.
		return history.isLockedByLatest(holder) && !GrantId.of(holder).isRetained();
	}

}
