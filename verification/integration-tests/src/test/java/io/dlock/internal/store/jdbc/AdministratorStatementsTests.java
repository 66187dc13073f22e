package io.dlock.internal.store.jdbc;

import java.io.IOException;
import java.nio.file.Files;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.Statement;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;

import io.dlock.Lease;
import io.dlock.LockRegistry;
import io.dlock.annotation.SingletonJob;
import io.dlock.autoconfigure.DlockAutoConfiguration;
import io.dlock.testing.DatabaseServer;
import io.dlock.testing.ProjectFiles;
import io.dlock.testing.SchemaScripts;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.task.TaskSchedulingAutoConfiguration;
import org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

/**
 * Runs the SQL from {@code docs/operations/database.md} against an application that has
 * only the documented privileges.
 */
@Tag("slow")
class AdministratorStatementsTests {

	/** Matches an SQL block and the marker that lists the databases it applies to. */
	private static final Pattern BLOCK = Pattern.compile("<!-- sql: (.+) -->\n```sql\n([^`]+)```");

	private static final Map<String, String> USERS = Map.of("postgres", "CREATE ROLE shop LOGIN", "mysql",
			"CREATE USER shop", "mariadb", "CREATE USER shop");

	@ParameterizedTest
	@ValueSource(strings = { "postgres", "mysql", "mariadb" })
	void documentedStatementsWork(String database) throws Exception {
		List<String> statements = statements(database);
		List<String> migration = statements.stream().takeWhile((sql) -> !sql.startsWith("SELECT")).toList();
		try (DatabaseServer server = DatabaseServer.start(database);
				Connection administrator = DriverManager.getConnection(server.url(), "dlock", "");
				Statement statement = administrator.createStatement()) {
			assumeTrue(!server.url().contains("h2"), DatabaseServer.NO_POSTGRES);
			server.execute(USERS.get(database));
			SchemaScripts.run(new DriverManagerDataSource(server.url(), "dlock", ""));
			server.execute(migration.toArray(String[]::new));
			if (!database.equals("postgres")) {
				statement.execute("SET sql_safe_updates = 1");
			}
			application(server).run((context) -> {
				Awaitility.await()
					.until(() -> server
						.queryForInt("SELECT COUNT(*) FROM dlock_locks WHERE job_state LIKE '%no paper%'") == 1);
				Lease lease = context.getBean(LockRegistry.class).obtain("invoices").acquire();
				String id = "";
				for (String sql : statements.subList(migration.size(), statements.size())) {
					if (statement.execute(sql.replace("…", id))) {
						ResultSet rows = statement.getResultSet();
						assertThat(rows.next()).as(sql).isTrue();
						id = id.isEmpty() ? rows.getString("id") : id;
					}
					else {
						assertThat(statement.getUpdateCount()).as(sql).isPositive();
						Awaitility.await().until(() -> !lease.isValid());
					}
				}
			});
		}
	}

	private static ApplicationContextRunner application(DatabaseServer server) {
		return new ApplicationContextRunner()
			.withConfiguration(AutoConfigurations.of(DataSourceAutoConfiguration.class,
					TaskSchedulingAutoConfiguration.class, DlockAutoConfiguration.class))
			.withBean(Invoices.class)
			.withPropertyValues("dlock.store=jdbc", "spring.datasource.username=shop",
					"spring.datasource.url=" + server.url().replaceFirst("\\?.*", ""));
	}

	private static List<String> statements(String database) throws IOException {
		String markdown = Files.readString(ProjectFiles.resolve("docs/operations/database.md"));
		return BLOCK.matcher(markdown)
			.results()
			.filter((block) -> block.group(1).contains(database))
			.flatMap((block) -> Stream.of(block.group(2).replaceAll("--.*\n", "").split(";\\s*")))
			.toList();
	}

	@EnableScheduling
	static class Invoices {

		@SingletonJob("invoices")
		@Scheduled(fixedRate = 3_600_000)
		void send() {
			throw new IllegalStateException("no paper");
		}

	}

}
