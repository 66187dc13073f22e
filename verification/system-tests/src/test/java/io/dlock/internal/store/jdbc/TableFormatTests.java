package io.dlock.internal.store.jdbc;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

import javax.sql.DataSource;

import io.dlock.Lease;
import io.dlock.internal.core.InternalRegistry;
import io.dlock.internal.sql.Dialect;
import io.dlock.internal.sql.StoreDialect;
import io.dlock.internal.store.GrantId;
import io.dlock.internal.store.LockStore;
import io.dlock.internal.store.LockStore.AcquireRequest;
import io.dlock.internal.store.LockStore.LockStatus;
import io.dlock.internal.store.LockStore.Metadata;
import io.dlock.internal.store.LockStore.ReleaseRequest;
import io.dlock.internal.store.SerializedLock;
import io.dlock.internal.store.StoredLock;
import io.dlock.testing.DatabaseServer;
import io.dlock.testing.application.TestApplication;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.core.io.ClassPathResource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.BDDMockito.given;
import static org.mockito.Mockito.RETURNS_DEEP_STUBS;
import static org.mockito.Mockito.mock;

/**
 * Pins version 1 of the lock and fence tables: their names, columns, row IDs and
 * contents. <strong>Do not change the expectations:</strong> other versions of dlock
 * share this data.
 */
class TableFormatTests {

	private static final Instant NOW = Instant.parse("2026-12-22T02:00:00Z");

	private static final long TOKEN = 1797904800000000L;

	private static final Duration TTL = Duration.ofSeconds(10);

	private static final GrantId FIRST = new GrantId("report", "app:web-2", 7);

	private static final GrantId SECOND = new GrantId("report", "app:web-1", 3);

	private static final String WAITER = "app:web-1:3 since 2026-12-22T01:59:59.500000Z until 2026-12-22T02:00:10.000000Z";

	private static final String JOB_STATE = """
			%0020100%0025 Z%00fcrich
			 17 5 %20ac%0009%d83d%de00~
			  second line
			report runs
			 1797904800000000\s""";

	private static final String MEMBERS = """
			app:web-1:3 granted until 2026-12-22T02:00:10.000000Z
			app:web-2:8 holds until 2026-12-22T02:00:10.000000Z
			app:web-3:1 since 2026-12-22T01:59:59.500000Z until 2026-12-22T02:00:10.000000Z limit 2""";

	/** The ID of the key "Zürich" in both tables. */
	private static final String ROW_ID = "4251685e06cab635578c72b1f5f221e9840a05ac4d8f2404be4177aa87f9907d";

	@Test
	void lockIsWritten() {
		StoredLock lock = new StoredLock();
		lock.acquire(new AcquireRequest(FIRST, TTL, 0, null, new Metadata("report runs", 0, "", TTL)), NOW);
		lock.acquire(waitingRequest(SECOND, LockStore.EXCLUSIVE), NOW);
		lock.revoke(FIRST, new Metadata(" 100% Zürich", 17, "5 €\t😀~\n second line", TTL), NOW);
		assertThat(lock.snapshot()).isEqualTo(
				new SerializedLock("app:web-2:7", TOKEN, NOW.plus(TTL), true, WAITER, JOB_STATE, NOW.plusSeconds(270)));

		lock.release(new ReleaseRequest(FIRST, Duration.ZERO, null), NOW);
		lock.release(new ReleaseRequest(SECOND, TTL, null), NOW);
		assertThat(lock.snapshot()).isEqualTo(new SerializedLock("app:web-1:0", TOKEN + 64, NOW.plus(TTL), false, "",
				JOB_STATE, NOW.plusSeconds(270)));
	}

	/** A later version may append fields to a waiter. */
	@ParameterizedTest
	@ValueSource(strings = { "", " urgent" })
	void lockIsRead(String added) {
		SerializedLock row = new SerializedLock("app:web-2:7", TOKEN, NOW.plus(TTL), false, WAITER + added, JOB_STATE,
				null);
		StoredLock lock = new StoredLock("report", row);
		LockStatus status = lock.describe(NOW);
		assertThat(status.holder()).isEqualTo(FIRST.holder(TOKEN, TTL));
		assertThat(status.metadata())
			.isEqualTo(Map.of(" 100% Zürich", "17 5 €\t😀~\n second line", "report runs", "1797904800000000 "));
		assertThat(lock.snapshot().waitQueue()).isEqualTo(WAITER);
		lock.release(new ReleaseRequest(FIRST, Duration.ZERO, null), NOW);
		assertThat(lock.describe(NOW).holder()).isEqualTo(SECOND.holder(TOKEN + 64, TTL));
	}

	@Test
	void groupIsWritten() {
		StoredLock lock = new StoredLock();
		lock.acquire(waitingRequest(FIRST, LockStore.EXCLUSIVE), NOW);
		lock.acquire(waitingRequest(SECOND, 2), NOW);
		lock.release(new ReleaseRequest(FIRST, Duration.ZERO, null), NOW);
		lock.acquire(waitingRequest(new GrantId("report", "app:web-2", 8), 2), NOW);
		lock.acquire(waitingRequest(new GrantId("report", "app:web-3", 1), 2), NOW);
		assertThat(lock.snapshot()).isEqualTo(new SerializedLock("shared:1797904800000064", TOKEN + 64, NOW.plus(TTL),
				false, MEMBERS, "", NOW.plusSeconds(270)));
	}

	@Test
	void groupIsRead() {
		SerializedLock row = new SerializedLock("shared:1797904800000000", TOKEN, NOW.plus(TTL), false, MEMBERS, "",
				null);
		StoredLock lock = new StoredLock("report", row);
		assertThat(row.isHeldBy(SECOND)).isTrue();
		assertThat(lock.snapshot()).isEqualTo(row);
		assertThat(lock.unclaimedMembers()).containsExactly(SECOND);
		lock.release(new ReleaseRequest(SECOND, Duration.ZERO, null), NOW);
		assertThat(lock.describe(NOW).members()).map(GrantId::toString).containsExactly("app:web-2:8", "app:web-3:1");
	}

	private static AcquireRequest waitingRequest(GrantId id, int limit) {
		return new AcquireRequest(id, TTL, 0, Duration.ofMillis(500), null, limit);
	}

	@ParameterizedTest
	@ValueSource(strings = { "h2", "postgresql", "mysql" })
	void scriptCreatesTables(String platform) throws IOException {
		String script = new ClassPathResource("io/dlock/jdbc/schema-" + platform + ".sql")
			.getContentAsString(StandardCharsets.UTF_8);
		assertThat(script.replaceAll("--.*", "")).isEqualToIgnoringWhitespace(tables(platform, "dlock_"));
	}

	private static String tables(String platform, String prefix) {
		String tables = """
				CREATE TABLE IF NOT EXISTS %1$slocks (id VARCHAR(64) NOT NULL, name %2$s NOT NULL, holder %2$s,
				token BIGINT, acquired_at %3$s, expires_at %3$s, revoked BOOLEAN DEFAULT FALSE NOT NULL,
				wait_queue %2$s, job_state %2$s, delete_after %3$s, version BIGINT NOT NULL, PRIMARY KEY (id)%4$s)%5$s;
				CREATE TABLE IF NOT EXISTS %1$sfence (id VARCHAR(64) NOT NULL, token BIGINT NOT NULL,
				version BIGINT NOT NULL, PRIMARY KEY (id))%5$s;""";
		return switch (platform) {
			case "h2" -> tables.formatted(prefix, "VARCHAR", "TIMESTAMP(6) WITH TIME ZONE", "", "");
			case "postgresql" -> tables.formatted(prefix, "TEXT", "TIMESTAMP WITH TIME ZONE", "", "");
			default -> tables.formatted(prefix, "MEDIUMTEXT", "DATETIME(6)", ", INDEX (name(100))",
					" ENGINE = InnoDB DEFAULT CHARSET = utf8mb4");
		};
	}

	/** Jobs store the dataset ID with the coverage of their history. */
	@ParameterizedTest
	@CsvSource(delimiter = '|', value = { "H2 | NULL", "MySQL | NULLIF(@@server_id, 1)",
			"PostgreSQL | NULLIF(substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8), '00000001')" })
	void datasetIdIsDerivedFromServer(String product, String expression) throws SQLException {
		Connection connection = mock(Connection.class, RETURNS_DEEP_STUBS);
		given(connection.getMetaData().getDatabaseProductName()).willReturn(product);
		assertThat(((StoreDialect) Dialect.of(connection)).datasetIdentity()).isEqualTo(expression);
	}

	@ParameterizedTest
	@CsvSource({ "h2, dlock_", "h2, shop_", "postgres, dlock_" })
	void applicationContinuesExistingRows(String database, String prefix) throws InterruptedException {
		try (DatabaseServer server = DatabaseServer.start(database)) {
			assertContinuesExistingRows(server, server.url().contains(":h2:") ? "h2" : "postgresql", prefix, "+00");
		}
	}

	@Test
	@Tag("slow")
	@Tag("weekly")
	void applicationContinuesExistingRowsInMariaDb() throws InterruptedException {
		try (DatabaseServer server = DatabaseServer.start("mariadb")) {
			assertContinuesExistingRows(server, "mysql", "dlock_", "");
		}
	}

	/** The tokens and times lie in the year 2100, so they do not depend on the clock. */
	private static void assertContinuesExistingRows(DatabaseServer server, String platform, String prefix, String utc)
			throws InterruptedException {
		server.execute(tables(platform, prefix).split(";", 2));
		List<String> properties = new ArrayList<>(server.properties(true));
		if (!prefix.equals("dlock_")) {
			properties.add("dlock.jdbc.table-prefix=" + prefix);
		}
		try (ConfigurableApplicationContext context = TestApplication
			.builder(TestApplication.Application.class, Transactions.class)
			.run(properties.stream().map((property) -> "--" + property).toArray(String[]::new))) {
			InternalRegistry registry = context.getBean(InternalRegistry.class);
			JdbcTemplate sql = new JdbcTemplate(context.getBean(DataSource.class));
			TransactionTemplate transaction = new TransactionTemplate(
					context.getBean(PlatformTransactionManager.class));
			sql.update("INSERT INTO " + prefix + "fence VALUES (?, 4102444800000000, 5)", ROW_ID);
			sql.update("""
					INSERT INTO %slocks VALUES (?, 'Zürich', 'app:web-2:7', 4102444800000000, '2100-01-01 00:00:00%2$s',
					'2100-01-01 00:00:10%2$s', TRUE, ?, ?, '2100-01-02 00:00:00%2$s', 1)""".formatted(prefix, utc),
					ROW_ID, WAITER.replace("2026", "2100"), JOB_STATE);

			LockStatus lock = registry.describe("Zürich");
			assertThat(lock.holder()).isEqualTo(new GrantId("Zürich", "app:web-2", 7).holder(4102444800000000L,
					Duration.between(lock.time(), Instant.parse("2100-01-01T00:00:10Z"))));
			assertThat(lock.revoked()).isTrue();
			assertThat(lock.waiters()).containsExactly("app:web-1");
			assertThat(lock.metadata()).containsOnlyKeys(" 100% Zürich", "report runs");

			sql.update("UPDATE " + prefix + "locks SET holder = NULL, wait_queue = NULL, version = 2");
			String row = "SELECT * FROM %slocks WHERE id = ? AND acquired_at = '2100-01-01 00:00:00.000064%2$s'"
				.formatted(prefix, utc) + " AND delete_after = '2100-01-02 00:00:00" + utc + "' AND NOT revoked";
			try (Lease lease = registry.obtain("Zürich").acquire()) {
				assertThat(select(sql, row, ROW_ID)).containsEntry("name", "Zürich")
					.containsEntry("token", lease.fencingToken())
					.containsEntry("wait_queue", null)
					.containsEntry("job_state", JOB_STATE)
					.hasEntrySatisfying("holder", (holder) -> assertThat(GrantId.parse("Zürich", (String) holder))
						.returns(registry.instanceId(), GrantId::instanceId));
				transaction.executeWithoutResult((status) -> sql.execute("SELECT 1"));
			}
			assertThat(select(sql, row, ROW_ID)).containsEntry("holder", null).containsEntry("expires_at", null);
			assertThat(select(sql, "SELECT * FROM " + prefix + "fence")).containsEntry("id", ROW_ID)
				.containsEntry("token", 4102444800000064L)
				.containsEntry("version", 6L);

			registry.obtain("new").run(() -> transaction.executeWithoutResult((status) -> sql.execute("SELECT 1")));
			assertThat(select(sql,
					"SELECT l.* FROM %1$slocks l JOIN %1$sfence f".formatted(prefix)
							+ " ON f.id = l.id AND f.token = l.token AND f.version = l.token WHERE l.name = 'new'"))
				.containsEntry("id", "11507a0e2f5e69d5dfa40a62a1bd7b6ee57e6bcd85c67c9b8431b36fff21c437")
				.containsEntry("wait_queue", null)
				.containsEntry("job_state", null);
		}
	}

	/** Spring's map compares column names in the default locale. */
	private static Map<String, Object> select(JdbcTemplate sql, String query, Object... arguments) {
		Map<String, Object> row = new HashMap<>();
		sql.queryForMap(query, arguments).forEach((column, value) -> row.put(column.toLowerCase(Locale.ROOT), value));
		return row;
	}

	static class Transactions {

		@Bean
		JdbcTransactionManager transactionManager(DataSource dataSource) {
			return new JdbcTransactionManager(dataSource);
		}

	}

}
