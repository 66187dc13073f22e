package io.dlock.internal.diagnostics;

import java.util.stream.Stream;

import org.jspecify.annotations.Nullable;

import org.springframework.beans.factory.NoSuchBeanDefinitionException;
import org.springframework.beans.factory.NoUniqueBeanDefinitionException;
import org.springframework.boot.diagnostics.AbstractFailureAnalyzer;
import org.springframework.boot.diagnostics.FailureAnalysis;
import org.springframework.core.Ordered;
import org.springframework.core.ResolvableType;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.annotation.MergedAnnotations.SearchStrategy;
import org.springframework.core.annotation.Order;
import org.springframework.data.repository.Repository;
import org.springframework.util.ClassUtils;

/**
 * Explains why a Spring Data repository went missing when the Redis starter was added.
 * With several Spring Data modules on the classpath, each one ignores repositories that
 * are not explicitly assigned to it. Any other repository is missing for a different
 * reason, which is left to Spring Boot.
 */
@Order(Ordered.HIGHEST_PRECEDENCE)
class MissingRepositoryFailureAnalyzer extends AbstractFailureAnalyzer<NoSuchBeanDefinitionException> {

	private static final String REDIS_REPOSITORY_FACTORY = "org.springframework.data.redis.repository.support.RedisRepositoryFactory";

	@Override
	protected @Nullable FailureAnalysis analyze(Throwable rootFailure, NoSuchBeanDefinitionException cause) {
		Class<?> type = (cause.getResolvableType() != null) ? cause.getResolvableType().resolve() : null;
		if (type == null || cause instanceof NoUniqueBeanDefinitionException
				|| !Repository.class.isAssignableFrom(type)) {
			return null;
		}
		if (!ClassUtils.isPresent(REDIS_REPOSITORY_FACTORY, null) || extendsStoreInterface(type)
				|| hasAnnotatedEntity(type)) {
			return null;
		}
		String description = "The repository " + type.getName()
				+ " could not be found, possibly because it is not assigned to a store."
				+ " Spring Data Redis, which dlock's Redis starter includes, puts Spring Data into strict repository configuration mode.";
		String action = "Annotate the entity for its store: @Table for JDBC and R2DBC, @Document for MongoDB, or @Entity for JPA."
				+ " Also check that the repository is in a package that is scanned.";
		return new FailureAnalysis(description, action, cause);
	}

	private static boolean extendsStoreInterface(Class<?> type) {
		return Repository.class.isAssignableFrom(type) && (isStoreSpecific(type)
				|| Stream.of(type.getInterfaces()).anyMatch(MissingRepositoryFailureAnalyzer::extendsStoreInterface));
	}

	private static boolean hasAnnotatedEntity(Class<?> repository) {
		Class<?> entity = ResolvableType.forClass(Repository.class, repository).getGeneric(0).toClass();
		return MergedAnnotations.from(entity, SearchStrategy.TYPE_HIERARCHY)
			.stream()
			.anyMatch((annotation) -> isStoreSpecific(annotation.getType()));
	}

	/**
	 * The two excluded packages belong to Spring Data Commons, which all stores share.
	 */
	private static boolean isStoreSpecific(Class<?> type) {
		return type.getName()
			.matches("jakarta\\.persistence\\.Entity|org\\.springframework\\.data\\.(?!annotation|repository).*");
	}

}
