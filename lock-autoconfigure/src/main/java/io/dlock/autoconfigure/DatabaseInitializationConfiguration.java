package io.dlock.autoconfigure;

import io.dlock.internal.lifecycle.DatabasePrerequisite;
import io.dlock.internal.lifecycle.StorePrerequisite;

import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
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
@ConditionalOnClass(name = JdbcStoreConfiguration.STORE_CLASS)
@DependsOnDatabaseInitialization
class DatabaseInitializationConfiguration {

	@Bean
	static StorePrerequisite dlockDatabaseInitialization(ConfigurableListableBeanFactory beanFactory) {
		return new DatabasePrerequisite(beanFactory, DatabaseInitializationConfiguration.class.getName());
	}

}
