package io.dlock.autoconfigure;

import java.time.Duration;

import io.dlock.Lease;
import io.dlock.LockKind;
import io.dlock.LockOptions;
import io.dlock.LockRegistry;
import io.dlock.LossReason;
import io.dlock.internal.core.InternalRegistry;
import io.dlock.internal.core.LeaseControl;
import io.dlock.internal.job.JobCatalog;
import io.dlock.internal.job.JobDefinition;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockConfigurationExtractor;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Conditional;
import org.springframework.context.annotation.Lazy;
import org.springframework.scheduling.support.ScheduledMethodRunnable;

/**
 * Auto-configuration for a ShedLock {@link LockProvider} that is backed by dlock. It
 * backs off if the application defines its own provider.
 *
 * @since 0.1.0
 */
@AutoConfiguration(after = DlockAutoConfiguration.class)
@ConditionalOnClass(LockProvider.class)
@Conditional(OnDlockEnabledCondition.class)
public final class DlockShedLockAutoConfiguration {

	private static final Logger logger = LoggerFactory.getLogger(DlockShedLockAutoConfiguration.class);

	/**
	 * Provides locks that are renewed while the task runs, up to {@code lockAtMostFor}.
	 * ShedLock skips a task silently when the result is empty, so an empty result always
	 * means that the lock is held. Every other failure is thrown.
	 */
	@Bean
	@Lazy(false) // ShedLock's first lookup may come from a destruction callback.
	@ConditionalOnBean(InternalRegistry.class)
	@ConditionalOnMissingBean
	LockProvider dlockLockProvider(LockRegistry locks) {
		return (lock) -> registry(locks)
			.obtain(lock.getName(), LockKind.JOB, LockOptions.defaults().withMaxHold(lock.getLockAtMostFor()),
					lock.getLockAtLeastFor(), null)
			.tryAcquire()
			.map(DlockShedLockAutoConfiguration::toSimpleLock);
	}

	/**
	 * ShedLock frees a lock at {@code lockAtMostFor}, even if the task is still running.
	 */
	private static SimpleLock toSimpleLock(Lease lease) {
		lease.onLost((reason) -> {
			if (reason == LossReason.MAX_HOLD_EXCEEDED) {
				LeaseControl.of(lease).releaseForAllHandles();
			}
		});
		return lease::close;
	}

	private static InternalRegistry registry(LockRegistry locks) {
		if (RegistryLifecycle.unwrap(locks) instanceof InternalRegistry registry) {
			return registry;
		}
		throw new IllegalStateException("ShedLock requires dlock's own LockRegistry, but that bean has been replaced."
				+ " In a test, set dlock.store=memory instead of mocking the registry");
	}

	/**
	 * Warns about jobs that may run twice during a migration, while older instances rely
	 * on ShedLock alone. ShedLock keeps no record of an execution once
	 * {@code lockAtLeastFor} has elapsed.
	 */
	@Bean
	@ConditionalOnBean({ LockConfigurationExtractor.class, JobCatalog.class })
	SmartInitializingSingleton dlockShedLockWarning(LockConfigurationExtractor shedLock, JobCatalog jobs) {
		return () -> jobs.all().forEach((job) -> {
			Duration lockAtLeastFor = lockAtLeastFor(shedLock, job);
			if (lockAtLeastFor != null && lockAtLeastFor.toSeconds() < 1) {
				logger.warn(
						"{} may run twice while other instances have only ShedLock, because its lockAtLeastFor is {}."
								+ " First deploy it with 1m or half of its period, whichever is shorter",
						job, lockAtLeastFor);
			}
		});
	}

	/** Delegates to ShedLock, which resolves placeholders and defaults. */
	private static @Nullable Duration lockAtLeastFor(LockConfigurationExtractor shedLock, JobDefinition job) {
		try {
			return shedLock.getLockConfiguration(new ScheduledMethodRunnable(job, job.method()))
				.map(LockConfiguration::getLockAtLeastFor)
				.orElse(null);
		}
		catch (RuntimeException ex) {
			return null; // ShedLock reports this when the job is invoked.
		}
	}

}
