package io.dlock.internal.actuate;

import java.time.Instant;
import java.util.List;

import io.dlock.LockHolder;
import io.dlock.internal.worker.WorkerSupervisor.WorkerReport;
import org.jspecify.annotations.Nullable;

import org.springframework.boot.actuate.endpoint.OperationResponseBody;

/**
 * Description of an application's workers.
 *
 * @param workers the {@code @SingletonWorker} methods
 */
public record WorkersDescriptor(List<WorkerDescriptor> workers) implements OperationResponseBody {

	static WorkersDescriptor of(List<WorkerReport> workers) {
		return new WorkersDescriptor(workers.stream().map(WorkerDescriptor::of).toList());
	}

	/**
	 * Description of a worker.
	 *
	 * @param name the name of the worker
	 * @param key the key of its lock
	 * @param instanceId the instance on which it runs, or {@code null} if there is none
	 * or the store is unavailable
	 * @param runningSince when that instance acquired the lock
	 * @param lastFailure the last invocation that threw an exception, if any
	 */
	public record WorkerDescriptor(String name, String key, @Nullable String instanceId, @Nullable Instant runningSince,
			@Nullable ExecutionDescriptor lastFailure) {

		static WorkerDescriptor of(WorkerReport worker) {
			ExecutionDescriptor lastFailure = worker.failures().isEmpty() ? null
					: ExecutionDescriptor.of(worker.failures().get(0));
			LockHolder holder = worker.holder();
			if (holder == null) {
				return new WorkerDescriptor(worker.name(), worker.key(), null, null, lastFailure);
			}
			return new WorkerDescriptor(worker.name(), worker.key(), holder.instanceId(), holder.acquiredAt(),
					lastFailure);
		}

	}

}
