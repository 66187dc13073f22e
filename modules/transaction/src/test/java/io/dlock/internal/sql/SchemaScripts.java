package io.dlock.internal.sql;

import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;

import javax.sql.DataSource;

import org.springframework.core.io.DefaultResourceLoader;
import org.springframework.jdbc.datasource.init.ScriptUtils;

/**
 * Creates dlock's tables from the scripts in the jar.
 */
public final class SchemaScripts {

	/** Creates only {@code dlock_fence}, in any database. */
	public static final String CREATE_FENCE_TABLE = createFenceTable();

	private SchemaScripts() {
	}

	/** Runs the whole script, as a migration tool would. */
	public static void run(DataSource dataSource) {
		try (Connection connection = dataSource.getConnection()) {
			ScriptUtils.executeSqlScript(connection,
					new DefaultResourceLoader().getResource(SchemaScript.of(connection).toString()));
		}
		catch (SQLException ex) {
			throw new IllegalStateException(ex);
		}
	}

	private static String createFenceTable() {
		try (Connection connection = DriverManager.getConnection("jdbc:h2:mem:")) {
			return SchemaScript.of(connection).createFenceTable("dlock_fence");
		}
		catch (SQLException ex) {
			throw new IllegalStateException(ex);
		}
	}

}
