package io.dlock.internal.store.jdbc;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;

import javax.sql.DataSource;

import com.zaxxer.hikari.HikariDataSource;
import io.dlock.LockRegistry;
import io.dlock.autoconfigure.DlockAutoConfiguration;
import io.dlock.internal.fence.FenceTableVerifier;
import io.dlock.internal.sql.SchemaInitializationMode;
import io.dlock.internal.store.StoreClient;
import io.dlock.testing.DatabaseServer;
import io.dlock.testing.RedisServer;
import io.dlock.testing.SchemaScripts;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

/**
 * Tests the JDBC store and the fence with settings of servers and pools other than the
 * defaults.
 */
@Tag("slow")
class DatabaseSettingsTests {

	@AutoClose
	private static RedisServer redis;

	@BeforeAll
	static void startRedis() {
		redis = RedisServer.start();
	}

	/** The fence then borrows connections from the application's pool. */
	private static String[] locksInRedis() {
		return new String[] { "dlock.store=redis", "dlock.host=" + redis.host(), "dlock.port=" + redis.port(),
				"dlock.fence.table=dlock_fence" };
	}

	private static ApplicationContextRunner application(String url, String username) {
		return new ApplicationContextRunner()
			.withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class, DataSourceAutoConfiguration.class))
			.withUserConfiguration(Transactions.class)
			.withPropertyValues("spring.datasource.url=" + url, "spring.datasource.username=" + username,
					"spring.datasource.hikari.maximum-pool-size=1");
	}

	private static void executeUnderLock(ApplicationContext context, String sql) {
		context.getBean(LockRegistry.class).obtain("stock").run(() -> execute(context, sql));
	}

	private static void execute(ApplicationContext context, String sql) {
		new TransactionTemplate(context.getBean(PlatformTransactionManager.class))
			.executeWithoutResult((status) -> new JdbcTemplate(context.getBean(DataSource.class)).execute(sql));
	}

	/** H2 applies the query timeout of a statement to its whole connection. */
	@Test
	void fenceKeepsQueryTimeoutOfPoolInH2() {
		application("jdbc:h2:mem:timeout", "sa").withPropertyValues(locksInRedis())
			.withPropertyValues("spring.datasource.hikari.connection-init-sql=SET QUERY_TIMEOUT 60000")
			.run((context) -> {
				executeUnderLock(context, "SELECT 1");
				assertThat(new JdbcTemplate(context.getBean(DataSource.class)).queryForObject(
						"SELECT setting_value FROM information_schema.settings WHERE setting_name = 'QUERY_TIMEOUT'",
						String.class))
					.isEqualTo("60000");
			});
	}

	/** Like Tomcat's pool, this data source does not reset a returned connection. */
	@Test
	void verifierRestoresAutoCommit() throws SQLException {
		SingleConnectionDataSource pool = new SingleConnectionDataSource("jdbc:h2:mem:", true);
		pool.setAutoCommit(false);
		try {
			assertThatThrownBy(new FenceTableVerifier(pool, "dlock_fence", SchemaInitializationMode.NEVER)::verify)
				.hasMessageContaining("cannot be read");
			assertThat(pool.getConnection().getAutoCommit()).isFalse();
			new FenceTableVerifier(pool, "dlock_fence", SchemaInitializationMode.ALWAYS).verify();
			assertThat(pool.getConnection().getAutoCommit()).isFalse();
		}
		finally {
			pool.destroy();
		}
	}

	@Configuration(proxyBeanMethods = false)
	static class Transactions {

		@Bean
		JdbcTransactionManager transactionManager(DataSource dataSource) {
			return new JdbcTransactionManager(dataSource);
		}

	}

	@TestInstance(Lifecycle.PER_CLASS)
	abstract static class InDatabase {

		private final String kind;

		DatabaseServer server;

		InDatabase(String kind) {
			this.kind = kind;
		}

		@BeforeAll
		void startServer() {
			this.server = DatabaseServer.start(this.kind);
		}

		@AfterAll
		void stopServer() {
			this.server.close();
		}

	}

	@Nested
	@EnabledIf(value = "io.dlock.testing.DatabaseServer#hasPostgres", disabledReason = DatabaseServer.NO_POSTGRES)
	class InPostgres extends InDatabase {

		InPostgres() {
			super("postgres");
		}

		@BeforeEach
		void createNamesakes() {
			this.server.execute("CREATE SCHEMA billing", "CREATE TABLE billing.entry (amount INT)",
					"CREATE TABLE public.entry (amount INT)");
		}

		@AfterEach
		void dropTables() {
			this.server.execute("DROP SCHEMA billing CASCADE", "DROP TABLE IF EXISTS entry, dlock_locks, dlock_fence");
		}

		/** HikariCP does not commit the statement that selects the schema. */
		private ApplicationContextRunner applicationWithoutAutoCommit() {
			return application(this.server.url(), "dlock").withPropertyValues(locksInRedis())
				.withPropertyValues("spring.datasource.hikari.auto-commit=false",
						"spring.datasource.hikari.schema=billing");
		}

		private static void replaceConnections(ApplicationContext context) {
			context.getBean(HikariDataSource.class).getHikariPoolMXBean().softEvictConnections();
		}

		@Test
		void newConnectionKeepsSchemaOfPool() {
			applicationWithoutAutoCommit().run((context) -> {
				replaceConnections(context);
				executeUnderLock(context, "INSERT INTO entry VALUES (1)");
				execute(context, "INSERT INTO entry VALUES (1)");
			});
			assertThat(this.server.queryForInt("SELECT COUNT(*) FROM billing.entry")).isEqualTo(2);
		}

		@Test
		void newConnectionKeepsSchemaOfPoolWhenFenceTableCannotBeRead() {
			applicationWithoutAutoCommit().run((context) -> {
				replaceConnections(context);
				this.server.execute("DROP TABLE billing.dlock_fence");
				assertThatThrownBy(() -> executeUnderLock(context, "INSERT INTO entry VALUES (1)"))
					.hasMessageContaining("The table must exist");
				execute(context, "INSERT INTO entry VALUES (1)");
			});
			assertThat(this.server.queryForInt("SELECT COUNT(*) FROM billing.entry")).isOne();
		}

		@ParameterizedTest
		@ValueSource(strings = { "SELECT ON pg_stat_activity", "EXECUTE ON FUNCTION pg_postmaster_start_time" })
		void storeConnectsWhenDiagnosticQueryIsDenied(String privilege) {
			SchemaScripts.run(new DriverManagerDataSource(this.server.url(), "dlock", ""));
			this.server.execute("CREATE USER shop", "REVOKE " + privilege + " FROM PUBLIC",
					"GRANT SELECT, INSERT, UPDATE, DELETE ON dlock_locks, dlock_fence TO shop");
			try {
				application(this.server.url(), "shop").withPropertyValues("dlock.store=jdbc")
					.run((context) -> await().ignoreExceptions()
						.untilAsserted(() -> executeUnderLock(context, "SELECT 1")));
				assertThat(this.server.queryForInt("SELECT COUNT(*) FROM dlock_fence")).isOne();
			}
			finally {
				this.server.execute("GRANT " + privilege + " TO PUBLIC", "DROP OWNED BY shop", "DROP USER shop");
			}
		}

	}

	abstract static class InMySqlFamily extends InDatabase {

		private static final String UNUSUAL_MODES = "ANSI,HIGH_NOT_PRECEDENCE,NO_BACKSLASH_ESCAPES,"
				+ "NO_UNSIGNED_SUBTRACTION,ONLY_FULL_GROUP_BY,PAD_CHAR_TO_FULL_LENGTH,TRADITIONAL";

		private final String unusualMode;

		InMySqlFamily(String kind, String ownModes) {
			super(kind);
			this.unusualMode = UNUSUAL_MODES + "," + ownModes;
		}

		@AfterEach
		void dropTables() {
			this.server.execute("DROP TABLE IF EXISTS dlock_locks, dlock_fence");
		}

		/** A driver determines its quotes and escapes from the mode at the login. */
		@ParameterizedTest
		@CsvSource({ "mysql, true, true", "mysql, true, false", "mysql, false, true", "mariadb, true, true",
				"mariadb, true, false", "mariadb, false, true" })
		void storeAndFenceWorkInAnySqlMode(String driver, boolean unusualAtLogin, boolean unusualAfterLogin) {
			this.server.execute("SET GLOBAL sql_mode = '" + (unusualAtLogin ? this.unusualMode : "") + "'");
			String url = this.server.url().replaceFirst("mysql|mariadb", driver);
			ApplicationContextRunner application = application(url, "dlock")
				.withPropertyValues("spring.datasource.hikari.connection-init-sql=SET sql_mode = '"
						+ (unusualAfterLogin ? this.unusualMode : "STRICT_TRANS_TABLES") + "'");
			application.withPropertyValues(locksInRedis()).run(this::assertCommitIsFenced);
			application.withPropertyValues("dlock.store=jdbc").run((context) -> {
				await().ignoreExceptions().until(() -> context.getBean(LockRegistry.class).holder("stock").isEmpty());
				assertCommitIsFenced(context);
				assertTextIsPreserved(new UnpooledDataSource(context.getBean(DataSource.class)));
			});
		}

		/** Only a strict mode requires a value for the additional column. */
		@Test
		void storeKeepsLenientModeOfPool() {
			SchemaScripts.run(new DriverManagerDataSource(this.server.url(), "dlock", ""));
			this.server.execute("ALTER TABLE dlock_locks ADD note INT NOT NULL");
			application(this.server.url(), "dlock")
				.withPropertyValues("dlock.store=jdbc",
						"spring.datasource.hikari.connection-init-sql=SET sql_mode = ''")
				.run(this::assertCommitIsFenced);
		}

		private void assertCommitIsFenced(ApplicationContext context) throws SQLException {
			try (Connection connection = this.server.connect(); Statement statement = connection.createStatement()) {
				executeUnderLock(context, "SELECT 1");
				assertThat(statement.executeUpdate("DELETE FROM dlock_fence WHERE token > 0")).isOne();
			}
		}

		private static void assertTextIsPreserved(DataSource dataSource) {
			JdbcLockStore store = new JdbcLockStore(new JdbcStoreSettings(dataSource, "dlock_locks", "dlock_fence",
					Duration.ofSeconds(5), SchemaInitializationMode.NEVER, Duration.ofMinutes(10)));
			String text = "it's \"C:\\new\"\nand more";
			try (StoreClient client = StoreClient.start("app:one", store)) {
				for (String key : List.of("plain", "C:\\new")) {
					client.tryAcquireWithMetadata(key, 1, 0, text);
				}
				assertThat(client.listLocks(10).locks())
					.allSatisfy((lock) -> assertThat(lock.metadata().get("state")).endsWith(" " + text))
					.extracting((lock) -> lock.holder().key())
					.containsExactlyInAnyOrder("plain", "C:\\new");
			}
		}

	}

	@Nested
	@EnabledIf(value = "io.dlock.testing.DatabaseServer#hasMariaDb", disabledReason = "MariaDB is not installed")
	@Tag("weekly")
	class InMariaDb extends InMySqlFamily {

		InMariaDb() {
			super("mariadb", "EMPTY_STRING_IS_NULL,ORACLE,SIMULTANEOUS_ASSIGNMENT,TIME_ROUND_FRACTIONAL");
		}

	}

	@Nested
	@EnabledIf(value = "io.dlock.testing.DatabaseServer#hasMySql", disabledReason = "MySQL is not installed")
	class InMySql extends InMySqlFamily {

		InMySql() {
			super("mysql", "TIME_TRUNCATE_FRACTIONAL");
		}

		/** Otherwise, CI would silently test only the default settings. */
		@Test
		void serverHasTimeZoneOfCiStage() {
			boolean shifted = System.getProperty("dlock.test.mysql-options", "").contains("time-zone=+08:00");
			assertThat(this.server.queryForInt("SELECT @@time_zone = '+08:00'")).isEqualTo(shifted ? 1 : 0);
		}

	}

}
