package io.dlock.autoconfigure;

import io.dlock.internal.actuate.Boot3HealthInterceptor;
import io.dlock.internal.actuate.LockHealth;
import io.dlock.internal.lifecycle.LockEngine;

import org.springframework.aop.framework.ProxyFactoryBean;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnExpression;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Conditional;
import org.springframework.util.ClassUtils;

/**
 * Auto-configuration for the {@code dlock} health indicator on Spring Boot 3. dlock is
 * compiled against Spring Boot 4, which moved the health API, so the indicator is a
 * proxy.
 *
 * @since 0.1.0
 */
@AutoConfiguration(after = DlockAutoConfiguration.class)
@ConditionalOnClass(name = DlockBoot3HealthAutoConfiguration.HEALTH_INDICATOR)
@ConditionalOnExpression("${management.health.dlock.enabled:${management.health.defaults.enabled:true}}")
@ConditionalOnBean(LockEngine.class)
@Conditional(OnDlockEnabledCondition.class)
public final class DlockBoot3HealthAutoConfiguration {

	static final String HEALTH_INDICATOR = "org.springframework.boot.actuate.health.HealthIndicator";

	@Bean
	@ConditionalOnMissingBean(name = "dlockHealthIndicator")
	ProxyFactoryBean dlockHealthIndicator(ObjectProvider<LockEngine> engine) {
		ProxyFactoryBean indicator = new ProxyFactoryBean();
		indicator.setInterfaces(ClassUtils.resolveClassName(HEALTH_INDICATOR, null));
		indicator.addAdvice(new Boot3HealthInterceptor(() -> LockHealth.of(engine.getObject().registry())));
		return indicator;
	}

}
