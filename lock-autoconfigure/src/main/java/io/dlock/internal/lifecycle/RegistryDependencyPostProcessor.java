package io.dlock.internal.lifecycle;

import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.WithLock;
import io.dlock.annotation.WithPermit;
import org.jspecify.annotations.Nullable;

import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.BeanFactoryAware;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.config.ConfigurableBeanFactory;

/**
 * Records that a bean with a lock annotation depends on the registry, although it does
 * not inject it. Spring then destroys the bean and its callers before the registry, so
 * their destruction callbacks can still acquire locks.
 */
public final class RegistryDependencyPostProcessor implements BeanPostProcessor, BeanFactoryAware {

	private @Nullable ConfigurableBeanFactory beanFactory;

	/**
	 * Avoids inspecting each instance of a prototype bean. A static cache would retain
	 * the class loaders that DevTools discards.
	 */
	private final Map<Class<?>, Boolean> lockedTypes = new ConcurrentHashMap<>();

	@Override
	public void setBeanFactory(BeanFactory beanFactory) {
		this.beanFactory = (ConfigurableBeanFactory) beanFactory;
	}

	@Override
	public Object postProcessAfterInitialization(Object bean, String beanName) {
		// Only an interface may have the annotation, as with a Spring Data repository.
		if (hasLockedMethod(AopProxyUtils.ultimateTargetClass(bean))
				|| Stream.of(bean.getClass().getInterfaces()).anyMatch(this::hasLockedMethod)) {
			Objects.requireNonNull(this.beanFactory).registerDependentBean(LockEngine.BEAN_NAME, beanName);
		}
		return bean;
	}

	private boolean hasLockedMethod(Class<?> type) {
		return this.lockedTypes.computeIfAbsent(type,
				(key) -> ApplicationBeans.hasMethodAnnotatedWith(key, WithLock.class.getName(),
						WithPermit.class.getName(), SingletonJob.class.getName(), ApplicationBeans.SCHEDULER_LOCK));
	}

}
