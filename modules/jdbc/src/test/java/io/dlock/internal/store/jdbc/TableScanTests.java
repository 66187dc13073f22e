package io.dlock.internal.store.jdbc;

import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

import io.dlock.internal.sql.SchemaInitializationMode;
import io.dlock.internal.store.RecordingListener;
import io.dlock.testing.SchemaScripts;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.ArgumentMatchers.startsWith;
import static org.mockito.Mockito.doAnswer;
import static org.mockito.Mockito.doThrow;
import static org.mockito.Mockito.spy;

/**
 * Tests for scans of a large lock table. H2 reports how many rows each query examines.
 */
@Tag("slow")
class TableScanTests {

	private static final int ROWS = 6000;

	private static final Pattern SCAN_COUNT = Pattern.compile("scanCount: (\\d+)");

	private final DriverManagerDataSource dataSource = new DriverManagerDataSource("jdbc:h2:mem:scan");

	private final JdbcTemplate database = new JdbcTemplate(this.dataSource);

	private final TableCleaner cleaner = new TableCleaner(
			JdbcStoreFixture.settings(this.dataSource, Duration.ofHours(1)), new RecordingListener());

	private final List<Integer> examinedRows = new ArrayList<>();

	private LockTable table;

	@BeforeEach
	void createTable() throws SQLException {
		Connection connection = this.dataSource.getConnection();
		SchemaScripts.run(this.dataSource);
		this.database.update("INSERT INTO dlock_locks (id, name, version, delete_after)"
				+ " SELECT 10000 + x, x, x, '2999-01-01' FROM SYSTEM_RANGE(1, ?)", ROWS);
		this.table = new LockTable(spy(new StoreConnection(connection, "app:one", null)), "dlock_locks");
		doAnswer((call) -> {
			try (Statement statement = this.table.connection.execute(call.getArgument(0),
					"EXPLAIN ANALYZE " + call.getArgument(1), call.getArgument(2));
					ResultSet plan = statement.getResultSet()) {
				plan.next();
				SCAN_COUNT.matcher(plan.getString(1))
					.results()
					.forEach((count) -> this.examinedRows.add(Integer.valueOf(count.group(1))));
			}
			return call.callRealMethod();
		}).when(this.table.connection).execute(any(), startsWith("SELECT"), any());
	}

	@AfterEach
	void closeDatabase() {
		this.table.connection.close();
	}

	@ParameterizedTest
	@ValueSource(strings = { "FALSE", "MOD(version, 2000) = 0", "MOD(version, 5) = 0" })
	void cleanupExaminesFewRowsPerQuery(String condition) {
		int expired = expire(condition);
		cleanUp(this.cleaner, this.table);
		assertThat(this.examinedRows).isNotEmpty().allMatch((rows) -> rows < 1000);
		assertThat(count("dlock_locks")).isEqualTo(ROWS - expired);
		assertThat(count("dlock_fence")).isZero();
	}

	@Test
	void cleanupRetriesTheFenceRowsOfDeletedLocks() throws SQLException {
		expire("MOD(version, 2000) = 1");
		doThrow(new SQLException("Deadlock")).doCallRealMethod()
			.when(this.table.connection)
			.execute(any(), startsWith("DELETE FROM dlock_fence"), any());
		cleanUp(this.cleaner, this.table);
		assertThat(count("dlock_fence")).isZero();
	}

	@Test
	void cleanupUsesTheConfiguredFenceTable() {
		expire("MOD(version, 2000) = 1");
		this.database.execute("ALTER TABLE dlock_fence RENAME TO shop_fence");
		cleanUp(new TableCleaner(new JdbcStoreSettings(this.dataSource, "dlock_locks", "shop_fence",
				Duration.ofHours(1), SchemaInitializationMode.NEVER, Duration.ofHours(1)), new RecordingListener()),
				this.table);
		assertThat(count("shop_fence")).isZero();
	}

	@Test
	void nextCleanupResumesAfterARangeThatCannotBeDeleted() {
		expire("MOD(version, 2000) = 1");
		this.database.execute("CREATE TABLE child (id VARCHAR(64) REFERENCES dlock_locks) AS SELECT '10001'");
		cleanUp(this.cleaner, this.table);
		cleanUp(this.cleaner, this.table);
		assertThat(count("dlock_locks")).isEqualTo(ROWS - 2);
		this.database.execute("DROP TABLE child");
		cleanUp(this.cleaner, this.table);
		assertThat(count("dlock_locks")).isEqualTo(ROWS - 3);
	}

	/** Runs one cleanup without its delays, and returns the number of steps. */
	static int cleanUp(TableCleaner cleaner, LockTable table) {
		int steps = 1;
		for (long delay = cleaner.run(table); delay != TableCleaner.INTERVAL_NANOS; delay = cleaner.run(table)) {
			steps++;
			assertThat(delay).isPositive();
			assertThat(steps).isLessThan(20);
		}
		return steps;
	}

	private int expire(String condition) {
		this.database.update("INSERT INTO dlock_fence SELECT id, 1, 1 FROM dlock_locks WHERE " + condition);
		return this.database.update("UPDATE dlock_locks SET delete_after = '2000-01-01' WHERE " + condition);
	}

	private int count(String table) {
		return this.database.queryForObject("SELECT COUNT(*) FROM " + table, Integer.class);
	}

}
