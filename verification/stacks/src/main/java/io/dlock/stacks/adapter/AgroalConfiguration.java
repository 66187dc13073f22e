package io.dlock.stacks.adapter;

import java.sql.SQLException;

import io.agroal.api.AgroalDataSource;
import io.agroal.api.configuration.supplier.AgroalDataSourceConfigurationSupplier;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Bean;

/**
 * Configures the Agroal pool.
 */
public class AgroalConfiguration {

	@Bean
	AgroalDataSource dataSource(@Value("${shop.url}") String url) throws SQLException {
		return AgroalDataSource.from(new AgroalDataSourceConfigurationSupplier().connectionPoolConfiguration(
				(pool) -> pool.maxSize(10).connectionFactoryConfiguration((factory) -> factory.jdbcUrl(url))));
	}

}
