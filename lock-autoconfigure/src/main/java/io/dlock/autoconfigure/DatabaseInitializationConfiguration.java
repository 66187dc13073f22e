package io.dlock.autoconfigure;

import org.springframework.beans.factory.BeanCreationException;
import org.springframework.beans.factory.BeanCurrentlyInCreationException;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.sql.init.dependency.DependsOnDatabaseInitialization;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/**
 * Delays the JDBC store until the application's database has been initialized, so that
 * Flyway and Liquibase do not find dlock's tables in an otherwise empty schema.
 * <p>
 * The registry itself does not depend on the initializers, because a migration or a
 * callback may inject it. Spring Boot records them as dependencies of this class instead.
 */
@Configuration(proxyBeanMethods = false)
@DependsOnDatabaseInitialization
class DatabaseInitializationConfiguration {

	@Bean
	static StorePrerequisite dlockDatabaseInitialization(ConfigurableListableBeanFactory beanFactory) {
		return () -> {
			String[] initializers = beanFactory.getBeanDefinition(DatabaseInitializationConfiguration.class.getName())
				.getDependsOn();
			if (initializers != null) {
				for (String initializer : initializers) {
					initialize(beanFactory, initializer);
				}
			}
		};
	}

	private static void initialize(ConfigurableListableBeanFactory beanFactory, String initializer) {
		try {
			beanFactory.getBean(initializer);
		}
		catch (BeanCreationException ex) {
			if (!ex.contains(BeanCurrentlyInCreationException.class)) {
				throw ex;
			}
			// With this cause, Spring Boot would report a dependency cycle instead.
			throw new IllegalStateException(("A lock was requested while database initializer '%s' was being created or"
					+ " running, but dlock's tables are only available afterwards. Acquire the lock in a bean that the"
					+ " initializer does not use. A migration needs no lock, because Flyway and Liquibase have their own")
				.formatted(initializer));
		}
	}

}
