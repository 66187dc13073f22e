package io.dlock.autoconfigure;

import io.dlock.internal.job.definition.JobCatalog;
import io.dlock.internal.lifecycle.LockEngine;
import io.dlock.internal.shedlock.DlockLockProvider;
import io.dlock.internal.shedlock.MigrationWarning;
import net.javacrumbs.shedlock.core.LockConfigurationExtractor;
import net.javacrumbs.shedlock.core.LockProvider;

import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Conditional;
import org.springframework.context.annotation.Lazy;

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

	@Bean
	@Lazy(false) // ShedLock's first lookup may come from a destruction callback.
	@ConditionalOnBean(LockEngine.class)
	@ConditionalOnMissingBean
	LockProvider dlockLockProvider(LockEngine engine) {
		return new DlockLockProvider(engine.registry());
	}

	@Bean
	@ConditionalOnBean({ LockConfigurationExtractor.class, JobCatalog.class })
	SmartInitializingSingleton dlockShedLockWarning(LockConfigurationExtractor shedLock, JobCatalog jobs) {
		return new MigrationWarning(shedLock, jobs);
	}

}
