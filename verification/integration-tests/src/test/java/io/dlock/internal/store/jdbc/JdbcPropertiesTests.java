package io.dlock.internal.store.jdbc;

import java.nio.file.Path;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;

import javax.sql.DataSource;

import io.dlock.LockRegistry;
import io.dlock.LockStoreUnavailableException;
import io.dlock.StaleLockException;
import io.dlock.autoconfigure.DlockAutoConfiguration;
import io.dlock.internal.store.LockStore;
import io.dlock.internal.store.memory.InMemoryLockStore;
import io.dlock.testing.SchemaScripts;
import io.dlock.testing.ThreadPerTask;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.ApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;
import static org.mockito.AdditionalAnswers.delegatesTo;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.ArgumentMatchers.eq;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.verify;

/**
 * Tests for the effect of {@code dlock.jdbc.*} and {@code dlock.fence.table} on the
 * database.
 */
@Tag("slow")
class JdbcPropertiesTests {

	private final List<Database> databases = new CopyOnWriteArrayList<>();

	private final Database database = new Database("mem:" + UUID.randomUUID());

	@TempDir
	private Path folder;

	@AfterEach
	void closeDatabases() throws SQLException {
		for (Database each : this.databases) {
			each.keepAlive.close();
		}
	}

	@Test
	void dataSourceSelectsDatabaseOfLocks() {
		Database other = new Database("mem:" + UUID.randomUUID());
		application(this.database, "jdbc", "dlock.jdbc.data-source=locks")
			.withBean("locks", DataSource.class, () -> other)
			.run((context) -> connect(context).obtain("stock").run(() -> {
				assertThat(other.heldLocks("dlock_locks")).contains("stock");
				assertThat(this.database.tables()).isEmpty();
			}));
	}

	@ParameterizedTest
	@CsvSource({ "shop_, public.shop_", "app.shop_, app.shop_" })
	void tablePrefixAppliesToLockAndFenceTable(String prefix, String qualified) {
		this.database.jdbc.execute("CREATE SCHEMA app");
		application(this.database, "jdbc", "dlock.jdbc.table-prefix=" + prefix).run((context) -> {
			connect(context).obtain("stock")
				.run(() -> assertThat(this.database.heldLocks(prefix + "locks")).contains("stock"));
			assertFencedBy(prefix + "fence", context);
			assertThat(this.database.tables()).containsOnly(qualified + "locks", qualified + "fence");
			// In another application's table, the lock has a greater token.
			this.database.jdbc.execute("CREATE TABLE dlock_fence AS SELECT id, " + Long.MAX_VALUE
					+ " AS token, version FROM " + prefix + "fence");
			commitUnderLock(context);
		});
	}

	@ParameterizedTest
	@CsvSource({ "redis, tokens", "redis, app.tokens", "jdbc, tokens" })
	void fenceTableIsUsedForFencing(String store, String table) {
		this.database.jdbc.execute("CREATE SCHEMA app");
		application(this.database, store, "dlock.fence.table=" + table)
			.run((context) -> assertFencedBy(table, context));
	}

	@ParameterizedTest
	@CsvSource({ "always, false, true", "embedded, true, true", "embedded, false, false", "never, true, false" })
	void initializeSchemaAppliesToTablesOfStore(String mode, boolean embedded, boolean created) {
		Database target = embedded ? this.database : new Database("file:" + this.folder.resolve("shop"));
		// With the short TTL, a call fails as soon as the store is unavailable.
		ApplicationContextRunner application = application(target, "jdbc", "dlock.jdbc.initialize-schema=" + mode,
				"dlock.ttl=100ms");
		if (created) {
			application.run(JdbcPropertiesTests::connect);
			assertThat(target.tables()).containsOnly("public.dlock_locks", "public.dlock_fence");
			return;
		}
		application.run(JdbcPropertiesTests::awaitMissingTable);
		assertThat(target.tables()).isEmpty();
		SchemaScripts.run(target);
		target.jdbc.execute("DROP TABLE dlock_fence");
		application.run(JdbcPropertiesTests::awaitMissingTable);
		assertThat(target.tables()).containsOnly("public.dlock_locks");
	}

	@ParameterizedTest
	@CsvSource({ "always, false, true", "embedded, true, true", "embedded, false, false", "never, true, false" })
	void initializeSchemaAppliesToSeparateFenceTable(String mode, boolean embedded, boolean created) {
		Database target = embedded ? this.database : new Database("file:" + this.folder.resolve("shop"));
		application(target, "redis", "dlock.jdbc.initialize-schema=" + mode, "dlock.fence.table=tokens")
			.run((context) -> {
				assertThat(target.tables()).isEqualTo(created ? List.of("public.tokens") : List.of());
				assertThat(context.getStartupFailure() == null).as("started").isEqualTo(created);
			});
	}

	@Test
	void connectionIsReplacedAfterConnectionLifetime() {
		application(this.database, "jdbc", "dlock.jdbc.connection-lifetime=1s", "dlock.command-timeout=1h")
			.run((context) -> {
				connect(context);
				await().until(this.database.storeConnections.get(0)::isClosed);
				connect(context);
			});
	}

	/** H2 ignores the network timeout, so the test observes what its driver receives. */
	@Test
	void commandTimeoutLimitsStatements() {
		application(this.database, "jdbc", "dlock.command-timeout=45s").run((context) -> {
			connect(context);
			verify(this.database.storeConnections.get(0)).setNetworkTimeout(any(), eq(45_000));
		});
	}

	/** By default, a command fails after four seconds. */
	@Test
	void commandOutlastsDefaultTimeout() {
		application(this.database, "jdbc", "dlock.command-timeout=1h").run((context) -> {
			connect(context);
			try (Connection connection = this.database.getConnection();
					Statement statement = connection.createStatement()) {
				statement.execute("SET EXCLUSIVE 1"); // Suspends all other sessions.
				CompletableFuture<?> command = context.getBean(LockStore.class).describe("stock").toCompletableFuture();
				await().during(Duration.ofSeconds(5)).failFast(command::isDone).until(() -> !command.isDone());
			}
		});
	}

	/** The fence does not depend on the store, so one in memory stands in for Redis. */
	private static ApplicationContextRunner application(Database database, String store, String... properties) {
		ApplicationContextRunner runner = new ApplicationContextRunner()
			.withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class))
			.withPropertyValues("dlock.store=" + store)
			.withPropertyValues(properties)
			.withBean("dataSource", DataSource.class, () -> database, (definition) -> definition.setPrimary(true))
			.withBean(PlatformTransactionManager.class, () -> new DataSourceTransactionManager(database));
		return store.equals("jdbc") ? runner
				: runner.withBean(LockStore.class, () -> new InMemoryLockStore(System::nanoTime));
	}

	private static LockRegistry connect(ApplicationContext context) {
		LockRegistry locks = context.getBean(LockRegistry.class);
		await().ignoreException(LockStoreUnavailableException.class).until(() -> locks.holder("stock").isEmpty());
		return locks;
	}

	private static void awaitMissingTable(ApplicationContext context) {
		await().untilAsserted(() -> assertThatExceptionOfType(LockStoreUnavailableException.class)
			.isThrownBy(() -> context.getBean(LockRegistry.class).holder("stock"))
			.withMessageContaining("does not exist"));
	}

	private static void commitUnderLock(ApplicationContext context) {
		new TransactionTemplate(context.getBean(PlatformTransactionManager.class))
			.execute((status) -> context.getBean(LockRegistry.class).obtain("stock").call(() -> "done"));
	}

	/** Asserts that a commit is rejected once another holder has written to the table. */
	private void assertFencedBy(String table, ApplicationContext context) {
		LockRegistry locks = connect(context);
		TransactionTemplate transaction = new TransactionTemplate(context.getBean(PlatformTransactionManager.class));
		commitUnderLock(context);
		assertThat(this.database.jdbc.queryForList("SELECT * FROM " + table)).hasSize(1);
		Runnable otherCommit = () -> this.database.jdbc
			.update("UPDATE " + table + " SET token = 1, version = version + 1");
		assertThatExceptionOfType(StaleLockException.class).isThrownBy(() -> locks.obtain("stock")
			.run(() -> transaction.executeWithoutResult(
					(status) -> CompletableFuture.runAsync(otherCommit, ThreadPerTask.EXECUTOR).join())));
	}

	/** An H2 database that records the connections of the store. */
	public final class Database extends DriverManagerDataSource {

		private final List<Connection> storeConnections = new CopyOnWriteArrayList<>();

		private final JdbcTemplate jdbc = new JdbcTemplate(this);

		private final Connection keepAlive;

		Database(String name) {
			super("jdbc:h2:" + name);
			try {
				this.keepAlive = getConnection();
			}
			catch (SQLException ex) {
				throw new IllegalStateException(ex);
			}
			JdbcPropertiesTests.this.databases.add(this);
		}

		/** As with HikariCP, the store obtains its connections from this property. */
		public DataSource getDataSource() {
			return new DriverManagerDataSource(getUrl()) {

				@Override
				public Connection getConnection() throws SQLException {
					Connection connection = mock(Connection.class, delegatesTo(super.getConnection()));
					Database.this.storeConnections.add(connection);
					return connection;
				}

			};
		}

		List<String> heldLocks(String table) {
			return this.jdbc.queryForList("SELECT name FROM " + table + " WHERE holder IS NOT NULL", String.class);
		}

		List<String> tables() {
			return this.jdbc
				.queryForList("SELECT table_schema || '.' || table_name FROM information_schema.tables"
						+ " WHERE table_schema <> 'INFORMATION_SCHEMA'", String.class)
				.stream()
				.map((name) -> name.toLowerCase(Locale.ROOT))
				.toList();
		}

	}

}
