package io.dlock.internal.store.jdbc;

import javax.sql.DataSource;

import io.dlock.LockRegistry;
import io.dlock.autoconfigure.DlockAutoConfiguration;
import org.junit.jupiter.api.Test;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration;
import org.springframework.boot.jdbc.autoconfigure.JdbcConnectionDetails;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.jdbc.core.JdbcTemplate;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests the JDBC store with {@link JdbcConnectionDetails}.
 */
class ConnectionDetailsTests {

	/**
	 * Docker Compose and Testcontainers provide details that Boot applies to the pool.
	 */
	@Test
	void connectionDetailsAreApplied() {
		JdbcConnectionDetails details = new JdbcConnectionDetails() {

			@Override
			public String getUsername() {
				return "shop";
			}

			@Override
			public String getPassword() {
				return "secret";
			}

			@Override
			public String getJdbcUrl() {
				return "jdbc:h2:mem:details";
			}

		};
		new ApplicationContextRunner()
			.withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class, DataSourceAutoConfiguration.class))
			.withBean(JdbcConnectionDetails.class, () -> details)
			.withPropertyValues("dlock.store=jdbc", "spring.datasource.url=jdbc:h2:mem:another",
					"spring.datasource.hikari.connection-init-sql=CREATE SCHEMA IF NOT EXISTS locks; SET SCHEMA locks")
			.run((context) -> {
				assertThat(context.getBean(LockRegistry.class).obtain("stock").tryLock()).isTrue();
				assertThat(new JdbcTemplate(context.getBean(DataSource.class))
					.queryForList("SELECT name FROM locks.dlock_locks", String.class)).containsExactly("stock");
			});
	}

}
