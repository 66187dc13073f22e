package io.dlock.internal.diagnostics;

import org.jspecify.annotations.Nullable;

import org.springframework.beans.factory.NoSuchBeanDefinitionException;
import org.springframework.boot.diagnostics.AbstractFailureAnalyzer;
import org.springframework.boot.diagnostics.FailureAnalysis;
import org.springframework.core.Ordered;
import org.springframework.core.annotation.Order;
import org.springframework.data.repository.Repository;
import org.springframework.util.ClassUtils;

/**
 * Explains why a Spring Data repository went missing when the Redis starter was added.
 * With several Spring Data modules on the classpath, each one ignores repositories that
 * are not explicitly assigned to it.
 */
@Order(Ordered.HIGHEST_PRECEDENCE)
class MissingRepositoryFailureAnalyzer extends AbstractFailureAnalyzer<NoSuchBeanDefinitionException> {

	private static final String REDIS_REPOSITORY_FACTORY = "org.springframework.data.redis.repository.support.RedisRepositoryFactory";

	@Override
	protected @Nullable FailureAnalysis analyze(Throwable rootFailure, NoSuchBeanDefinitionException cause) {
		Class<?> type = (cause.getResolvableType() != null) ? cause.getResolvableType().resolve() : null;
		if (type == null || !Repository.class.isAssignableFrom(type)) {
			return null;
		}
		if (!ClassUtils.isPresent(REDIS_REPOSITORY_FACTORY, null)) {
			return null;
		}
		String description = "The repository " + type.getName()
				+ " could not be found. dlock's starter adds Spring Data Redis,"
				+ " which puts Spring Data into strict repository configuration mode.";
		String action = "Annotate the entity for its store: @Table for JDBC and R2DBC, @Document for MongoDB, or @Entity for JPA.";
		return new FailureAnalysis(description, action, cause);
	}

}
