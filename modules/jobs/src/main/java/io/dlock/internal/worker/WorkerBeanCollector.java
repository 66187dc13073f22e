package io.dlock.internal.worker;

import java.lang.reflect.Method;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

import io.dlock.annotation.SingletonWorker;
import io.dlock.internal.aop.BeanIntrospector;
import io.dlock.internal.aop.LockAnnotationBeanPostProcessor;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import org.springframework.aop.scope.ScopedProxyUtils;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.core.Ordered;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.util.ClassUtils;

/**
 * Collects the beans that have {@link SingletonWorker} methods as they are created.
 */
public final class WorkerBeanCollector implements BeanPostProcessor, Ordered {

	private static final Logger logger = LoggerFactory.getLogger(WorkerBeanCollector.class);

	/** The classes of the beans with workers that have been created, by bean name. */
	private final Map<String, Class<?>> workerBeans = new ConcurrentHashMap<>();

	/** Avoids inspecting each instance of a prototype or request-scoped bean. */
	private final Map<Class<?>, Boolean> hasWorkers = new ConcurrentHashMap<>();

	private volatile boolean workerBeansCollected;

	/**
	 * Returns the classes of the beans with {@link SingletonWorker} methods, by bean
	 * name. A bean that is created afterwards is too late, and is reported.
	 */
	Map<String, Class<?>> collectWorkerBeans() {
		this.workerBeansCollected = true;
		return Map.copyOf(this.workerBeans);
	}

	@Override
	public Object postProcessAfterInitialization(Object bean, String beanName) {
		Class<?> beanClass = ClassUtils.getUserClass(BeanIntrospector.targetClass(bean));
		if (!this.hasWorkers.computeIfAbsent(beanClass, (type) -> !findWorkerMethods(type).isEmpty())) {
			return bean;
		}
		String name = ScopedProxyUtils.isScopedTarget(beanName) ? ScopedProxyUtils.getOriginalBeanName(beanName)
				: beanName;
		if (this.workerBeans.put(name, beanClass) == null && this.workerBeansCollected) {
			logger.warn(
					"A @SingletonWorker will not run because the class of bean '{}' was unknown at startup. Make it a"
							+ " singleton, and declare {} as the return type of its @Bean method",
					name, beanClass.getName());
		}
		return bean;
	}

	static List<Method> findWorkerMethods(Class<?> beanClass) {
		if (beanClass.getName().startsWith("org.springframework.")) {
			return List.of();
		}
		try {
			return BeanIntrospector.findMethods(beanClass,
					(method) -> AnnotatedElementUtils.hasAnnotation(method, SingletonWorker.class));
		}
		catch (IllegalStateException ex) {
			// A lazy bean may refer to a missing class as long as it is never created.
			logger.debug("Failed to introspect {} for @SingletonWorker methods", beanClass, ex);
			return List.of();
		}
	}

	@Override
	public int getOrder() {
		return LockAnnotationBeanPostProcessor.ORDER;
	}

}
