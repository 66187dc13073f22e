package io.dlock.internal.sql;

import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;

/**
 * Executes a query with a timeout, because it blocks if another session has locked the
 * table.
 */
public interface Query {

	/** Returns the executed statement, which the caller must close. */
	Statement execute(String sql, List<String> parameters) throws SQLException;

	default boolean findsRow(String sql, List<String> parameters) throws SQLException {
		try (Statement statement = execute(sql, parameters)) {
			return statement.getResultSet().next();
		}
	}

}
