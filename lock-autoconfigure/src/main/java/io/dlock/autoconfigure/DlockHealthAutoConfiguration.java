package io.dlock.autoconfigure;

import io.dlock.internal.actuate.LockHealth;
import io.dlock.internal.lifecycle.LockEngine;

import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.health.autoconfigure.contributor.ConditionalOnEnabledHealthIndicator;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Conditional;

/**
 * Auto-configuration for the {@code dlock} health indicator on Spring Boot 4.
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
		return () -> {
			LockHealth health = LockHealth.of(engine.getObject().registry());
			return Health.status(health.status()).withDetails(health.details()).build();
		};
	}

}
