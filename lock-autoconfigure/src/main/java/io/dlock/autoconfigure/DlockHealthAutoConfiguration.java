package io.dlock.autoconfigure;

import io.dlock.internal.actuate.LockHealthIndicator;
import io.dlock.internal.lifecycle.LockEngine;

import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.health.autoconfigure.contributor.ConditionalOnEnabledHealthIndicator;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Conditional;

/**
 * Auto-configuration for the {@code dlock} health indicator.
 *
 * @since 0.1.0
 */
@AutoConfiguration(after = DlockAutoConfiguration.class)
@ConditionalOnClass(HealthIndicator.class)
@ConditionalOnEnabledHealthIndicator("dlock")
@ConditionalOnBean(LockEngine.class)
@Conditional(OnDlockEnabledCondition.class)
public final class DlockHealthAutoConfiguration {

	@Bean
	@ConditionalOnMissingBean(name = "dlockHealthIndicator")
	HealthIndicator dlockHealthIndicator(ObjectProvider<LockEngine> engine) {
		return new LockHealthIndicator(() -> engine.getObject().registry());
	}

}
