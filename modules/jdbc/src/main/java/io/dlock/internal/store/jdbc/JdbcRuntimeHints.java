package io.dlock.internal.store.jdbc;

import java.util.stream.Stream;

import org.jspecify.annotations.Nullable;

import org.springframework.aot.hint.MemberCategory;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.RuntimeHintsRegistrar;
import org.springframework.aot.hint.TypeReference;

/** Registers the data sources whose settings {@link UnpooledDataSource} reads. */
class JdbcRuntimeHints implements RuntimeHintsRegistrar {

	@Override
	public void registerHints(RuntimeHints hints, @Nullable ClassLoader classLoader) {
		String dbcp = "org.apache.commons.dbcp2.BasicDataSource";
		hints.reflection().registerType(TypeReference.of(dbcp), (type) -> type.withField("connectionProperties"));
		Stream
			.of(dbcp, "com.zaxxer.hikari.HikariDataSource", "org.apache.tomcat.jdbc.pool.DataSource",
					"org.apache.tomcat.jdbc.pool.PoolProperties",
					"org.springframework.jdbc.datasource.DriverManagerDataSource",
					"org.springframework.jdbc.datasource.SimpleDriverDataSource")
			.forEach((name) -> hints.reflection()
				.registerType(TypeReference.of(name), MemberCategory.INVOKE_PUBLIC_METHODS));
	}

}
