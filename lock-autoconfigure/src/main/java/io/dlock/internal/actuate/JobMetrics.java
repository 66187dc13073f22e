package io.dlock.internal.actuate;

import io.dlock.internal.aop.WorkerSupervisor;
import io.dlock.internal.schedule.JobPoller;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.binder.MeterBinder;

/**
 * {@link MeterBinder} for the state of scheduled jobs and workers.
 */
public final class JobMetrics implements MeterBinder {

	private static final String NAME_TAG = "name";

	private final Iterable<JobPoller> jobs;

	private final Iterable<WorkerSupervisor> workers;

	/**
	 * Creates a binder.
	 * @param jobs the jobs of each application context
	 * @param workers the workers of each application context
	 */
	public JobMetrics(Iterable<JobPoller> jobs, Iterable<WorkerSupervisor> workers) {
		this.jobs = jobs;
		this.workers = workers;
	}

	@Override
	public void bindTo(MeterRegistry registry) {
		for (JobPoller jobs : this.jobs) {
			for (String name : jobs.jobNames()) {
				bindJob(jobs, name, registry);
			}
		}
		for (WorkerSupervisor workers : this.workers) {
			for (String name : workers.activeByName().keySet()) {
				bindWorker(workers, name, registry);
			}
		}
	}

	/**
	 * The gauges reflect the shared history and have the same value on every instance.
	 * Skipped executions are only counted by the instance that was running the job.
	 */
	private void bindJob(JobPoller jobs, String name, MeterRegistry registry) {
		Gauge.builder("dlock.job.last.success", jobs, (source) -> source.lastSuccess(name))
			.description("Time of the job's last successful execution on any instance, since the Unix epoch")
			.baseUnit("seconds")
			.tag(NAME_TAG, name)
			.register(registry);
		Gauge.builder("dlock.job.failing", jobs, (source) -> source.hasProblem(name) ? 1 : 0)
			.description("Whether the job is overdue or has failed since its last successful execution")
			.tag(NAME_TAG, name)
			.register(registry);
		FunctionCounter.builder("dlock.job.skipped", jobs, (source) -> source.skippedCount(name))
			.description("Number of scheduled executions that were skipped because the job was still running")
			.tag(NAME_TAG, name)
			.register(registry);
	}

	private void bindWorker(WorkerSupervisor workers, String name, MeterRegistry registry) {
		Gauge.builder("dlock.worker.running", () -> workers.activeByName().getOrDefault(name, false) ? 1 : 0)
			.description("Whether the worker is running on this instance")
			.tag(NAME_TAG, name)
			.register(registry);
	}

}
