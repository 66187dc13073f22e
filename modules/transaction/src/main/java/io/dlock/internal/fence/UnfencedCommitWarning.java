package io.dlock.internal.fence;

import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;

import javax.sql.DataSource;

import io.dlock.internal.fence.Fence.Result;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.jdbc.datasource.JdbcTransactionObjectSupport;
import org.springframework.jdbc.datasource.LazyConnectionDataSourceProxy;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.support.DefaultTransactionStatus;

/**
 * Logs a warning the first time that a transaction manager commits a writable database
 * transaction under a lock without being fenced. Only the application knows whether that
 * is intended, so each manager has a logger that can be disabled separately. This class
 * is thread-safe.
 */
public final class UnfencedCommitWarning {

	private final Object manager;

	private final String managerName;

	private final String optIn;

	private final AtomicBoolean logged = new AtomicBoolean();

	/**
	 * Creates the warning for a manager.
	 * @param optIn the setting that fences a data source that is not a plain pool
	 */
	public UnfencedCommitWarning(Object manager, String managerName, String optIn) {
		this.optIn = optIn;
		this.manager = manager;
		this.managerName = managerName;
	}

	/**
	 * Inspects a transaction that is about to commit, without accessing the database.
	 * @param key the key of one of the transaction's locks
	 * @param results the results of all fences
	 */
	public void logIfUnfenced(TransactionExecution transaction, String key, Set<Result> results) {
		if (!isUnfenced(transaction, results) || this.logged.getAndSet(true)) {
			return;
		}
		Logger logger = LoggerFactory.getLogger(GateHealth.LOGGER_PREFIX + this.managerName);
		String name = transaction.getTransactionName();
		DataSource dataSource = TransactionResources.dataSource(this.manager);
		String obstacle = (dataSource != null) ? PlainPool.findObstacle(dataSource) : null;
		String remedy = (obstacle != null)
				? """
						By default, dlock fences only a plain pool, but this DataSource is not one: %s. If each of its connections \
						is one session of one database, and dlock may borrow one before a transaction, set %s"""
					.formatted(obstacle, this.optIn)
				: """
						Set dlock.fence.table. Configure a custom EntityManagerFactory with a DataSource and a JpaVendorAdapter. \
						JTA transactions cannot be fenced, nor can those whose manager hides its connection from Spring""";
		logger.warn(
				"""
						Transaction '{}' of manager '{}' ran under lock '{}' but was not fenced, so a delayed commit can overwrite \
						the next holder's work. {}. A table applies to the primary DataSource, or to those in \
						dlock.fence.data-sources. If this manager needs no fencing, set logging.level.{}=off""",
				name.isEmpty() ? "(unnamed)" : name, this.managerName, key, remedy, logger.getName());
	}

	private boolean isUnfenced(TransactionExecution transaction, Set<Result> results) {
		if (!(transaction instanceof DefaultTransactionStatus status) || status.isReadOnly()
				|| status.isRollbackOnly()) {
			return false;
		}
		ConnectionHolder holder = TransactionResources.connectionHolder(status);
		if (holder == null) {
			// Any connection that a fence has found belongs to an outer transaction.
			return status.getTransaction() instanceof JdbcTransactionObjectSupport
					|| status.getTransaction().getClass().getName().startsWith("org.springframework.transaction.jta.");
		}
		return results.stream().allMatch(Result.NOT_APPLICABLE::equals) && !isUnfetched(holder);
	}

	private boolean isUnfetched(ConnectionHolder holder) {
		// Without the lazy proxy, requesting the connection could make JPA acquire one.
		return TransactionResources.dataSource(this.manager) instanceof LazyConnectionDataSourceProxy
				&& TransactionResources.isUnfetched(holder.getConnection());
	}

}
