package io.dlock.internal.diagnostics;

import java.util.List;

import io.dlock.LockRegistry;
import io.dlock.annotation.SingletonJob;
import io.dlock.internal.core.DefaultLockRegistry;
import io.dlock.internal.lifecycle.ApplicationBeans;
import io.dlock.internal.lifecycle.RegistryLifecycle;

import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;

/**
 * Fails startup if the registry cannot store the execution history, without which a job
 * would run once per instance. A mock, which has no instance ID, runs nothing.
 */
public record JobSupportCheck(ConfigurableListableBeanFactory beanFactory) implements SmartInitializingSingleton {

	@Override
	public void afterSingletonsInstantiated() {
		LockRegistry registry = RegistryLifecycle.unwrap(this.beanFactory.getBean(LockRegistry.class));
		if (registry instanceof DefaultLockRegistry || registry.instanceId() == null) {
			return;
		}
		List<String> jobs = new ApplicationBeans(this.beanFactory).methodsAnnotatedWith(SingletonJob.class.getName());
		if (!jobs.isEmpty()) {
			throw new IllegalStateException(
					("@SingletonJob requires the auto-configured LockRegistry, but it was replaced by %s,"
							+ " which cannot ensure that these jobs run once: %s. Remove that bean. To observe locks,"
							+ " listen for lock events")
						.formatted(registry.getClass().getName(), String.join(", ", jobs)));
		}
	}

}
