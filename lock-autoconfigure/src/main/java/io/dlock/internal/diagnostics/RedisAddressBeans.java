package io.dlock.internal.diagnostics;

import java.util.stream.Stream;

import org.jspecify.annotations.Nullable;

import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.beans.factory.BeanFactoryUtils;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.autoconfigure.service.connection.ConnectionDetails;
import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.util.ClassUtils;

/**
 * Finds the beans that can give Jedis or Redisson an address other than the one in
 * {@code spring.data.redis.*}. dlock cannot read the address from these clients.
 */
public record RedisAddressBeans(ConfigurableListableBeanFactory beanFactory) {

	/** Returns the name of a bean that Spring Boot prefers to the properties, if any. */
	public @Nullable String findOverride() {
		for (String name : namesOf(ConnectionDetails.class)) {
			if (isCustomRedisDetails(this.beanFactory.getBean(name))) {
				return name;
			}
		}
		String[] configurations = namesOf(RedisConfiguration.class);
		return (configurations.length > 0) ? configurations[0] : null;
	}

	/** Compares names, because the types are optional. */
	private static boolean isCustomRedisDetails(Object details) {
		boolean fromProperties = AopProxyUtils.ultimateTargetClass(details)
			.getName()
			.matches("org\\.springframework\\.boot\\..*\\.Properties\\w+");
		return !fromProperties && ClassUtils.getAllInterfacesAsSet(details)
			.stream()
			.anyMatch((type) -> type.getName().endsWith("RedisConnectionDetails"));
	}

	/** Returns whether Spring Boot has configured the application's factory. */
	public boolean hasAutoConfiguredFactory() {
		return Stream.of(namesOf(RedisConnectionFactory.class))
			.filter(this.beanFactory::containsBeanDefinition)
			.map((name) -> this.beanFactory.getBeanDefinition(name).getFactoryBeanName())
			.anyMatch(
					(configuration) -> configuration != null && configuration.startsWith("org.springframework.boot."));
	}

	private String[] namesOf(Class<?> type) {
		return BeanFactoryUtils.beanNamesForTypeIncludingAncestors(this.beanFactory, type);
	}

}
