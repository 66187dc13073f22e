package io.dlock.internal.fence;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import java.util.Locale;

import javax.sql.DataSource;

import com.zaxxer.hikari.HikariDataSource;
import io.dlock.internal.sql.Dialect;
import io.dlock.internal.sql.SchemaInitializationMode;
import io.dlock.internal.sql.SchemaScript;
import io.dlock.internal.sql.SqlErrors;
import io.dlock.internal.sql.TableCreator;
import io.dlock.internal.sql.TableCreator.Table;
import io.dlock.internal.sql.TableValidator;
import io.dlock.internal.store.StoredText;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import org.springframework.boot.context.properties.source.InvalidConfigurationPropertyValueException;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.jdbc.BadSqlGrammarException;
import org.springframework.jdbc.core.ArgumentPreparedStatementSetter;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;
import org.springframework.util.ClassUtils;

/**
 * Verifies the table of {@code dlock.fence.table} at startup. The {@link TableCreator}
 * adds it if it is missing, and the {@link TableValidator} checks its definition.
 */
public final class FenceTableVerifier {

	private static final Logger logger = LoggerFactory.getLogger(FenceTableVerifier.class);

	private static final int QUERY_TIMEOUT_SECONDS = 5;

	private final DataSource dataSource;

	private final String table;

	private final SchemaInitializationMode mode;

	public FenceTableVerifier(DataSource dataSource, String table, SchemaInitializationMode mode) {
		this.dataSource = dataSource;
		this.table = table;
		this.mode = mode;
	}

	/**
	 * Fails startup if the database is reachable but has no usable table. An unreachable
	 * database only causes a warning.
	 * @return the name by which transactions refer to the table
	 */
	public String verify() {
		// Not DataSourceUtils: a bean that acquires a lock during its initialization
		// triggers this method inside its transaction, which must not be committed here.
		try (Connection connection = this.dataSource.getConnection()) {
			boolean autoCommit = connection.getAutoCommit();
			connection.setAutoCommit(true); // Also commits the pool's setup.
			try {
				verifyOrCreate(connection);
				validate(connection);
				// A transaction may change its search_path or catalog before it commits.
				return isSinglePool(this.dataSource) ? Dialect.qualify(connection, this.table, QUERY_TIMEOUT_SECONDS)
						: this.table;
			}
			finally {
				connection.setAutoCommit(autoCommit); // Tomcat's pool does not reset it.
			}
		}
		catch (InvalidConfigurationPropertyValueException ex) {
			throw ex;
		}
		catch (SQLException | RuntimeException ex) {
			logger.warn(
					"Could not verify fence table {} at startup. Transactions under a lock will use it"
							+ " without a check of its definition: {}",
					this.table, StoredText.toLogLine(NestedExceptionUtils.getMostSpecificCause(ex).getMessage()));
			return this.table;
		}
	}

	private void verifyOrCreate(Connection connection) throws SQLException {
		if (findReadFailure(connection) == null) {
			return;
		}
		String explanation = tryCreate(connection);
		// A failure to create the table is harmless if another instance has succeeded.
		String failure = findReadFailure(connection);
		if (failure != null) {
			throw new InvalidConfigurationPropertyValueException("dlock.fence.table", this.table,
					("The table cannot be read in database %s (%s), and %s. Create it there as the script %s defines"
							+ " dlock_fence. To fence a different DataSource, set dlock.fence.data-sources.")
						.formatted(connection.getCatalog(), failure, explanation, SchemaScript.of(connection)));
		}
	}

	private void validate(Connection connection) throws SQLException {
		try {
			new TableValidator(Runnable::run).validate(connection,
					(sql, parameters) -> execute(connection, sql, parameters), Table.FENCE, this.table);
		}
		catch (SQLException ex) {
			if (SqlErrors.isUnsafeTable(ex)) {
				throw new InvalidConfigurationPropertyValueException("dlock.fence.table", this.table,
						"In database %s: %s".formatted(connection.getCatalog(), ex.getMessage()));
			}
			throw ex;
		}
	}

	/** If the query fails, its statement is closed with the connection. */
	private static Statement execute(Connection connection, String sql, List<?> parameters) throws SQLException {
		PreparedStatement statement = connection.prepareStatement(sql);
		Dialect.of(connection).setQueryTimeout(statement, QUERY_TIMEOUT_SECONDS);
		new ArgumentPreparedStatementSetter(parameters.toArray()).setValues(statement);
		statement.execute();
		return statement;
	}

	private @Nullable String findReadFailure(Connection connection) {
		try {
			new JdbcTemplate(new SingleConnectionDataSource(connection, true)).execute((Statement statement) -> {
				Dialect.of(connection).setQueryTimeout(statement, QUERY_TIMEOUT_SECONDS);
				return statement.execute("SELECT id, token, version FROM " + this.table + " WHERE 1 = 0");
			});
			return null;
		}
		catch (BadSqlGrammarException ex) {
			return String.valueOf(ex.getMostSpecificCause().getMessage());
		}
	}

	/** Returns the explanation to report if the table is still unusable afterwards. */
	private String tryCreate(Connection connection) {
		try (Statement statement = connection.createStatement()) {
			Dialect.of(connection).setQueryTimeout(statement, QUERY_TIMEOUT_SECONDS);
			return new TableCreator(this.mode, connection, statement::execute).create(Table.FENCE, this.table)
					? "dlock does not alter existing tables"
					: "dlock.jdbc.initialize-schema is '" + this.mode.name().toLowerCase(Locale.ROOT) + "'";
		}
		catch (SQLException ex) {
			return "it could not be created (" + ex.getMessage() + ")";
		}
	}

	/**
	 * Whether all connections are known to lead to one database. Any other data source
	 * may be a router whose targets keep the table in differently named schemas.
	 * {@code isWrapperFor} cannot detect a router, because routers delegate it to their
	 * target.
	 */
	private static boolean isSinglePool(@Nullable DataSource dataSource) {
		if (dataSource instanceof DelegatingDataSource proxy) {
			return isSinglePool(proxy.getTargetDataSource());
		}
		return ClassUtils.isPresent("com.zaxxer.hikari.HikariDataSource", FenceTableVerifier.class.getClassLoader())
				&& dataSource instanceof HikariDataSource;
	}

}
