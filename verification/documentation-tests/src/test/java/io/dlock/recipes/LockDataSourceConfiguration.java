package io.dlock.recipes;

import com.zaxxer.hikari.HikariDataSource;

import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/**
 * Defines a data source that only dlock uses.
 */
@Configuration(proxyBeanMethods = false)
public class LockDataSourceConfiguration {

	@Bean(defaultCandidate = false)
	@ConfigurationProperties("locks.datasource")
	HikariDataSource lockDataSource() {
		return new HikariDataSource();
	}

}
