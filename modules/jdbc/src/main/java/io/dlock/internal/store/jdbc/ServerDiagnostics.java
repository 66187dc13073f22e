package io.dlock.internal.store.jdbc;

import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import java.util.Objects;

import io.dlock.internal.sql.SqlErrors;
import io.dlock.internal.sql.StoreDialect.ActivityQuery;
import io.dlock.internal.sql.StoreDialect.StatementOption;
import io.dlock.internal.store.StoreListener;
import io.dlock.internal.store.StoredText;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds out what has happened to the database server since an earlier connection.
 */
record ServerDiagnostics(StoreConnection connection, String table, StoreListener listener) {

	private static final Logger logger = LoggerFactory.getLogger(ServerDiagnostics.class);

	/**
	 * Returns a value that identifies the server process, or an empty string if it is
	 * unknown. The query refers to the lock table so that a proxy that routes statements
	 * sends it to the primary.
	 */
	String serverIdentity() throws SQLException {
		String sql = "SELECT %s, COUNT(*) FROM %s WHERE 1 = 0".formatted(this.connection.dialect.serverIdentity(),
				this.table);
		try (Statement statement = this.connection.execute(sql, List.of()); ResultSet row = statement.getResultSet()) {
			return row.next() ? String.valueOf(row.getString(1)) : "";
		}
		catch (SQLException ex) {
			rethrowUnlessDenied(ex);
			return "";
		}
	}

	/** Returns a value that changes with a failover, or an empty string. */
	String datasetIdentity() throws SQLException {
		String sql = "SELECT " + this.connection.dialect.datasetIdentity();
		try (Statement statement = this.connection.execute(sql, List.of()); ResultSet row = statement.getResultSet()) {
			return row.next() ? Objects.toString(row.getString(1), "") : "";
		}
		catch (SQLException ex) {
			// Managed services such as Aurora reject the query with various errors.
			if (!this.connection.isAlive(-1)) {
				throw ex;
			}
			return "";
		}
	}

	/**
	 * Fails while the server is still executing a statement from an earlier connection of
	 * this instance. No timeout ends a commit that waits for a synchronous standby, so
	 * every reconnect would otherwise leave another session behind.
	 */
	void assertNoAbandonedStatement() throws SQLException {
		ActivityQuery query = this.connection.dialect.activityQuery(this.table, this.connection.statementComment);
		if (query == null) {
			return;
		}
		try (Statement statement = this.connection.prepareAndExecute(StatementOption.AS_LOGIN_USER, query.sql(),
				List.of()); ResultSet running = statement.getResultSet()) {
			while (running.next()) {
				if (String.valueOf(running.getString("info")).contains(query.marker())) {
					// Without an SQL state, this does not count as a rejected login.
					throw new SQLException("The server is still executing an earlier statement, which is waiting for: "
							+ running.getString("state"));
				}
			}
		}
		catch (SQLException ex) {
			rethrowUnlessDenied(ex);
		}
	}

	/**
	 * Diagnostic queries are optional, because hardening scripts revoke access to them.
	 */
	private void rethrowUnlessDenied(SQLException ex) throws SQLException {
		if (!SqlErrors.isAccessDenied(ex)) {
			throw ex;
		}
		this.listener.log(() -> logger.debug("Skipped a diagnostic query that the database denied: {}",
				StoredText.toLogLine(ex.getMessage())));
	}

}
