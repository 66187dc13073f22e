package io.dlock.internal.sql;

import java.sql.Connection;
import java.sql.SQLException;

/**
 * Creates a table from the {@link SchemaScript} if {@code dlock.jdbc.initialize-schema}
 * permits it. No other class creates tables. In PostgreSQL and H2, the statement fails
 * despite {@code IF NOT EXISTS} if another instance creates the table at the same time,
 * so callers look for the table again after a failure.
 */
public record TableCreator(SchemaInitializationMode mode, Connection connection, Ddl ddl) {

	/** Returns {@code false} if the mode forbids creating the table. */
	public boolean create(Table table, String name) throws SQLException {
		if (!this.mode.appliesTo(this.connection)) {
			return false;
		}
		this.ddl.execute(SchemaScript.of(this.connection).createTable(table, name));
		return true;
	}

	/** The tables of dlock. */
	public enum Table {

		LOCKS, FENCE

	}

	/** Executes a statement on the connection, with the caller's timeout. */
	public interface Ddl {

		void execute(String sql) throws SQLException;

	}

}
