package io.dlock.internal.hibernate;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Savepoint;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;

import org.hibernate.JDBCException;
import org.hibernate.StatelessSession;
import org.hibernate.dialect.Dialect;
import org.hibernate.dialect.MySQLDialect;
import org.hibernate.dialect.PostgreSQLDialect;
import org.hibernate.engine.spi.EntityEntry;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.engine.spi.SharedSessionContractImplementor;
import org.hibernate.persister.entity.EntityPersister;
import org.hibernate.resource.jdbc.spi.StatementInspector;
import org.hibernate.type.ComponentType;
import org.jspecify.annotations.Nullable;

/**
 * Selects plain values from an entity's row. It uses the session's connection and tenant,
 * but neither flushes the session nor creates an entity.
 */
record RowQuery(SessionImplementor session, EntityEntry entry, Purpose purpose) {

	/**
	 * Returns the values of attribute paths, starting at index 1, or null if the row has
	 * disappeared.
	 */
	Object @Nullable [] read(List<String> paths) {
		return this.session.doReturningWork((connection) -> select(connection, paths, lockingClause(connection)));
	}

	/**
	 * In MySQL, only a locking query sees past the transaction's snapshot. A mere fetch
	 * avoids it where possible, because its lock would block other transactions.
	 */
	private String lockingClause(Connection connection) throws SQLException {
		if (!(dialect() instanceof MySQLDialect) || this.purpose == Purpose.FETCH) {
			return "";
		}
		if (this.purpose == Purpose.WRITE) {
			return " for update";
		}
		return (connection.getTransactionIsolation() > Connection.TRANSACTION_READ_COMMITTED) ? " lock in share mode"
				: "";
	}

	/**
	 * Returns whether the current transaction is known to have written the row, for
	 * example with plain JDBC or through a trigger. Only PostgreSQL reveals that.
	 */
	boolean isWrittenByTransaction() {
		// JTA has no savepoints, and Atomikos discards a connection that requests one.
		boolean jta = this.session.getTransactionCoordinator().getTransactionCoordinatorBuilder().isJta();
		return dialect() instanceof PostgreSQLDialect && !jta && this.session.doReturningWork((connection) -> {
			try {
				return hasOwnTransactionId(connection);
			}
			catch (SQLException | JDBCException ex) {
				return false; // A view has no transaction IDs.
			}
		});
	}

	private boolean hasOwnTransactionId(Connection connection) throws SQLException {
		Savepoint savepoint = connection.setSavepoint();
		try {
			return select(connection, List.of(), " and xmin = pg_current_xact_id_if_assigned()::xid") != null;
		}
		finally {
			connection.rollback(savepoint);
			connection.releaseSavepoint(savepoint);
		}
	}

	private Object @Nullable [] select(Connection connection, List<String> paths, String suffix) {
		Map<String, Object> parameters = new HashMap<>();
		String hql = "select 0%s from %s e where %s".formatted(
				paths.stream().map((path) -> ", e." + path).collect(Collectors.joining()),
				this.entry.getPersister().getEntityName(), idCondition(parameters));
		StatementInspector inspector = this.session.getJdbcSessionContext().getStatementInspector();
		try (StatelessSession reader = this.session.getFactory()
			.withStatelessOptions()
			.connection(connection)
			.tenantIdentifier(this.session.getTenantIdentifierValue())
			.statementInspector((UnaryOperator<String>) (sql) -> Objects
				.requireNonNullElse((inspector != null) ? inspector.inspect(sql + suffix) : null, sql + suffix))
			.openStatelessSession()) {
			// Hibernate's own filter for the tenant begins with an underscore.
			List.copyOf(((SharedSessionContractImplementor) reader).getLoadQueryInfluencers().getEnabledFilterNames())
				.stream()
				.filter((name) -> !name.startsWith("_"))
				.forEach(reader::disableFilter);
			return reader.createSelectionQuery(hql, Object[].class).setProperties(parameters).uniqueResult();
		}
	}

	/** Hibernate confuses an ID class with its attribute named "id", if it has one. */
	private String idCondition(Map<String, Object> parameters) {
		EntityPersister persister = this.entry.getPersister();
		if (persister.getIdentifierPropertyName() == null && persister.getIdentifierType() instanceof ComponentType id
				&& List.of(id.getPropertyNames()).contains("id")) {
			for (int i = 0; i < id.getPropertyNames().length; i++) {
				parameters.put(id.getPropertyNames()[i], id.getPropertyValue(this.entry.getId(), i));
			}
			return parameters.keySet()
				.stream()
				.map((name) -> "e." + name + " = :" + name)
				.collect(Collectors.joining(" and "));
		}
		parameters.put("id", this.entry.getId());
		return "id(e) = :id";
	}

	private Dialect dialect() {
		return this.session.getJdbcServices().getDialect();
	}

	enum Purpose {

		/** The entity is fetched by a transaction that began under the lock. */
		FETCH,

		/** The entity is fetched by a transaction that is older than the lock. */
		FETCH_AFTER_LATE_LOCK,

		/** The row is about to be updated or deleted. */
		WRITE

	}

}
