package io.dlock.internal.sql;

import java.util.Collections;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link H2Dialect}.
 */
class H2DialectTests {

	private static final int ROWS = 100;

	private static final int SESSIONS = 4;

	private final String update = new H2Dialect().updateMany("locks");

	private final String url = "jdbc:h2:mem:" + UUID.randomUUID();

	private final List<SingleConnectionDataSource> connections = new CopyOnWriteArrayList<>();

	private final ExecutorService executor = Executors.newCachedThreadPool();

	private final JdbcTemplate database = connect();

	H2DialectTests() {
		this.database.execute("CREATE TABLE locks (id INT PRIMARY KEY, version INT)");
		this.database.update("INSERT INTO locks SELECT x, 0 FROM SYSTEM_RANGE(1, ?)", ROWS);
	}

	@AfterEach
	void close() {
		this.executor.shutdownNow();
		this.connections.forEach(SingleConnectionDataSource::destroy);
	}

	@ParameterizedTest
	@ValueSource(strings = { "Regular", "PostgreSQL", "MySQL", "MariaDB", "Oracle", "MSSQLServer" })
	void updateDoesNotRunItsQueryForEachRow(String mode) {
		this.database.execute("SET MODE " + mode);
		this.database.execute("SET @evaluations = 0");
		String sql = this.update.formatted("version = 1", "SET(@evaluations, @evaluations + 1) > version");
		assertThat(this.database.update(sql)).isEqualTo(ROWS);
		assertThat(this.database.queryForObject("SELECT @evaluations", Integer.class)).isBetween(ROWS, 2 * ROWS);
	}

	@Test
	void concurrentUpdatesOfOneVersionHaveOneWinner() throws Exception {
		Callable<Integer> session = this::incrementRepeatedly;
		int updates = 0;
		for (Future<Integer> result : this.executor.invokeAll(Collections.nCopies(SESSIONS, session))) {
			updates += result.get();
		}
		assertThat(this.database.queryForObject("SELECT SUM(version) FROM locks", Integer.class)).isPositive()
			.isEqualTo(updates);
	}

	private int incrementRepeatedly() {
		JdbcTemplate session = connect();
		String sql = this.update.formatted("version = ?1 + 1", "id IN (1, 2, 3) AND version = ?1");
		int updates = 0;
		for (int i = 0; i < 500; i++) {
			Integer version = session.queryForObject("SELECT MIN(version) FROM locks WHERE id <= 3", Integer.class);
			updates += session.update(sql, version);
		}
		return updates;
	}

	private JdbcTemplate connect() {
		SingleConnectionDataSource connection = new SingleConnectionDataSource(this.url, true);
		this.connections.add(connection);
		return new JdbcTemplate(connection);
	}

}
