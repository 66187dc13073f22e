package io.dlock.internal.sql;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;

import org.jspecify.annotations.Nullable;

/**
 * The dialect of any other database, which supports the fence but not the lock store.
 */
final class StandardSqlDialect implements Dialect {

	@Override
	public String platform() {
		return "h2"; // The fence table in that script is plain SQL.
	}

	@Override
	public String quote(String identifier) {
		return '"' + identifier + '"';
	}

	@Override
	public FenceAlgorithm fenceAlgorithm() {
		return FenceAlgorithm.STANDARD_SQL;
	}

	@Override
	public String baselineCondition() {
		return "1 = 1";
	}

	@Override
	public @Nullable AdvisoryLocks advisoryLocks(Connection connection) {
		return null;
	}

	@Override
	public void setQueryTimeout(Statement statement, int seconds) throws SQLException {
		statement.setQueryTimeout(seconds);
	}

	@Override
	public boolean isIdle(Connection connection) {
		return false;
	}

	@Override
	public boolean isAborted(Connection connection) {
		return false;
	}

	@Override
	public String databaseId(Connection connection, String table) throws SQLException {
		return String.valueOf(connection.getMetaData().getURL());
	}

	@Override
	public @Nullable String findSchema(Connection connection, String table, int timeoutSeconds) {
		return null;
	}

}
