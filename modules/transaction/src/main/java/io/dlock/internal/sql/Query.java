package io.dlock.internal.sql;

import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;

/**
 * Executes a query with a timeout, because it blocks if another session has locked the
 * table.
 */
public interface Query {

	/** Returns the executed statement, which the caller must close. */
	Statement execute(String sql, List<?> parameters) throws SQLException;

	/** Returns the first column of each row as a string. */
	default List<String> readStrings(String sql, List<?> parameters) throws SQLException {
		try (Statement statement = execute(sql, parameters); ResultSet rows = statement.getResultSet()) {
			List<String> values = new ArrayList<>();
			while (rows.next()) {
				values.add(rows.getString(1));
			}
			return values;
		}
	}

	default boolean findsRow(String sql, List<?> parameters) throws SQLException {
		return !readStrings(sql, parameters).isEmpty();
	}

}
