package io.dlock.internal.actuate;

import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

import io.dlock.internal.actuate.DashboardDescriptor.CurrentLocksDescriptor;
import io.dlock.internal.actuate.DlockEndpoint.JobsDescriptor;
import io.dlock.internal.actuate.DlockEndpoint.WorkersDescriptor.WorkerDescriptor;
import org.jspecify.annotations.Nullable;

/**
 * Combines the resources of the {@link DlockEndpoint} into the response for one refresh
 * of the dashboard. This class is thread-safe.
 */
final class DashboardReader {

	private final DlockEndpoint endpoint;

	private final DashboardLockReader lockReader;

	DashboardReader(DlockEndpoint endpoint) {
		this.endpoint = endpoint;
		this.lockReader = new DashboardLockReader(endpoint::registry, DlockEndpoint.MAX_LOCKS);
	}

	/**
	 * Describes everything that the dashboard shows.
	 * @param search the text in the dashboard's search field
	 * @param limit the number of locks that the dashboard shows
	 */
	DashboardDescriptor read(String search, @Nullable Integer limit) {
		JobsDescriptor jobs = this.endpoint.jobs();
		List<WorkerDescriptor> workers = this.endpoint.workers().workers();
		// Last, so that it includes an outage that the jobs and workers hit.
		InstanceDescriptor instance = this.endpoint.instance();
		List<String> keys = new ArrayList<>(instance.elections().keySet());
		workers.forEach((worker) -> keys.add(worker.key()));
		for (JobDescriptor job : jobs.jobs()) {
			if (job.running() && job.key() != null) {
				keys.add(job.key());
			}
		}
		CurrentLocksDescriptor locks = this.lockReader.read(instance, keys, search, DlockEndpoint.cap(limit));
		return new DashboardDescriptor(instance, jobs.jobs(), jobs.unprotectedTasks(), workers, locks, Instant.now());
	}

}
