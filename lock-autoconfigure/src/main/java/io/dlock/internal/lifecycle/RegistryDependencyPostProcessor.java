package io.dlock.internal.lifecycle;

import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.WithLock;
import io.dlock.annotation.WithPermit;

import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.config.ConfigurableBeanFactory;

/**
 * Records that a bean with a lock annotation depends on the registry, although it does
 * not inject it. Spring then destroys the bean and its callers before the registry, so
 * their destruction callbacks can still acquire locks.
 */
public record RegistryDependencyPostProcessor(ConfigurableBeanFactory beanFactory) implements BeanPostProcessor {

	@Override
	public Object postProcessAfterInitialization(Object bean, String beanName) {
		if (ApplicationBeans.hasMethodAnnotatedWith(bean, WithLock.class.getName(), WithPermit.class.getName(),
				SingletonJob.class.getName(), ApplicationBeans.SCHEDULER_LOCK)) {
			this.beanFactory.registerDependentBean(LockEngine.BEAN_NAME, beanName);
		}
		return bean;
	}

}
