package io.dlock.autoconfigure;

import java.util.List;

import javax.sql.DataSource;

import io.dlock.LockRegistry;
import org.flywaydb.core.api.migration.BaseJavaMigration;
import org.flywaydb.core.api.migration.Context;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.flyway.autoconfigure.FlywayAutoConfiguration;
import org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration;
import org.springframework.boot.liquibase.autoconfigure.LiquibaseAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.ApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that the JDBC store creates its tables after Flyway and Liquibase, even if a bean
 * requests a lock before they have run.
 */
@Tag("slow")
@Tag("oldest")
class MigrationToolTests {

	private final ApplicationContextRunner runner = new ApplicationContextRunner()
		.withConfiguration(AutoConfigurations.of(DataSourceAutoConfiguration.class, DlockAutoConfiguration.class))
		.withPropertyValues("dlock.store=jdbc", "dlock.command-timeout=10s")
		.withBean(EarlyLock.class);

	/** Flyway rejects a schema that has tables but no history. */
	@Test
	void tablesAreCreatedAfterFlyway() {
		this.runner.withConfiguration(AutoConfigurations.of(FlywayAutoConfiguration.class))
			.withBean(V1__Empty.class)
			.run((context) -> assertThat(tables(context)).contains("flyway_schema_history", "DLOCK_LOCKS"));
	}

	@Test
	void lockInMigrationFailsStartup() {
		this.runner.withConfiguration(AutoConfigurations.of(FlywayAutoConfiguration.class))
			.withBean(V1__Lock.class)
			.run((context) -> assertThat(context).getFailure()
				.rootCause()
				.hasMessageContainingAll("'flywayInitializer'", "A migration needs no lock"));
	}

	/** The change log has a precondition that dlock's tables do not exist. */
	@Test
	void tablesAreCreatedAfterLiquibase() {
		this.runner.withConfiguration(AutoConfigurations.of(LiquibaseAutoConfiguration.class))
			.withPropertyValues("spring.liquibase.change-log=classpath:io/dlock/autoconfigure/changelog.sql",
					"spring.liquibase.analytics-enabled=false")
			.run((context) -> assertThat(tables(context)).contains("ORDERS", "DLOCK_LOCKS"));
	}

	private static List<@Nullable String> tables(ApplicationContext context) {
		return new JdbcTemplate(context.getBean(DataSource.class)).queryForList(
				"SELECT table_name FROM information_schema.tables WHERE table_schema = 'PUBLIC'", String.class);
	}

	static class EarlyLock {

		EarlyLock(LockRegistry locks) {
			locks.obtain("early").run(() -> {
			});
		}

	}

	static class V1__Empty extends BaseJavaMigration {

		@Override
		public void migrate(Context context) {
		}

	}

	/** Acquires a lock while Flyway is running, so it cannot wait for Flyway. */
	static class V1__Lock extends BaseJavaMigration {

		private final LockRegistry locks;

		V1__Lock(LockRegistry locks) {
			this.locks = locks;
		}

		@Override
		public void migrate(Context context) {
			this.locks.obtain("migration").run(() -> {
			});
		}

	}

}
