package io.dlock.autoconfigure;

import io.dlock.internal.actuate.JobMetrics;
import io.dlock.internal.actuate.LockMetrics;
import io.dlock.internal.job.execution.ExecutionClaimer;
import io.dlock.internal.job.operations.JobPoller;
import io.dlock.internal.lifecycle.LockEngine;
import io.dlock.internal.worker.WorkerSupervisor;
import io.micrometer.core.instrument.MeterRegistry;

import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.SearchStrategy;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Conditional;

/**
 * Auto-configuration for lock and job metrics. Spring Boot binds them to the
 * {@link MeterRegistry}.
 *
 * @since 0.1.0
 */
@AutoConfiguration(after = DlockAutoConfiguration.class,
		afterName = "org.springframework.boot.micrometer.metrics.autoconfigure.CompositeMeterRegistryAutoConfiguration")
@ConditionalOnClass(MeterRegistry.class)
@ConditionalOnBean(MeterRegistry.class)
@Conditional(OnDlockEnabledCondition.class)
public final class DlockMetricsAutoConfiguration {

	@Bean
	@ConditionalOnBean(value = LockEngine.class, search = SearchStrategy.CURRENT)
	@ConditionalOnMissingBean
	LockMetrics dlockMetrics(ObjectProvider<LockEngine> engine) {
		return new LockMetrics(() -> engine.getObject().registry());
	}

	@Bean
	@ConditionalOnBean(JobPoller.class)
	JobMetrics dlockJobMetrics(JobPoller jobs, ExecutionClaimer claimer, WorkerSupervisor workers) {
		return new JobMetrics(jobs, claimer.repository(), workers);
	}

}
