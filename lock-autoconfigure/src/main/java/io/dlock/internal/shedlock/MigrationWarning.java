package io.dlock.internal.shedlock;

import java.time.Duration;

import io.dlock.internal.job.definition.JobCatalog;
import io.dlock.internal.job.definition.JobDefinition;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockConfigurationExtractor;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.scheduling.support.ScheduledMethodRunnable;

/**
 * Warns about jobs that may run twice during a migration, while older instances rely on
 * ShedLock alone. ShedLock keeps no record of an execution once {@code lockAtLeastFor}
 * has elapsed.
 */
public record MigrationWarning(LockConfigurationExtractor shedLock,
		JobCatalog jobs) implements SmartInitializingSingleton {

	private static final Logger logger = LoggerFactory.getLogger(MigrationWarning.class);

	@Override
	public void afterSingletonsInstantiated() {
		this.jobs.all().forEach((job) -> {
			Duration lockAtLeastFor = lockAtLeastFor(job);
			if (lockAtLeastFor != null && lockAtLeastFor.toSeconds() < 1) {
				logger.warn(
						"{} may run twice while other instances have only ShedLock, because its lockAtLeastFor is {}."
								+ " First deploy it with 1m or half of its period, whichever is shorter",
						job, lockAtLeastFor);
			}
		});
	}

	/** Delegates to ShedLock, which resolves placeholders and defaults. */
	private @Nullable Duration lockAtLeastFor(JobDefinition job) {
		try {
			return this.shedLock.getLockConfiguration(new ScheduledMethodRunnable(job, job.method()))
				.map(LockConfiguration::getLockAtLeastFor)
				.orElse(null);
		}
		catch (RuntimeException ex) {
			return null; // ShedLock reports this when the job is invoked.
		}
	}

}
