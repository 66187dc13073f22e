package io.dlock.internal.actuate;

import io.dlock.internal.job.history.JobStateRepository;
import io.dlock.internal.job.operations.JobPoller;
import io.dlock.internal.worker.WorkerSupervisor;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.binder.MeterBinder;

/**
 * {@link MeterBinder} for the state of scheduled jobs and workers.
 */
public final class JobMetrics implements MeterBinder {

	private static final String NAME_TAG = "name";

	private final JobPoller jobs;

	private final JobStateRepository repository;

	private final WorkerSupervisor workers;

	/**
	 * Creates a binder.
	 * @param jobs the jobs of the application context
	 * @param repository the state of those jobs
	 * @param workers the workers of the application context
	 */
	public JobMetrics(JobPoller jobs, JobStateRepository repository, WorkerSupervisor workers) {
		this.jobs = jobs;
		this.repository = repository;
		this.workers = workers;
	}

	@Override
	public void bindTo(MeterRegistry registry) {
		this.jobs.jobNames().forEach((name) -> bindJob(name, registry));
		this.workers.activeByName().keySet().forEach((name) -> bindWorker(name, registry));
	}

	/**
	 * The gauges reflect the shared history and have the same value on every instance.
	 * Skipped executions are only counted by the instance that was running the job.
	 */
	private void bindJob(String name, MeterRegistry registry) {
		Gauge.builder("dlock.job.last.success", this.jobs, (source) -> source.lastSuccess(name))
			.description("Time of the job's last successful execution on any instance, since the Unix epoch")
			.baseUnit("seconds")
			.tag(NAME_TAG, name)
			.register(registry);
		Gauge.builder("dlock.job.failing", this.jobs, (source) -> source.hasProblem(name) ? 1 : 0)
			.description("Whether the job is overdue or has failed since its last successful execution")
			.tag(NAME_TAG, name)
			.register(registry);
		FunctionCounter.builder("dlock.job.skipped", this.repository, (source) -> source.skippedCount(name))
			.description("Number of scheduled executions that were skipped because the job was still running")
			.tag(NAME_TAG, name)
			.register(registry);
	}

	private void bindWorker(String name, MeterRegistry registry) {
		Gauge.builder("dlock.worker.running", () -> this.workers.activeByName().getOrDefault(name, false) ? 1 : 0)
			.description("Whether the worker is running on this instance")
			.tag(NAME_TAG, name)
			.register(registry);
	}

}
