package io.dlock.internal.sql;

import java.sql.Connection;
import java.sql.SQLException;

/**
 * When dlock creates tables that are missing.
 */
public enum SchemaInitializationMode {

	/** In every database. */
	ALWAYS,

	/** Only in an in-memory database, which is how Spring Boot defines "embedded". */
	EMBEDDED,

	/** Never. */
	NEVER;

	/**
	 * Returns whether missing tables are created in a database.
	 * @param connection a connection to the database
	 * @return whether to create missing tables
	 * @throws SQLException if the metadata of the connection cannot be read
	 */
	boolean appliesTo(Connection connection) throws SQLException {
		return this == ALWAYS || (this == EMBEDDED && connection.getMetaData().getURL().contains(":h2:mem"));
	}

}
