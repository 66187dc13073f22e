package io.dlock.internal.diagnostics;

import java.lang.annotation.Annotation;
import java.lang.reflect.Method;
import java.util.List;

import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.SingletonWorker;
import io.dlock.internal.aop.InvalidLockAnnotationException;
import io.dlock.internal.job.definition.JobCatalog;
import io.dlock.internal.job.definition.JobDefinition;
import io.dlock.internal.worker.WorkerSupervisor;

import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.context.ApplicationListener;
import org.springframework.context.event.ContextRefreshedEvent;

/**
 * Fails startup if a worker or a job uses the key of a configured leader election. The
 * leader keeps that lock, so the method would never run.
 */
public class ElectionKeyValidator implements SmartInitializingSingleton, ApplicationListener<ContextRefreshedEvent> {

	private final List<String> electionKeys;

	private final JobCatalog jobs;

	private final WorkerSupervisor workers;

	public ElectionKeyValidator(List<String> electionKeys, JobCatalog jobs, WorkerSupervisor workers) {
		this.electionKeys = electionKeys;
		this.jobs = jobs;
		this.workers = workers;
	}

	@Override
	public void afterSingletonsInstantiated() {
		validate();
	}

	/** Runs again after the refresh, because scheduling can create lazy job beans. */
	@Override
	public void onApplicationEvent(ContextRefreshedEvent event) {
		validate();
	}

	private void validate() {
		for (String key : this.electionKeys) {
			Method worker = this.workers.findMethod(key);
			if (worker != null) {
				throw conflict(SingletonWorker.class, worker, key);
			}
			for (JobDefinition job : this.jobs.all()) {
				String jobKey = job.hasParameters() ? job.keyTemplate().constantValue() : job.key();
				if (key.equals(jobKey)) {
					throw conflict(SingletonJob.class, job.method(), key);
				}
			}
		}
	}

	private static InvalidLockAnnotationException conflict(Class<? extends Annotation> type, Method method,
			String key) {
		return new InvalidLockAnnotationException(type, method,
				("Key '%1$s' also belongs to a leader election, whose leader keeps the lock, so the method would never run."
						+ " Remove '%1$s' from dlock.leader-election.keys, because the annotation already selects one"
						+ " instance. If other code needs the election, give the annotation a different key")
					.formatted(key));
	}

}
