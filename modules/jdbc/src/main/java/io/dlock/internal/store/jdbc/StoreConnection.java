package io.dlock.internal.store.jdbc;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Instant;
import java.util.Collection;
import java.util.List;

import io.dlock.internal.sql.Dialect;
import io.dlock.internal.sql.Query;
import io.dlock.internal.sql.SqlErrors;
import io.dlock.internal.sql.StoreDialect;
import io.dlock.internal.sql.StoreDialect.StatementOption;
import org.jspecify.annotations.Nullable;

/**
 * Executes statements on a connection of the store, and tracks whether that connection is
 * still usable. An instance is used by one thread at a time.
 * <p>
 * The connection is in auto-commit mode, so no row stays locked between two statements,
 * where a process pause would block every other instance.
 */
final class StoreConnection implements Query, AutoCloseable {

	private static final int VALIDATION_TIMEOUT_SECONDS = 2;

	final Connection jdbc;

	final StoreDialect dialect;

	/** The settings of the data source before the connection was opened, if known. */
	final @Nullable Object settings;

	/** Identifies this instance's statements for {@link ServerDiagnostics}. */
	final String statementComment;

	/** See {@link #pollDenied()}. */
	private boolean denied;

	private long lastUsedNanos = System.nanoTime();

	/**
	 * Takes ownership of a connection, and initializes its session.
	 * @param instanceId labels the session, for example in {@code pg_stat_activity}
	 */
	StoreConnection(Connection jdbc, String instanceId, @Nullable Object settings) throws SQLException {
		if (!(Dialect.of(jdbc) instanceof StoreDialect storeDialect)) {
			throw new IllegalStateException(
					"Unsupported database '%s'. Locks can be stored in PostgreSQL, MySQL, MariaDB, H2 or Redis"
						.formatted(jdbc.getMetaData().getDatabaseProductName()));
		}
		this.jdbc = jdbc;
		this.settings = settings;
		this.dialect = storeDialect;
		this.statementComment = storeDialect.initializeSession(instanceId, jdbc);
	}

	@Override
	public Statement execute(String sql, List<?> parameters) throws SQLException {
		return execute(StatementOption.MAY_BLOCK, sql, parameters);
	}

	int update(StatementOption option, String sql, Collection<?> values) throws SQLException {
		try (Statement statement = execute(option, sql, values)) {
			return statement.getUpdateCount();
		}
	}

	/** Executes a statement, which the caller must close. */
	Statement execute(StatementOption option, String sql, Collection<?> values) throws SQLException {
		this.lastUsedNanos = System.nanoTime();
		try {
			return prepareAndExecute(option, sql + this.statementComment, values);
		}
		catch (SQLException ex) {
			throw recordFailure(ex);
		}
	}

	/** Notes a failure for {@link #pollDenied()}, and returns it. */
	SQLException recordFailure(SQLException failure) {
		this.denied |= SqlErrors.isAccessDenied(failure) || SqlErrors.isReadOnly(failure);
		return failure;
	}

	Statement prepareAndExecute(StatementOption option, String sql, Collection<?> values) throws SQLException {
		PreparedStatement statement = this.jdbc.prepareStatement(this.dialect.applyOption(sql, option));
		try {
			int index = 0;
			for (Object value : values) {
				statement.setObject(++index,
						(value instanceof Instant time) ? this.dialect.timestampParameter(time) : value);
			}
			this.dialect.execute(statement, option, sql);
			return statement;
		}
		catch (SQLException ex) {
			statement.close();
			throw ex;
		}
	}

	/**
	 * Returns whether a statement has failed since the last call because the user lacks
	 * access or the server is read-only. A new connection may not have that problem.
	 */
	boolean pollDenied() {
		boolean result = this.denied;
		this.denied = false;
		return result;
	}

	/**
	 * Returns whether the connection works. It is only validated if it has been idle for
	 * longer than the given time, during which a server or firewall may have closed it.
	 */
	boolean isAlive(long maxIdleNanos) throws SQLException {
		if (System.nanoTime() - this.lastUsedNanos <= maxIdleNanos) {
			return true;
		}
		this.lastUsedNanos = System.nanoTime();
		return this.jdbc.isValid(VALIDATION_TIMEOUT_SECONDS);
	}

	/**
	 * Returns whether the connection is still usable after a failure. After a failover,
	 * it can be alive but connected to a server that has become a replica.
	 */
	boolean isUsableAfter(SQLException failure) throws SQLException {
		return !SqlErrors.isReadOnly(failure) && isAlive(0);
	}

	@Override
	public void close() {
		try {
			this.jdbc.close();
		}
		catch (SQLException | RuntimeException ex) {
			// The connection is already broken.
		}
	}

}
