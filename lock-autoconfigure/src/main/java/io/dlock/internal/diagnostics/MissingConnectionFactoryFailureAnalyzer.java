package io.dlock.internal.diagnostics;

import org.jspecify.annotations.Nullable;

import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.NoSuchBeanDefinitionException;
import org.springframework.beans.factory.NoUniqueBeanDefinitionException;
import org.springframework.boot.diagnostics.AbstractFailureAnalyzer;
import org.springframework.boot.diagnostics.FailureAnalysis;
import org.springframework.core.Ordered;
import org.springframework.core.ResolvableType;
import org.springframework.core.annotation.Order;

/**
 * Explains why dlock's connection factory was not injected. Spring Boot's own analyzer
 * reports nothing in this case, because it fails to create that bean in the closed
 * context.
 */
@Order(Ordered.HIGHEST_PRECEDENCE)
class MissingConnectionFactoryFailureAnalyzer extends AbstractFailureAnalyzer<NoSuchBeanDefinitionException> {

	private static final String BEAN_NAME = "dlockRedisConnectionFactory";

	private final BeanFactory beanFactory;

	MissingConnectionFactoryFailureAnalyzer(BeanFactory beanFactory) {
		this.beanFactory = beanFactory;
	}

	@Override
	protected @Nullable FailureAnalysis analyze(Throwable rootFailure, NoSuchBeanDefinitionException cause) {
		ResolvableType type = cause.getResolvableType();
		if (type == null || cause instanceof NoUniqueBeanDefinitionException
				|| !type.toClass().getSimpleName().endsWith("ConnectionFactory")
				|| !this.beanFactory.containsBean(BEAN_NAME) || !this.beanFactory.isTypeMatch(BEAN_NAME, type)) {
			return null;
		}
		String description = "%s%n%nThe bean '%s' is dedicated to locks, so it is not an autowire candidate."
			.formatted(rootFailure.getMessage(), BEAN_NAME);
		String action = "To store the application's own data in Redis, add spring-boot-starter-data-redis and set"
				+ " spring.data.redis.*. To use dlock's factory, inject it with @Resource(name = \"" + BEAN_NAME
				+ "\").";
		return new FailureAnalysis(description, action, cause);
	}

}
