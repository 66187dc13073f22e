package io.dlock.internal.hibernate;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Savepoint;
import java.util.Arrays;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.stream.Collectors;

import org.hibernate.CacheMode;
import org.hibernate.SessionFactory;
import org.hibernate.StatelessSession;
import org.hibernate.dialect.PostgreSQLDialect;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.engine.spi.SharedSessionContractImplementor;
import org.hibernate.persister.entity.EntityPersister;
import org.hibernate.type.BasicType;
import org.hibernate.type.CompositeType;
import org.hibernate.type.Type;
import org.jspecify.annotations.Nullable;

/**
 * Runs queries on the connection of the application's session without affecting that
 * session or its transaction, even if a query fails. It uses a stateless session, which
 * neither flushes nor invokes entity callbacks.
 */
final class StatelessSessionRunner {

	/** Oracle's limit for a list of values. */
	private static final int BATCH_SIZE = 1000;

	/** The types that have been read before, in any session. */
	private static final Set<EntityPersister> readableTypes = Collections
		.synchronizedSet(Collections.newSetFromMap(new WeakHashMap<>()));

	private final SessionImplementor session;

	StatelessSessionRunner(SessionImplementor session) {
		this.session = session;
	}

	/** Passes items to an action, in batches with the same entity type and path. */
	<T> void run(List<T> items, Function<T, LoadedEntity> entity, Function<T, String> path,
			BiConsumer<StatelessSession, List<T>> action) {
		if (items.isEmpty()) {
			return;
		}
		Map<String, List<T>> byType = items.stream()
			.collect(Collectors.groupingBy(
					(item) -> entity.apply(item).persister.getEntityName() + "#" + path.apply(item), LinkedHashMap::new,
					Collectors.toList()));
		boolean hasLob = byType.values()
			.stream()
			.flatMap((batch) -> Arrays.stream(entity.apply(batch.get(0)).persister.getPropertyTypes()))
			.anyMatch(StatelessSessionRunner::hasLob);
		SessionFactory factory = this.session.getFactory();
		// An exception that passed through the application's session would doom its
		// transaction.
		RuntimeException failure = this.session.<@Nullable RuntimeException>doReturningWork((connection) -> {
			try (OwnTransaction transaction = begin(connection, hasLob);
					StatelessSession stateless = factory.withStatelessOptions()
						.connection(connection)
						.tenantIdentifier(this.session.getTenantIdentifierValue())
						.openStatelessSession()) {
				bypassCache((SharedSessionContractImplementor) stateless);
				for (List<T> all : byType.values()) {
					for (int from = 0; from < all.size(); from += BATCH_SIZE) {
						List<T> batch = all.subList(from, Math.min(all.size(), from + BATCH_SIZE));
						runSafely(connection, entity.apply(batch.get(0)).persister,
								() -> action.accept(stateless, batch));
					}
				}
				return null;
			}
			catch (RuntimeException ex) {
				return ex;
			}
		});
		if (failure != null) {
			throw failure;
		}
	}

	/**
	 * An entity that only receives the result of a native query may have no table. In
	 * PostgreSQL, the failed query would abort the application's transaction.
	 */
	private void runSafely(Connection connection, EntityPersister type, Runnable queries) throws SQLException {
		boolean mayAbort = !readableTypes.contains(type) && !connection.getAutoCommit()
				&& this.session.getJdbcServices().getDialect() instanceof PostgreSQLDialect
				&& !this.session.getTransactionCoordinator().getTransactionCoordinatorBuilder().isJta();
		Savepoint savepoint = mayAbort ? connection.setSavepoint() : null;
		try {
			queries.run();
			readableTypes.add(type);
		}
		catch (RuntimeException ex) {
			if (savepoint != null) {
				connection.rollback(savepoint);
			}
			throw ex;
		}
		finally {
			if (savepoint != null) {
				connection.releaseSavepoint(savepoint);
			}
		}
	}

	/** Hibernate 6 always does, and rejects any attempt to set the mode. */
	private static void bypassCache(SharedSessionContractImplementor stateless) {
		if (stateless.getCacheMode() != CacheMode.IGNORE) {
			stateless.setCacheMode(CacheMode.IGNORE);
		}
	}

	private static boolean hasLob(Type type) {
		return (type instanceof BasicType<?> basic && basic.getJdbcType().isLob())
				|| (type instanceof CompositeType embedded
						&& Arrays.stream(embedded.getSubtypes()).anyMatch(StatelessSessionRunner::hasLob));
	}

	/**
	 * Outside a transaction, a pool without auto-commit would let the queries use the
	 * snapshot of an earlier query, and pass it on to the next transaction. PostgreSQL
	 * reads large objects only without auto-commit.
	 */
	private @Nullable OwnTransaction begin(Connection connection, boolean hasLob) throws SQLException {
		if (this.session.isTransactionInProgress()) {
			return null;
		}
		if (!connection.getAutoCommit()) {
			connection.commit();
			return connection::commit;
		}
		if (hasLob) {
			connection.setAutoCommit(false);
			return () -> connection.setAutoCommit(true);
		}
		return null;
	}

	private interface OwnTransaction extends AutoCloseable {

		@Override
		void close() throws SQLException;

	}

}
