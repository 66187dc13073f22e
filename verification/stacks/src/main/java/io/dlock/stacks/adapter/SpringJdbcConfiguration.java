package io.dlock.stacks.adapter;

import javax.sql.DataSource;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;

/**
 * Configures Spring JDBC without a pool and without Spring Boot's JDBC module.
 */
public class SpringJdbcConfiguration {

	@Bean
	DataSource dataSource(@Value("${shop.url}") String url) {
		return new DriverManagerDataSource(url);
	}

	@Bean
	JdbcTransactionManager transactionManager(DataSource dataSource) {
		return new JdbcTransactionManager(dataSource);
	}

}
