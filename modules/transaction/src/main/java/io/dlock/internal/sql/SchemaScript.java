package io.dlock.internal.sql;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Objects;

import io.dlock.internal.sql.TableCreator.Table;

/**
 * The DDL script for one kind of database. The scripts in the jar are the only definition
 * of dlock's tables. Instances are immutable.
 */
public final class SchemaScript {

	private static final String CREATE = "CREATE TABLE IF NOT EXISTS ";

	private final String location;

	private SchemaScript(String platform) {
		// Users refer to this class path location, so it must not follow the package.
		this.location = "io/dlock/jdbc/schema-%s.sql".formatted(platform);
	}

	/**
	 * Returns the script for a database.
	 * @param connection a connection to the database
	 * @return the script
	 * @throws SQLException if the metadata of the connection cannot be read
	 */
	public static SchemaScript of(Connection connection) throws SQLException {
		return new SchemaScript(Dialect.of(connection).platform());
	}

	/**
	 * Returns the idempotent statement that creates a table.
	 * @param table the table to create
	 * @param name the name of the table, optionally qualified with its schema
	 * @return the statement
	 */
	public String createTable(Table table, String name) {
		return CREATE + name + " " + definition(table);
	}

	/** Returns the type and constraints of a column, such as {@code BIGINT NOT NULL}. */
	String columnDefinition(Table table, String column) {
		return definition(table).replaceFirst("(?s).*?\\s" + column + "\\s+([^,]+),.*", "$1");
	}

	/** Returns the part of a table's statement that follows its name. */
	private String definition(Table table) {
		String defaultName = (table == Table.LOCKS) ? "dlock_locks" : "dlock_fence";
		String start = CREATE + defaultName + " ";
		for (String statement : read().replaceAll("--.*", "").split(";", -1)) {
			String sql = statement.strip();
			if (sql.startsWith(start)) {
				return sql.substring(start.length());
			}
		}
		throw new IllegalStateException(this + " does not define the table " + defaultName);
	}

	private String read() {
		try (InputStream script = SchemaScript.class.getResourceAsStream("/" + this.location)) {
			return new String(Objects.requireNonNull(script, () -> this + " is missing").readAllBytes(),
					StandardCharsets.UTF_8);
		}
		catch (IOException ex) {
			throw new UncheckedIOException("Failed to read " + this, ex);
		}
	}

	/** Returns the location of the script, as Spring's resource loaders accept it. */
	@Override
	public String toString() {
		return "classpath:" + this.location;
	}

}
