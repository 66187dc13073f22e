package io.dlock.stacks.adapter;

import javax.sql.DataSource;

import com.mchange.v2.c3p0.ComboPooledDataSource;
import io.opentelemetry.api.OpenTelemetry;
import io.opentelemetry.instrumentation.jdbc.datasource.JdbcTelemetry;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Primary;

/**
 * Configures the c3p0 pool behind OpenTelemetry's wrapper.
 */
public class C3p0Configuration {

	@Bean
	ComboPooledDataSource pool(@Value("${shop.url}") String url) {
		ComboPooledDataSource pool = new ComboPooledDataSource();
		pool.setJdbcUrl(url);
		return pool;
	}

	@Bean(destroyMethod = "")
	@Primary
	DataSource dataSource(ComboPooledDataSource pool) {
		return JdbcTelemetry.create(OpenTelemetry.noop()).wrap(pool);
	}

}
