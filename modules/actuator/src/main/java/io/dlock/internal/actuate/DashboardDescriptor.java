package io.dlock.internal.actuate;

import java.time.Duration;
import java.time.Instant;
import java.util.List;

import io.dlock.internal.actuate.DlockEndpoint.WorkersDescriptor.WorkerDescriptor;
import org.jspecify.annotations.Nullable;

import org.springframework.boot.actuate.endpoint.OperationResponseBody;

/**
 * Everything that the dashboard shows. It is a single response, so that the sections have
 * the same age and come from the same instance. Only the dashboard may depend on it.
 *
 * @param instance the instance that serves the request
 * @param jobs the {@code @SingletonJob} methods
 * @param unprotectedTasks the {@code @Scheduled} methods that run on every instance
 * @param workers the {@code @SingletonWorker} methods
 * @param locks the locks of all instances
 * @param time when the response was complete, according to this instance
 */
public record DashboardDescriptor(InstanceDescriptor instance, List<JobDescriptor> jobs, List<String> unprotectedTasks,
		List<WorkerDescriptor> workers, CurrentLocksDescriptor locks, Instant time) implements OperationResponseBody {

	/**
	 * Description of the locks that were read for one refresh.
	 *
	 * @param held the locks that are held, including some that do not match the search
	 * @param truncated whether the scan may have missed matching locks, or found more
	 * than were read
	 * @param scanAge the age of the scan, which misses any lock that was acquired since
	 * @param error why the locks could not be read, or {@code null} if they could
	 */
	public record CurrentLocksDescriptor(List<LockDescriptor> held, boolean truncated, Duration scanAge,
			@Nullable String error) {

		static CurrentLocksDescriptor failed(String error) {
			return new CurrentLocksDescriptor(List.of(), false, Duration.ZERO, error);
		}

	}

}
