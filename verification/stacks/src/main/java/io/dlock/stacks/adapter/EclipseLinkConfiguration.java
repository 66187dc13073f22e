package io.dlock.stacks.adapter;

import java.util.Map;

import javax.sql.DataSource;

import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.SharedCacheMode;

import org.springframework.context.annotation.Bean;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.EclipseLinkJpaVendorAdapter;

/**
 * Configures EclipseLink, for which Spring Boot has no auto-configuration.
 */
public class EclipseLinkConfiguration {

	@Bean
	LocalContainerEntityManagerFactoryBean entityManagerFactory(DataSource dataSource, PersistenceManagedTypes types) {
		LocalContainerEntityManagerFactoryBean factory = new LocalContainerEntityManagerFactoryBean();
		factory.setDataSource(dataSource);
		factory.setManagedTypes(types);
		factory.setJpaVendorAdapter(new EclipseLinkJpaVendorAdapter());
		// By default, each instance would cache entities and miss the others' changes.
		factory.setSharedCacheMode(SharedCacheMode.NONE);
		factory.setJpaPropertyMap(Map.of("eclipselink.weaving", "false"));
		return factory;
	}

	@Bean
	JpaTransactionManager transactionManager(EntityManagerFactory factory) {
		return new JpaTransactionManager(factory);
	}

}
