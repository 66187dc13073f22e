package io.dlock.autoconfigure;

import java.util.List;
import java.util.Objects;

import io.dlock.LockRegistry;
import io.dlock.autoconfigure.DlockProperties.Store;
import io.dlock.autoconfigure.MemoryStoreConfiguration.TestRegistry;
import io.dlock.internal.core.DefaultInstanceId;
import io.dlock.internal.core.DefaultLockRegistry;
import io.dlock.internal.core.RegistrySettings;
import io.dlock.internal.core.TransactionBinding;
import io.dlock.internal.diagnostics.DurationUnitValidator;
import io.dlock.internal.diagnostics.HostName;
import io.dlock.internal.diagnostics.PropertyNameValidator;
import io.dlock.internal.diagnostics.StartupHints;
import io.dlock.internal.lifecycle.ContextEventDispatcher;
import io.dlock.internal.lifecycle.CurrentRequest;
import io.dlock.internal.lifecycle.InternalBeansPostProcessor;
import io.dlock.internal.lifecycle.LeaderLifecycle;
import io.dlock.internal.lifecycle.LockEngine;
import io.dlock.internal.lifecycle.RegistryDependencyPostProcessor;
import io.dlock.internal.lifecycle.RegistryLifecycle;
import io.dlock.internal.store.LockStore;

import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.support.DefaultSingletonBeanRegistry;
import org.springframework.boot.actuate.endpoint.SanitizingFunction;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.AutoConfigureOrder;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.SearchStrategy;
import org.springframework.boot.autoconfigure.context.LifecycleProperties;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Conditional;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Fallback;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.ImportSelector;
import org.springframework.context.annotation.Lazy;
import org.springframework.context.annotation.Role;
import org.springframework.core.Ordered;
import org.springframework.core.env.Environment;
import org.springframework.core.type.AnnotationMetadata;
import org.springframework.util.ClassUtils;
import org.springframework.util.StringUtils;

/**
 * Auto-configuration for distributed locks, leader election and {@code @SingletonJob}. A
 * context and its children share one registry.
 *
 * @since 0.1.0
 */
@AutoConfiguration
// Last, because LockAnnotationConfiguration must see the final scheduler.
@AutoConfigureOrder(Ordered.LOWEST_PRECEDENCE)
@EnableConfigurationProperties(DlockProperties.class)
@Import({ DlockAutoConfiguration.StoreSelector.class, LockAnnotationConfiguration.class, TransactionConfiguration.class,
		FenceConfiguration.class })
@Conditional(OnDlockEnabledCondition.class)
public final class DlockAutoConfiguration {

	@Bean
	@Role(BeanDefinition.ROLE_INFRASTRUCTURE)
	static PropertyNameValidator dlockPropertyNameValidator() {
		return new PropertyNameValidator(DlockProperties.class);
	}

	@Bean
	@Role(BeanDefinition.ROLE_INFRASTRUCTURE)
	static DurationUnitValidator dlockDurationUnitValidator() {
		return new DurationUnitValidator();
	}

	@Bean
	@Role(BeanDefinition.ROLE_INFRASTRUCTURE)
	static InternalBeansPostProcessor dlockInternalBeansPostProcessor() {
		return new InternalBeansPostProcessor();
	}

	@Bean
	ContextEventDispatcher dlockEventDispatcher(ApplicationEventPublisher publisher) {
		return new ContextEventDispatcher(publisher);
	}

	@Bean
	@Role(BeanDefinition.ROLE_INFRASTRUCTURE)
	@ConditionalOnMissingBean(LockEngine.class)
	static RegistryDependencyPostProcessor dlockRegistryDependencyPostProcessor() {
		return new RegistryDependencyPostProcessor();
	}

	@Bean(LockEngine.BEAN_NAME)
	@ConditionalOnMissingBean(LockEngine.class)
	LockEngine dlockEngine(ObjectProvider<TestRegistry> testRegistry, ObjectProvider<LockStore> stores,
			RegistrySettings settings, DlockProperties properties, ContextEventDispatcher events,
			ObjectProvider<RegistryLifecycle> lifecycle, ConfigurableApplicationContext context) {
		TestRegistry test = testRegistry.getIfAvailable();
		DefaultLockRegistry registry = (test != null) ? test.registry()
				: new DefaultLockRegistry(store(stores, properties, context), settings, List.of(events::dispatch));
		// The lifecycle depends on the registry, so it may not exist when the first lock
		// is requested.
		registry.setOnDemandStarter(() -> RegistryLifecycle.openOnDemand(lifecycle, context));
		return new LockEngine(registry);
	}

	/**
	 * A fallback, so that an application's own registry can both inject and supersede it.
	 */
	@Bean(RegistryLifecycle.REGISTRY)
	@Fallback
	@Lazy(false) // The first lookup may come from a destruction callback.
	@ConditionalOnBean(value = LockEngine.class, search = SearchStrategy.CURRENT)
	LockRegistry dlockRegistry(LockEngine engine) {
		return engine.registry();
	}

	private static LockStore store(ObjectProvider<LockStore> stores, DlockProperties properties,
			ApplicationContext context) {
		return stores.getIfAvailable(() -> {
			// Present if the JDBC store is selected and its module is on the classpath.
			if (context.containsLocalBean(DatabaseInitializationConfiguration.class.getName())) {
				throw DlockPropertiesValidator.invalid("store", properties.store(),
						"The JDBC store needs HikariCP and Spring Boot's JDBC support."
								+ " To use another pool, keep com.zaxxer:HikariCP on the classpath and set spring.datasource.type.");
			}
			String starter = (properties.store() == null)
					? "dlock-spring-boot-starter for Redis or dlock-spring-boot-starter-jdbc for a database"
					: (properties.store() == Store.JDBC) ? "dlock-spring-boot-starter-jdbc"
							: "dlock-spring-boot-starter";
			throw DlockPropertiesValidator.invalid("store", properties.store(),
					"The libraries for the store are missing. Add " + starter + ".");
		});
	}

	@Bean
	RegistrySettings dlockRegistrySettings(DlockProperties properties, Environment environment) {
		return new RegistrySettings(
				Objects.requireNonNullElseGet(properties.instanceId(), () -> defaultInstanceId(environment)),
				properties.ttl(), properties.commandTimeout(), properties.waitTimeout());
	}

	private static String defaultInstanceId(Environment environment) {
		String application = environment.getProperty("spring.application.name");
		return DefaultInstanceId.prefix(StringUtils.hasText(application) ? application.strip() : "application",
				HostName.get(), ProcessHandle.current().pid());
	}

	@Bean
	@ConditionalOnBean(value = LockEngine.class, search = SearchStrategy.CURRENT)
	RegistryLifecycle dlockRegistryLifecycle(LockEngine engine, DlockProperties properties,
			ObjectProvider<TransactionBinding> transactions, ContextEventDispatcher events,
			ConfigurableApplicationContext context, ObjectProvider<LifecycleProperties> lifecycleProperties) {
		DefaultLockRegistry registry = engine.registry();
		transactions.ifAvailable(registry::setTransactionBinding);
		if (ClassUtils.isPresent("org.springframework.web.context.request.RequestContextHolder", null)) {
			registry.setUnitOfWorkResolver(new CurrentRequest());
		}
		RegistryLifecycle lifecycle = new RegistryLifecycle(registry, context, events,
				() -> lifecycleProperties.getIfAvailable(LifecycleProperties::new).getTimeoutPerShutdownPhase(),
				properties.commandTimeout());
		registry.setOnDemandStarter(lifecycle::openOnDemand);
		// The application's beans depend on the engine, not on its lifecycle.
		((DefaultSingletonBeanRegistry) context.getBeanFactory()).registerDisposableBean(LockEngine.BEAN_NAME,
				lifecycle::destroy);
		return lifecycle;
	}

	@Bean
	@ConditionalOnBean(value = LockEngine.class, search = SearchStrategy.CURRENT)
	LeaderLifecycle dlockLeaderLifecycle(LockEngine engine) {
		return new LeaderLifecycle(engine.registry());
	}

	@Bean
	@ConditionalOnBean(value = LockEngine.class, search = SearchStrategy.CURRENT)
	StartupHints dlockStartupHints(ConfigurableApplicationContext context, DlockProperties properties) {
		return new StartupHints(context, properties.leaderElection().keys(), properties.workers().enabled());
	}

	/**
	 * Selects the store from {@code dlock.store} or, by default, from the store module
	 * that is on the classpath. The presence of a Redis client is not a reliable signal,
	 * because many applications use Redis only as a cache.
	 */
	record StoreSelector(Environment environment, ClassLoader classLoader) implements ImportSelector {

		@Override
		public String[] selectImports(AnnotationMetadata importing) {
			Store store = Binder.get(this.environment).bind("dlock.store", Store.class).orElse(null);
			if (store == Store.MEMORY) {
				return new String[] { MemoryStoreConfiguration.class.getName() };
			}
			boolean hasJdbc = ClassUtils.isPresent(JdbcStoreConfiguration.STORE_CLASS, this.classLoader);
			if (store == null && hasJdbc
					&& ClassUtils.isPresent(RedisStoreConfiguration.STORE_CLASS, this.classLoader)) {
				throw DlockPropertiesValidator.invalid("store", "",
						"Both the Redis and the JDBC starter are on the classpath."
								+ " Set this property to redis or jdbc, or remove one of the starters.");
			}
			if (store == Store.JDBC || (store == null && hasJdbc)) {
				return new String[] { JdbcStoreConfiguration.class.getName(),
						DatabaseInitializationConfiguration.class.getName() };
			}
			return new String[] { RedisStoreConfiguration.class.getName() };
		}

	}

	/** Hides the credentials even if the env and configprops endpoints show values. */
	@Configuration(proxyBeanMethods = false)
	@ConditionalOnClass(SanitizingFunction.class)
	static class SanitizingConfiguration {

		@Bean
		SanitizingFunction dlockSanitizingFunction() {
			return (data) -> data.getKey().matches("(?i)dlock[._](url|(sentinel[._])?password)")
					? data.withSanitizedValue() : data;
		}

	}

}
