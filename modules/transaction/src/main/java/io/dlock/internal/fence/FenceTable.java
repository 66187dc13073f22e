package io.dlock.internal.fence;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.Objects;
import java.util.stream.Collectors;

import io.dlock.internal.sql.Dialect;
import io.dlock.internal.sql.SqlErrors;
import org.jspecify.annotations.Nullable;

/**
 * The SQL statements of a {@link JdbcFence}. In every database, a commit may advance the
 * row of its lock if the lease committed last itself or the version still equals the
 * lease's baseline. Without a baseline, the row's token must be less than the lease's.
 */
final class FenceTable {

	/** How long to wait for a holder that is paused in the middle of its commit. */
	private static final int TIMEOUT_SECONDS = 10;

	/** Lets MariaDB, since 11.6.2, lock a row that changed after the snapshot began. */
	private static final String MARIADB_SETTINGS = "/*M!110602 SET STATEMENT innodb_snapshot_isolation=OFF, innodb_lock_wait_timeout=%s FOR */ "
		.formatted(TIMEOUT_SECONDS);

	private static final String SERIALIZATION_FAILURE = "40001";

	private final String name;

	FenceTable(String name) {
		this.name = name;
	}

	/** Returns the row, or null if the connection cannot provide a baseline. */
	@Nullable FenceRow readBaseline(Connection connection, String id) throws SQLException {
		// MAX yields a row even if the lock has none yet, and HAVING removes it again.
		String sql = "SELECT MAX(token), MAX(version) FROM " + this.name + " WHERE id = ? HAVING "
				+ Dialect.of(connection).baselineCondition();
		return query(connection, sql, id);
	}

	/** Returns the latest state of a row after {@link Outcome#OTHER_HOLDER}. */
	FenceRow readLatest(Connection connection, String id) throws SQLException {
		String sql = switch (Dialect.of(connection).fenceAlgorithm()) {
			case POSTGRES, STANDARD_SQL -> selectRowSql();
			case MYSQL -> MARIADB_SETTINGS + selectRowSql() + " FOR UPDATE";
		};
		return Objects.requireNonNullElse(query(connection, sql, id), FenceRow.MISSING);
	}

	private String selectRowSql() {
		return "SELECT token, version FROM " + this.name + " WHERE id = ?";
	}

	/**
	 * Increments the version of a row and locks it until the transaction ends. A new row
	 * starts with the token as its version, so that versions keep increasing even if old
	 * rows are deleted.
	 */
	Outcome advance(Connection connection, String id, long token, FenceState state) throws SQLException {
		return switch (Dialect.of(connection).fenceAlgorithm()) {
			case POSTGRES -> advanceInPostgres(connection, id, token, state);
			case MYSQL -> advanceInMySql(connection, id, token, state.baseline());
			case STANDARD_SQL -> advanceWithStandardSql(connection, id, token, state.baseline());
		};
	}

	/**
	 * Uses one round trip. The savepoint keeps the transaction usable after an error. An
	 * upsert takes no predicate locks, whereas a query would make serializable
	 * transactions under different locks conflict.
	 */
	private Outcome advanceInPostgres(Connection connection, String id, long token, FenceState state)
			throws SQLException {
		Long baseline = state.baseline();
		String sql = """
				SAVEPOINT dlock_fence;
				INSERT INTO %s AS fence (id, token, version) VALUES (?, ?, ?) ON CONFLICT (id)
				DO UPDATE SET token = EXCLUDED.token, version = fence.version + 1
				WHERE fence.token = EXCLUDED.token OR %s RETURNING txid_current();
				RELEASE SAVEPOINT dlock_fence""".formatted(this.name,
				(baseline != null) ? "fence.version = ?" : "fence.token < ?");
		try (PreparedStatement statement = prepare(connection, sql, id, token, token,
				Objects.requireNonNullElse(baseline, token))) {
			statement.execute();
			statement.getMoreResults();
			ResultSet written = statement.getResultSet();
			if (!written.next()) {
				return Outcome.OTHER_HOLDER;
			}
			state.recordWriter(written.getLong(1));
			return Outcome.ACCEPTED;
		}
		catch (SQLException ex) {
			boolean readOnly = SqlErrors.isReadOnly(ex);
			if (!readOnly && !SERIALIZATION_FAILURE.equals(ex.getSQLState())) {
				throw ex;
			}
			update(connection, "ROLLBACK TO SAVEPOINT dlock_fence; RELEASE SAVEPOINT dlock_fence");
			return (readOnly || hasMissedOwnCommit(connection, id, state)) ? Outcome.ACCEPTED : Outcome.STALE_SNAPSHOT;
		}
	}

	/**
	 * Whether a serialization failure is explained by another transaction of the same
	 * lease, such as one with {@code REQUIRES_NEW}. With {@code REPEATABLE READ} or
	 * {@code SERIALIZABLE}, PostgreSQL can neither read nor update a row that changed
	 * after the snapshot began, so this transaction has to rely on the check that the
	 * other one has passed. Its snapshot must still include the baseline.
	 */
	private boolean hasMissedOwnCommit(Connection connection, String id, FenceState state) throws SQLException {
		String sql = """
				SELECT 1 FROM unnest(?::bigint[]) writer
				WHERE NOT txid_visible_in_snapshot(writer, txid_current_snapshot()) AND txid_status(writer) = 'committed'
				AND CASE WHEN current_setting('transaction_isolation') = 'serializable' THEN true
				ELSE (SELECT COALESCE(MAX(version), 0) FROM %s WHERE id = ?) >= ? END"""
			.formatted(this.name);
		String writers = state.writers().stream().map(String::valueOf).collect(Collectors.joining(",", "{", "}"));
		try (PreparedStatement statement = prepare(connection, sql, writers, id,
				Objects.requireNonNullElse(state.baseline(), 0L)); ResultSet row = statement.executeQuery()) {
			return row.next();
		}
	}

	/**
	 * InnoDB updates the latest version of a row regardless of the snapshot, so a plain
	 * query has to reveal whether the snapshot is older than the lock.
	 */
	private Outcome advanceInMySql(Connection connection, String id, long token, @Nullable Long baseline)
			throws SQLException {
		try {
			// Takes an exclusive lock immediately. A failed INSERT would take a shared
			// lock, and an UPDATE of a missing row a gap lock. Both cause deadlocks.
			update(connection, MARIADB_SETTINGS + "INSERT INTO " + this.name
					+ " (id, token, version) VALUES (?, 0, 0) ON DUPLICATE KEY UPDATE id = id", id);
		}
		catch (SQLException ex) {
			if (SqlErrors.isReadOnly(ex)) {
				return Outcome.ACCEPTED;
			}
			throw ex;
		}
		FenceRow snapshot = Objects.requireNonNullElse(query(connection, MARIADB_SETTINGS + selectRowSql(), id),
				FenceRow.MISSING);
		if (baseline != null && snapshot.version() < baseline) {
			return Outcome.STALE_SNAPSHOT;
		}
		String sql = MARIADB_SETTINGS + "UPDATE " + this.name
				+ " SET token = ?, version = IF(version = 0, ?, version + 1)"
				+ " WHERE id = ? AND (token = ? OR (version = ? AND token < ?))";
		long expected = Objects.requireNonNullElse(baseline, snapshot.version());
		if (update(connection, sql, token, token, id, token, expected, token)) {
			return Outcome.ACCEPTED;
		}
		// Without a baseline, an earlier holder's commit may have preceded the lease.
		boolean staleSnapshot = baseline == null && readLatest(connection, id).token() < token;
		return staleSnapshot ? Outcome.STALE_SNAPSHOT : Outcome.OTHER_HOLDER;
	}

	private Outcome advanceWithStandardSql(Connection connection, String id, long token, @Nullable Long baseline)
			throws SQLException {
		try {
			if (baseline == null || baseline == 0) {
				update(connection, "INSERT INTO " + this.name + " (id, token, version) VALUES (?, ?, ?)", id, token,
						token);
				return Outcome.ACCEPTED;
			}
		}
		catch (SQLException ex) {
			// A constraint violation means that the row exists.
			if (!SqlErrors.isConstraintViolation(ex)) {
				throw ex;
			}
		}
		String sql = "UPDATE %s SET token = ?, version = version + 1 WHERE id = ? AND (token = ? OR %s)"
			.formatted(this.name, (baseline != null) ? "version = ?" : "token < ?");
		boolean updated = update(connection, sql, token, id, token, Objects.requireNonNullElse(baseline, token));
		return updated ? Outcome.ACCEPTED : Outcome.OTHER_HOLDER;
	}

	private static @Nullable FenceRow query(Connection connection, String sql, String id) throws SQLException {
		try (PreparedStatement statement = prepare(connection, sql, id); ResultSet row = statement.executeQuery()) {
			return row.next() ? FenceRow.from(row) : null;
		}
	}

	/** Returns whether the statement changed a row. */
	private static boolean update(Connection connection, String sql, Object... values) throws SQLException {
		try (PreparedStatement statement = prepare(connection, sql, values)) {
			return statement.executeUpdate() > 0;
		}
	}

	private static PreparedStatement prepare(Connection connection, String sql, Object... values) throws SQLException {
		PreparedStatement statement = connection.prepareStatement(sql);
		Dialect.of(connection).setQueryTimeout(statement, TIMEOUT_SECONDS);
		for (int i = 0; i < values.length; i++) {
			statement.setObject(i + 1, values[i]);
		}
		return statement;
	}

	/** The result of an attempt to advance a row. */
	enum Outcome {

		/** The transaction may commit. A read-only one has nothing to protect. */
		ACCEPTED,

		/** Another holder has committed since the lease began to read. */
		OTHER_HOLDER,

		/** The transaction's snapshot does not include a commit under the lock. */
		STALE_SNAPSHOT

	}

}
