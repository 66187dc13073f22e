package io.dlock.autoconfigure;

import java.util.List;
import java.util.Objects;

import io.dlock.autoconfigure.DlockProperties.Store;
import io.dlock.internal.diagnostics.EnabledProperty;
import io.dlock.internal.lifecycle.ApplicationBeans;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.BeanFactoryAware;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.SpringBootVersion;
import org.springframework.boot.autoconfigure.AutoConfigurationImportFilter;
import org.springframework.boot.autoconfigure.AutoConfigurationMetadata;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.context.EnvironmentAware;
import org.springframework.core.env.Environment;
import org.springframework.util.Assert;
import org.springframework.util.ClassUtils;

/**
 * Skips Spring Boot 3's Redis auto-configuration if the Redis client is only there for
 * dlock. Spring Boot 3 activates it whenever the client is on the classpath, which would
 * move the application's caches to localhost and add a failing health indicator. Spring
 * Boot 4 has a separate module for it, so this filter has nothing to do there.
 */
class Boot3RedisImportFilter implements AutoConfigurationImportFilter, EnvironmentAware, BeanFactoryAware {

	private static final Logger logger = LoggerFactory.getLogger(Boot3RedisImportFilter.class);

	private static final String PACKAGE = "org.springframework.boot.autoconfigure.data.redis.";

	private static final String AUTO_CONFIGURATION = PACKAGE + "RedisAutoConfiguration";

	/** Libraries that the starter does not include and that imply the use of Redis. */
	private static final List<String> REDIS_LIBRARIES = List.of("redis.clients.jedis.Jedis",
			"org.redisson.api.RedissonClient", "org.springframework.session.data.redis.RedisSessionRepository",
			"org.springframework.integration.redis.util.RedisLockRegistry");

	private @Nullable Environment environment;

	private @Nullable ConfigurableListableBeanFactory beanFactory;

	/** The decision, which Spring Boot requests several times during startup. */
	private @Nullable Boolean keep;

	@Override
	public void setEnvironment(Environment environment) {
		this.environment = environment;
	}

	@Override
	public void setBeanFactory(BeanFactory beanFactory) {
		this.beanFactory = (ConfigurableListableBeanFactory) beanFactory;
	}

	@Override
	public boolean[] match(@Nullable String[] classNames, AutoConfigurationMetadata metadata) {
		checkSpringBootVersion();
		boolean[] matches = new boolean[classNames.length];
		for (int i = 0; i < classNames.length; i++) {
			matches[i] = !AUTO_CONFIGURATION.equals(classNames[i]) || keepsAutoConfiguration();
		}
		return matches;
	}

	/**
	 * Rejects the versions that lack classes which dlock needs. The check is here because
	 * every version calls its filters before it loads an auto-configuration.
	 */
	private static void checkSpringBootVersion() {
		String version = String.valueOf(SpringBootVersion.getVersion());
		Assert.state(!version.matches("(2|3\\.[0-3])\\..*"),
				() -> "dlock requires Spring Boot 3.5 or 4, but found " + version + ". Upgrade Spring Boot");
	}

	private boolean keepsAutoConfiguration() {
		if (this.keep == null) {
			this.keep = decide(Objects.requireNonNull(this.environment), Objects.requireNonNull(this.beanFactory));
		}
		return this.keep;
	}

	private static boolean decide(Environment environment, ConfigurableListableBeanFactory beanFactory) {
		if (!ClassUtils.isPresent(RedisStoreConfiguration.STORE_CLASS, beanFactory.getBeanClassLoader())) {
			return true; // The Redis client does not come from dlock's starter.
		}
		String reason = reasonToKeep(environment, beanFactory);
		if (reason != null) {
			logger.debug("Spring Boot's Redis auto-configuration stays enabled because {}", reason);
			return true;
		}
		logger.info(
				"Skipped Spring Boot's Redis auto-configuration because the application does not appear to use Redis itself."
						+ " If it does, set spring.data.redis.host, even for localhost");
		return false;
	}

	private static @Nullable String reasonToKeep(Environment environment, ConfigurableListableBeanFactory beanFactory) {
		Binder binder = Binder.get(environment);
		if (isSet(binder, "spring.data.redis")) {
			return "spring.data.redis.* is set";
		}
		if (isSet(binder, "spring.cache.redis")
				|| "redis".equalsIgnoreCase(binder.bind("spring.cache.type", String.class).orElse(""))) {
			return "the application caches in Redis";
		}
		ClassLoader classLoader = beanFactory.getBeanClassLoader();
		for (String library : REDIS_LIBRARIES) {
			if (ClassUtils.isPresent(library, classLoader)) {
				return library + " is on the classpath";
			}
		}
		if (ClassUtils.isPresent(PACKAGE + "RedisConnectionDetails", classLoader) && beanFactory.getBeanNamesForType(
				ClassUtils.resolveClassName(PACKAGE + "RedisConnectionDetails", classLoader), true, false).length > 0) {
			return "the application has a Redis service connection";
		}
		if (new ApplicationBeans(beanFactory).usesType(Boot3RedisImportFilter::isRedisType)) {
			return "a bean of the application uses Spring Data Redis";
		}
		if (sharesApplicationRedis(environment, binder)) {
			return "dlock has no separate address and shares the application's Redis. To skip it, set dlock.host";
		}
		return null;
	}

	private static boolean isRedisType(Class<?> type) {
		return type.getName().startsWith("org.springframework.data.redis.") || type.getName().startsWith(PACKAGE);
	}

	private static boolean sharesApplicationRedis(Environment environment, Binder binder) {
		if (!EnabledProperty.isEnabled(environment)) {
			return false;
		}
		return binder.bind("dlock.store", Store.class).orElse(Store.REDIS) == Store.REDIS
				&& !DlockProperties.hasAddress(binder);
	}

	private static boolean isSet(Binder binder, String prefix) {
		return binder.bind(prefix, Bindable.mapOf(String.class, Object.class)).isBound();
	}

}
