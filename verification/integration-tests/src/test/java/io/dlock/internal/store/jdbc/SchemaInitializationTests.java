package io.dlock.internal.store.jdbc;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLFeatureNotSupportedException;
import java.sql.SQLTimeoutException;
import java.sql.Statement;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.TimeZone;
import java.util.stream.IntStream;
import java.util.stream.Stream;

import javax.sql.DataSource;

import io.dlock.LockRegistry;
import io.dlock.autoconfigure.DlockAutoConfiguration;
import io.dlock.internal.fence.FenceTableVerifier;
import io.dlock.internal.sql.RowId;
import io.dlock.internal.sql.SchemaInitializationMode;
import io.dlock.internal.sql.StoreDialect.StatementOption;
import io.dlock.internal.sql.TableCreator.Table;
import io.dlock.internal.sql.TableValidator;
import io.dlock.internal.store.SerializedLock;
import io.dlock.internal.store.StoreListener;
import io.dlock.testing.DatabaseServer;
import io.dlock.testing.SchemaScripts;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.context.properties.source.InvalidConfigurationPropertyValueException;
import org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.ApplicationContext;
import org.springframework.core.io.DefaultResourceLoader;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.util.StringUtils;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatNoException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.awaitility.Awaitility.await;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.BDDMockito.given;
import static org.mockito.Mockito.RETURNS_DEEP_STUBS;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.never;
import static org.mockito.Mockito.timeout;
import static org.mockito.Mockito.verify;

/**
 * Tests for the schema scripts, {@code dlock.jdbc.initialize-schema} and the
 * {@link TableValidator} in each database.
 */
@Tag("slow")
class SchemaInitializationTests {

	private static final ApplicationContextRunner RUNNER = new ApplicationContextRunner()
		.withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class, DataSourceAutoConfiguration.class))
		.withPropertyValues("dlock.store=jdbc");

	private static final String KEY = "PRIMARY KEY \\(id\\)";

	private static final String TIME = "(TIMESTAMP|DATETIME)[^,]*";

	private static final String NO_KEY = "no unique key on 'id'";

	@ParameterizedTest
	@ValueSource(strings = { "always", "embedded", "never" })
	void applicationStartsWithoutItsDatabase(String mode) {
		RUNNER
			.withPropertyValues("dlock.jdbc.initialize-schema=" + mode, "dlock.fence.table=fence",
					"spring.datasource.url=jdbc:postgresql://127.0.0.1:1/shop")
			.run((context) -> assertThat(context).hasNotFailed());
	}

	/** A table whose definition is the script's after replacing a regular expression. */
	private static Arguments table(String regex, String replacement) {
		return Arguments.of(regex, replacement);
	}

	/** Like {@link #table}, with a part of the message that rejects the table. */
	private static Arguments table(String regex, String replacement, String message) {
		return Arguments.of(regex, replacement, message);
	}

	private static boolean lock(ApplicationContext context) {
		return context.getBean(LockRegistry.class).obtain("stock").tryCall(() -> true).isPresent();
	}

	private static void awaitLock(ApplicationContext context) {
		await().ignoreExceptions().until(() -> lock(context));
	}

	@TestInstance(Lifecycle.PER_CLASS)
	@ExtendWith(OutputCaptureExtension.class)
	abstract static class InDatabase {

		private final String kind;

		private final String script;

		DatabaseServer server;

		private DataSource dataSource;

		InDatabase(String kind, String platform) {
			this.kind = kind;
			this.script = "classpath:io/dlock/jdbc/schema-" + platform + ".sql";
		}

		/** Returns a statement that moves the session away from UTC. */
		abstract String setTimeZone();

		/** Returns an expression for {@code expires_at} in seconds since the epoch. */
		abstract String expiryInEpochSeconds();

		abstract String createUser(String name);

		abstract String dropKey(String table);

		abstract void selectSchema(DriverManagerDataSource dataSource, String schema);

		abstract Stream<Arguments> unsafeInThisDatabase();

		abstract Stream<Arguments> soundInThisDatabase();

		Stream<Arguments> unsafeTables() {
			return Stream.concat(unsafeInThisDatabase(),
					Stream.of(table(KEY, "CHECK (version >= 0)", NO_KEY),
							table(KEY, "row_id SERIAL, PRIMARY KEY (row_id)", NO_KEY),
							table(KEY, "PRIMARY KEY (id, version)", NO_KEY),
							table("VARCHAR\\(64\\)", "VARCHAR(63)", "Change its definition to VARCHAR(64) NOT NULL."),
							table("token +BIGINT", "token INTEGER", "'token'"),
							table("token +BIGINT", "token NUMERIC(15)", "'token'"),
							table("version +BIGINT", "version NUMERIC(30, 2)", "'version'"),
							table("version +BIGINT", "version DOUBLE PRECISION", "'version'"),
							table("expires_at +" + TIME, "expires_at TIMESTAMP(6) NULL", "'expires_at'"),
							table("delete_after " + TIME, "delete_after DATE", "'delete_after'"),
							table("(holder +\\w+)", "$1 NOT NULL", "'holder' must not have a NOT NULL"),
							table("holder +\\w+", "holder VARCHAR(36)", "'holder'"),
							table("job_state +\\w+", "job_state VARCHAR(4000)", "'job_state'"),
							table("job_state +\\w+", "job_state JSON", "'job_state'")));
		}

		Stream<Arguments> soundTables() {
			return Stream.concat(soundInThisDatabase(),
					Stream.of(table(KEY, "note VARCHAR(20), $0"),
							table("(?s)(dlock_\\w+)(.*?)(" + KEY + ")", "$1$2 CONSTRAINT pk_$1 $3"),
							table(KEY, "UNIQUE (id)"), table(KEY, "row_id SERIAL, PRIMARY KEY (row_id), UNIQUE (id)"),
							table("VARCHAR\\(64\\)", "VARCHAR(255)"), table("VARCHAR\\(64\\)", "CHAR(64)"),
							table("BIGINT", "NUMERIC(19)"), table("holder +\\w+", "holder VARCHAR(255)"),
							table("acquired_at +" + TIME, "acquired_at TIMESTAMP NULL")));
		}

		@BeforeAll
		void startServer() {
			this.server = DatabaseServer.start(this.kind);
			this.dataSource = new DriverManagerDataSource(this.server.url(), "dlock", "");
		}

		@AfterEach
		void dropTables() {
			this.server.execute("DROP TABLE IF EXISTS dlock_locks, dlock_fence, shop_locks, shop_fence, own_fence");
		}

		@AfterAll
		void stopServer() {
			this.server.close();
		}

		ApplicationContextRunner application(String... properties) {
			return RUNNER
				.withPropertyValues("spring.datasource.url=" + this.server.url(), "spring.datasource.username=dlock")
				.withPropertyValues(properties);
		}

		@Test
		void scriptSucceedsAfterTheTablesWereCreated() {
			application().run((context) -> {
				awaitLock(context);
				SchemaScripts.run(this.dataSource);
				assertThat(this.server.queryForInt("SELECT COUNT(*) FROM dlock_locks")).isPositive();
			});
		}

		@Test
		void tablesAreCreatedWithTheConfiguredNames() {
			application("dlock.jdbc.table-prefix=shop_", "dlock.fence.table=own_fence",
					"spring.datasource.hikari.auto-commit=false")
				.run((context) -> {
					awaitLock(context);
					assertThat(this.server.queryForInt("SELECT COUNT(*) FROM shop_locks, shop_fence, own_fence"))
						.isZero();
					assertThatThrownBy(() -> this.server.queryForInt("SELECT COUNT(*) FROM dlock_locks"))
						.hasCauseInstanceOf(SQLException.class);
				});
		}

		@Test
		void neverNamesTheScriptAndWorksOnceItHasRun() {
			application("dlock.jdbc.initialize-schema=never", "dlock.command-timeout=1s").run((context) -> {
				await().untilAsserted(() -> assertThatThrownBy(() -> lock(context)).hasMessageContainingAll(this.script,
						"'dlock_locks' does not exist", "dlock.jdbc.initialize-schema is 'never'"));
				SchemaScripts.run(this.dataSource);
				awaitLock(context);
			});
		}

		@Test
		void embeddedCreatesNothingOnAServer() {
			assertThatThrownBy(() -> initialize(this.dataSource, SchemaInitializationMode.EMBEDDED))
				.hasMessageContainingAll(this.script, "'embedded'");
		}

		@Test
		void tableWithOtherColumnsNamesTheScript() {
			this.server.execute("CREATE TABLE dlock_locks (id VARCHAR(64) PRIMARY KEY)");
			assertThatThrownBy(() -> initialize(this.dataSource, SchemaInitializationMode.ALWAYS))
				.hasMessageContainingAll(this.script, "does not have the columns");
		}

		@Test
		void userWithoutCreatePrivilegeNeedsExistingTables() throws SQLException {
			this.server.execute(createUser("shop"), "CREATE TABLE own_fence (id INT)",
					"GRANT SELECT ON own_fence TO shop");
			DataSource shop = new DriverManagerDataSource(this.server.url().replaceFirst("[?;].*", ""), "shop", "");
			assertThatThrownBy(() -> initialize(shop, SchemaInitializationMode.ALWAYS))
				.hasMessageContaining(this.script);
			SchemaScripts.run(this.dataSource);
			this.server.execute("GRANT SELECT, INSERT, UPDATE, DELETE ON dlock_locks TO shop",
					"GRANT SELECT, INSERT, UPDATE, DELETE ON dlock_fence TO shop");
			initialize(shop, SchemaInitializationMode.ALWAYS);
		}

		@Test
		void instancesCanCreateTheTablesConcurrently() {
			StoreListener listener = mock(StoreListener.class);
			List<JdbcLockStore> stores = IntStream.range(0, 6)
				.mapToObj((i) -> new JdbcLockStore(settings(this.dataSource, SchemaInitializationMode.ALWAYS)))
				.toList();
			try {
				IntStream.range(0, stores.size()).forEach((i) -> stores.get(i).start("app:" + i, listener));
				verify(listener, timeout(20_000).times(stores.size())).connected();
				verify(listener, never()).disconnected(any());
			}
			finally {
				stores.forEach(JdbcLockStore::stop);
			}
		}

		@ParameterizedTest
		@MethodSource("unsafeTables")
		void unsafeTableIsRejected(String regex, String replacement, String message) throws IOException {
			for (String table : List.of("dlock_locks", "dlock_fence")) {
				dropTables();
				if (createTables(table, regex, replacement)) {
					assertThatThrownBy(() -> initialize(this.dataSource, SchemaInitializationMode.ALWAYS))
						.hasMessageContainingAll("'" + table + "' has an unsafe definition", message);
				}
				else {
					assertThat(table).as("The table that the expression does not match").isEqualTo("dlock_fence");
				}
			}
		}

		@ParameterizedTest
		@MethodSource("soundTables")
		void soundTableIsUsable(String regex, String replacement) throws Exception {
			assertThat(createTables("dlock_", regex, replacement)).isTrue();
			try (StoreConnection session = new StoreConnection(this.dataSource.getConnection(), "app:one", null);
					Connection other = this.server.connect()) {
				LockTable table = new LockTable(session, "dlock_locks");
				new SchemaVerifier(settings(this.dataSource, SchemaInitializationMode.NEVER), table,
						new TableValidator(Runnable::run))
					.verify();
				List<String> keys = List.of("a", "b", "c", "d", "e", "f");
				assertThat(write(table, keys, 1)).isEqualTo(6);
				for (String key : keys) {
					assertThat(write(table, List.of(key), 2)).isOne();
				}
				assertThat(write(table, keys, 3)).isEqualTo(6);
				// An update does not wait for the row of another key.
				other.setAutoCommit(false);
				other.createStatement()
					.execute("UPDATE dlock_locks SET version = 9 WHERE id = '" + RowId.of("f") + "'");
				assertThat(write(table, List.of("a"), 4)).isOne();
				other.rollback();
				new ExpiredRows(table).delete(List.of(RowId.of("b")), "dlock_fence");
				assertThat(table.read(keys).values()).extracting(LockRow::version)
					.containsExactlyInAnyOrder(4L, 0L, 3L, 3L, 3L, 3L);
			}
		}

		private static int write(LockTable table, List<String> keys, long version) throws SQLException {
			Instant past = Instant.parse("2020-01-01T00:00:00.000001Z");
			SerializedLock state = new SerializedLock("app:one:1", 1_800_000_000_000_001L, past, false, "", "", past);
			return table.write(table.read(keys).values().stream().map((row) -> row.change(version, state)).toList());
		}

		@Test
		void unsafeFenceTableFailsStartupWithRedis() throws IOException {
			createTables("dlock_fence", KEY, "PRIMARY KEY (id, token)");
			application("dlock.store=redis", "dlock.port=1", "dlock.fence.table=dlock_fence")
				.run((context) -> assertThat(context).getFailure()
					.rootCause()
					.isInstanceOf(InvalidConfigurationPropertyValueException.class)
					.hasMessageContainingAll("'dlock_fence' has an unsafe definition", NO_KEY));
		}

		@Test
		void runningInstanceRejectsTableThatLostItsKeyUntilItIsRepaired() {
			application("dlock.command-timeout=1s", "dlock.jdbc.connection-lifetime=1s").run((context) -> {
				awaitLock(context);
				// No lock operation depends on this key, so only a verification notices.
				this.server.execute(dropKey("dlock_fence"),
						"INSERT INTO dlock_fence VALUES ('a', 2, 2), ('a', 2, 2), ('a', 1, 1), ('b', 5, 1)");
				runRepair(awaitRejection(context));
				awaitLock(context);
				assertThat(this.server.queryForInt("SELECT SUM(token) FROM dlock_fence")).isEqualTo(2 + 5);
			});
		}

		/** Runs the SQL of a message in a new session, as an administrator would. */
		void runRepair(String message) {
			this.server.execute(message.substring(message.indexOf("run: ") + 5, message.lastIndexOf(';')).split(";"));
		}

		@ParameterizedTest
		@ValueSource(strings = { "", ", PRIMARY KEY (id, token)", ", row_id SERIAL, PRIMARY KEY (row_id)" })
		void repairReachesTableInSchemaOfPool(String key) {
			SchemaScripts.run(this.dataSource);
			this.server.execute("CREATE SCHEMA billing", "CREATE TABLE billing.dlock_fence"
					+ " (id VARCHAR(64) NOT NULL, token BIGINT NOT NULL, version BIGINT NOT NULL" + key + ")");
			try {
				DriverManagerDataSource billing = new DriverManagerDataSource(this.server.url(), "dlock", "");
				selectSchema(billing, "billing");
				FenceTableVerifier verifier = new FenceTableVerifier(billing, "dlock_fence",
						SchemaInitializationMode.NEVER);
				runRepair(catchThrowable(verifier::verify).getMessage());
				assertThatNoException().isThrownBy(verifier::verify);
			}
			finally {
				this.server.execute("DROP TABLE billing.dlock_fence", "DROP SCHEMA billing");
			}
		}

		static String awaitRejection(ApplicationContext context) {
			return await().until(() -> String.valueOf(catchThrowable(() -> lock(context))),
					(message) -> message.contains(NO_KEY));
		}

		@Test
		void validationIgnoresNamesakes() throws SQLException {
			SchemaScripts.run(this.dataSource);
			this.server.execute("CREATE SCHEMA other", "CREATE TABLE other.dlock_fence AS SELECT * FROM dlock_fence");
			try {
				initialize(this.dataSource, SchemaInitializationMode.NEVER);
				assertThatThrownBy(new FenceTableVerifier(this.dataSource, "other.dlock_fence",
						SchemaInitializationMode.NEVER)::verify)
					.hasMessageContaining(NO_KEY);
			}
			finally {
				this.server.execute("DROP TABLE other.dlock_fence", "DROP SCHEMA other");
			}
		}

		@Test
		void unavailableMetadataIsLoggedOnceButTimeoutFails(CapturedOutput output) throws SQLException {
			SchemaScripts.run(this.dataSource);
			TableValidator validator = new TableValidator(Runnable::run);
			validateWithoutMetadata(validator, new SQLFeatureNotSupportedException());
			validateWithoutMetadata(validator, new SQLFeatureNotSupportedException());
			assertThat(output.getAll()).containsOnlyOnce("metadata is unavailable");
			assertThatThrownBy(() -> validateWithoutMetadata(validator, new SQLTimeoutException()))
				.isInstanceOf(SQLTimeoutException.class);
		}

		private void validateWithoutMetadata(TableValidator validator, SQLException failure) throws SQLException {
			Statement statement = mock(Statement.class, RETURNS_DEEP_STUBS);
			given(statement.getResultSet().getMetaData()).willThrow(failure);
			try (Connection connection = this.server.connect()) {
				validator.validate(connection, (sql, parameters) -> {
					if (!sql.endsWith("WHERE 1 = 0")) {
						throw failure;
					}
					return statement;
				}, Table.FENCE, "dlock_fence");
			}
		}

		/**
		 * Runs the script with a change to the given tables, and returns whether it
		 * applied.
		 */
		private boolean createTables(String prefix, String regex, String replacement) throws IOException {
			String sql = new DefaultResourceLoader().getResource(this.script)
				.getContentAsString(StandardCharsets.UTF_8);
			boolean changed = false;
			for (String original : StringUtils.tokenizeToStringArray(sql.replaceAll("--.*", ""), ";")) {
				String statement = original.contains(prefix) ? original.replaceAll(regex, replacement) : original;
				changed |= !statement.equals(original);
				this.server.execute(statement);
			}
			return changed;
		}

		/** On these days, 02:30 is skipped or repeated in Berlin. */
		@ParameterizedTest
		@ValueSource(strings = { "2040-03-25T02:30:00.000001Z", "2040-10-28T00:30:00.000001Z",
				"2040-10-28T01:30:00.000001Z" })
		void timestampsAreIndependentOfTimeZones(Instant time) throws SQLException {
			SchemaScripts.run(this.dataSource);
			SerializedLock state = new SerializedLock("app:one:1", Long.MAX_VALUE, time, false, "", "", time);
			TimeZone original = TimeZone.getDefault();
			TimeZone.setDefault(TimeZone.getTimeZone("Europe/Berlin"));
			try (Connection connection = this.dataSource.getConnection();
					StoreConnection session = new StoreConnection(connection, "app:one", null)) {
				LockTable table = new LockTable(session, "dlock_locks");
				session.execute(StatementOption.NONE, setTimeZone(), List.of()).close();
				LockRow missing = table.read(List.of("stock")).get("stock");
				assertThat(Duration.between(missing.now(), Instant.now()).abs()).isLessThan(Duration.ofMinutes(5));
				table.write(List.of(missing.change(1, state)));
				assertThat(table.read(List.of("stock")).get("stock").state()).isEqualTo(state);
			}
			finally {
				TimeZone.setDefault(original);
			}
			assertThat(new JdbcTemplate(this.dataSource)
				.queryForObject("SELECT " + expiryInEpochSeconds() + " FROM dlock_locks", Long.class))
				.isEqualTo(time.getEpochSecond());
		}

		private static void initialize(DataSource dataSource, SchemaInitializationMode mode) throws SQLException {
			try (StoreConnection session = new StoreConnection(dataSource.getConnection(), "app:one", null)) {
				LockTable table = new LockTable(session, "dlock_locks");
				new SchemaVerifier(settings(dataSource, mode), table, new TableValidator(Runnable::run)).verify();
			}
		}

		private static JdbcStoreSettings settings(DataSource dataSource, SchemaInitializationMode mode) {
			return new JdbcStoreSettings(dataSource, "dlock_locks", "dlock_fence", Duration.ofSeconds(5), mode,
					Duration.ofMinutes(1));
		}

	}

	abstract static class InStandardDatabase extends InDatabase {

		InStandardDatabase(String kind, String platform) {
			super(kind, platform);
		}

		@Override
		String setTimeZone() {
			return "SET TIME ZONE 'Asia/Kolkata'";
		}

		@Override
		String expiryInEpochSeconds() {
			return "CAST(EXTRACT(EPOCH FROM expires_at) AS BIGINT)";
		}

		@Override
		String createUser(String name) {
			return "CREATE USER " + name + " PASSWORD ''";
		}

	}

	abstract static class InMySqlFamily extends InDatabase {

		InMySqlFamily(String kind) {
			super(kind, "mysql");
		}

		@Override
		String setTimeZone() {
			return "SET time_zone = '+05:30'";
		}

		@Override
		String expiryInEpochSeconds() {
			return "TIMESTAMPDIFF(SECOND, '1970-01-01', expires_at)";
		}

		@Override
		String createUser(String name) {
			return "CREATE USER " + name;
		}

		@Override
		void selectSchema(DriverManagerDataSource dataSource, String schema) {
			dataSource.setCatalog(schema);
		}

		/**
		 * With a secondary index on the ID, MySQL's upsert also locks the end of the
		 * primary key, where the upsert of every other commit inserts its row.
		 */
		void assertRepairedFenceLocksOnlyItsRow() throws SQLException {
			FenceTableVerifier verifier = new FenceTableVerifier(
					new DriverManagerDataSource(this.server.url(), "dlock", ""), "dlock_fence",
					SchemaInitializationMode.NEVER);
			runRepair(catchThrowable(verifier::verify).getMessage());
			String upsert = "INSERT INTO dlock_fence (id, token, version) VALUES ('%s', 0, 0)"
					+ " ON DUPLICATE KEY UPDATE id = id";
			this.server.execute(upsert.formatted("a"));
			try (Connection paused = this.server.connect()) {
				paused.setAutoCommit(false);
				paused.createStatement().execute(upsert.formatted("a"));
				assertThatNoException()
					.isThrownBy(() -> this.server.execute("SET innodb_lock_wait_timeout = 1", upsert.formatted("b")));
			}
		}

		@ParameterizedTest
		@ValueSource(strings = { "row_id BIGINT AUTO_INCREMENT PRIMARY KEY",
				"note TEXT NOT NULL DEFAULT ('a'), PRIMARY KEY (id, note(9))" })
		void commitDoesNotBlockOtherKeysAfterRepairOfPrimaryKey(String key) throws SQLException {
			this.server.execute(SchemaScripts.CREATE_FENCE_TABLE.replaceAll(KEY, key));
			assertRepairedFenceLocksOnlyItsRow();
		}

		/** This mode hides the engine from SHOW CREATE TABLE. */
		@Test
		void engineIsCheckedInAnsiModeWithStreamingResults() {
			DataSource ansi = new DriverManagerDataSource(
					this.server.url() + "&sessionVariables=sql_mode=ANSI"
							+ (this.server.url().contains("mysql") ? "&defaultFetchSize=" + Integer.MIN_VALUE : ""),
					"dlock", "");
			FenceTableVerifier verifier = new FenceTableVerifier(ansi, "dlock_fence", SchemaInitializationMode.ALWAYS);
			verifier.verify();
			this.server.execute("ALTER TABLE dlock_fence ENGINE = MyISAM");
			assertThatThrownBy(verifier::verify).hasMessageContaining("does not use InnoDB");
		}

		@Override
		String dropKey(String table) {
			return "ALTER TABLE " + table + " DROP PRIMARY KEY";
		}

		@Override
		Stream<Arguments> unsafeInThisDatabase() {
			return Stream.of(table("DATETIME\\(6\\)", "DATETIME(3)", "Change its definition to DATETIME(6)."),
					table(KEY, "INDEX (id)", NO_KEY),
					table("expires_at +" + TIME, "$0 ON UPDATE CURRENT_TIMESTAMP(6)", "ON UPDATE"),
					table("InnoDB", "MyISAM", "ENGINE = InnoDB"),
					table("wait_queue +\\w+", "wait_queue TINYTEXT", "'wait_queue'"),
					table("VARCHAR\\(64\\)", "BINARY(100)", "'id' pads"));
		}

		@Override
		Stream<Arguments> soundInThisDatabase() {
			return Stream.of(table("MEDIUMTEXT", "TEXT"), table("MEDIUMTEXT", "LONGTEXT"),
					table("BIGINT", "BIGINT UNSIGNED"), table("VARCHAR\\(64\\)", "CHAR(100)"),
					table("utf8mb4", "latin1"));
		}

	}

	@Nested
	class InH2 extends InStandardDatabase {

		InH2() {
			super("h2", "h2");
		}

		@Override
		void selectSchema(DriverManagerDataSource dataSource, String schema) {
			dataSource.setSchema(schema.toUpperCase(Locale.ROOT));
		}

		@Override
		String dropKey(String table) {
			return "ALTER TABLE " + table + " DROP PRIMARY KEY";
		}

		@Override
		Stream<Arguments> unsafeInThisDatabase() {
			return Stream.of(
					table("TIMESTAMP\\(6\\)", "TIMESTAMP(3)", "Change its definition to TIMESTAMP(6) WITH TIME ZONE."),
					table("VARCHAR\\(64\\)", "CHAR(100)", "'id' pads"));
		}

		@Override
		Stream<Arguments> soundInThisDatabase() {
			return Stream.of(table("TIMESTAMP\\(6\\)", "TIMESTAMP(9)"), table("VARCHAR,", "CLOB,"));
		}

	}

	@Nested
	@EnabledIf(value = "io.dlock.testing.DatabaseServer#hasPostgres", disabledReason = "PostgreSQL is not installed")
	class InPostgres extends InStandardDatabase {

		InPostgres() {
			super("postgres", "postgresql");
		}

		@Override
		void selectSchema(DriverManagerDataSource dataSource, String schema) {
			dataSource.setSchema(schema);
		}

		@Override
		String dropKey(String table) {
			return "ALTER TABLE %1$s DROP CONSTRAINT %1$s_pkey".formatted(table);
		}

		@Override
		Stream<Arguments> unsafeInThisDatabase() {
			return Stream.of(table("TIMESTAMP", "TIMESTAMP(3)", "Change its definition to TIMESTAMP WITH TIME ZONE."),
					table("VARCHAR\\(64\\)", "CHAR(100)", "'id' pads"),
					table(KEY, "$0, UNIQUE (id) DEFERRABLE", "deferrable"),
					table("CREATE", "CREATE UNLOGGED", "SET LOGGED"), table("(?s)(dlock_\\w+)(.*),\\s+" + KEY,
							"$1$2); CREATE UNIQUE INDEX ON $1 (id) WHERE (token > 0", NO_KEY));
		}

		@Override
		Stream<Arguments> soundInThisDatabase() {
			return Stream.of(table("BIGINT", "NUMERIC"), table("VARCHAR\\(64\\)", "TEXT"),
					table(KEY, "$0 INCLUDE (token)"), table("(?s)(dlock_\\w+).*", """
							$0 PARTITION BY HASH (id);
							CREATE TABLE $1_0 PARTITION OF $1 FOR VALUES WITH (MODULUS 2, REMAINDER 0);
							CREATE TABLE $1_1 PARTITION OF $1 FOR VALUES WITH (MODULUS 2, REMAINDER 1)"""));
		}

		@Test
		void indexThatFailedToBuildIsNotAKey() {
			application().run(SchemaInitializationTests::awaitLock);
			this.server.execute(dropKey("dlock_locks"), "INSERT INTO dlock_locks SELECT * FROM dlock_locks");
			assertThatThrownBy(() -> this.server.execute("CREATE UNIQUE INDEX CONCURRENTLY ON dlock_locks (id)"))
				.hasMessageContaining("duplicated");
			application("dlock.command-timeout=1s").run(InDatabase::awaitRejection);
		}

		@Test
		void insertStartsAnOutageWhileTheKeyIsMissing() {
			application("dlock.command-timeout=1s").run((context) -> {
				awaitLock(context);
				int logged = this.server.log().length();
				this.server.execute(dropKey("dlock_locks"), "DELETE FROM dlock_locks");
				awaitRejection(context);
				assertThat(this.server.queryForInt("SELECT COUNT(*) FROM dlock_locks")).isZero();
				assertThat(this.server.log().substring(logged)).containsOnlyOnce("ERROR");
				this.server.execute("ALTER TABLE dlock_locks ADD PRIMARY KEY (id)");
				awaitLock(context);
			});
		}

	}

	@Nested
	@EnabledIf(value = "io.dlock.testing.DatabaseServer#hasMariaDb", disabledReason = "MariaDB is not installed")
	@Tag("weekly")
	class InMariaDb extends InMySqlFamily {

		InMariaDb() {
			super("mariadb");
		}

	}

	/** Slow to start. MariaDB covers the same dialect in the default build. */
	@Nested
	@Tag("slow")
	@EnabledIf(value = "io.dlock.testing.DatabaseServer#hasMySql", disabledReason = "MySQL is not installed")
	class InMySql extends InMySqlFamily {

		InMySql() {
			super("mysql");
		}

		@Test
		void commitDoesNotBlockOtherKeysAfterRepairOfGeneratedKey() throws SQLException {
			this.server.execute("SET GLOBAL sql_generate_invisible_primary_key = ON");
			try {
				this.server.execute(SchemaScripts.CREATE_FENCE_TABLE.replaceAll(",\\s*" + KEY, ""));
				assertRepairedFenceLocksOnlyItsRow();
			}
			finally {
				this.server.execute("SET GLOBAL sql_generate_invisible_primary_key = OFF");
			}
		}

	}

}
