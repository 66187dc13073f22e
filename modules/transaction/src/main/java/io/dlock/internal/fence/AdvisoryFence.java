package io.dlock.internal.fence;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLTransactionRollbackException;
import java.sql.Statement;
import java.util.Collection;
import java.util.List;

import io.dlock.Lease;
import io.dlock.internal.sql.AdvisoryLocks;
import io.dlock.internal.sql.Dialect;
import io.dlock.internal.sql.SqlErrors;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

import org.springframework.core.PriorityOrdered;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * A fence that runs the statements of {@link AdvisoryLocks} on JDBC connections. With
 * them, the server ends a committing session that stays silent for one TTL, because its
 * host may have vanished. {@link GateHealth} decides what a failed statement means. This
 * class is thread-safe.
 */
abstract sealed class AdvisoryFence implements Fence permits CommitGate, IdleTimeout {

	final GateHealth health;

	/** The setting that fences untested connections, or null if it is set. */
	private final @Nullable String optIn;

	AdvisoryFence(GateHealth health, @Nullable String optIn) {
		this.health = health;
		this.optIn = optIn;
	}

	@Override
	public boolean prepareWithoutConnection(Collection<? extends Lease> leases) {
		return false;
	}

	@Override
	public boolean isDefault() {
		return this.optIn != null;
	}

	@Override
	public Result beforeCommit(Commit commit, Connection connection) throws SQLException {
		AdvisoryLocks locks = findLocks(connection);
		if (locks == null) {
			String untested = findUntested(connection);
			if (untested != null) {
				this.health
					.warnOnce("dlock has not been tested with " + untested + ". If that class passes every statement"
							+ " and commit unchanged to one session, set " + this.optIn);
			}
			else {
				this.health.onUnknownDriver(connection.getMetaData().getDriverName(),
						"H2".equals(connection.getMetaData().getDatabaseProductName()));
			}
			return Result.UNSUPPORTED;
		}
		return beforeCommit(commit, connection, locks);
	}

	abstract Result beforeCommit(Commit commit, Connection connection, AdvisoryLocks locks) throws SQLException;

	/** Sets the idle timeout and locks the keys, until the transaction ends. */
	Result lock(Commit commit, Connection connection, AdvisoryLocks locks, List<String> keys) throws SQLException {
		String database = database(connection);
		SessionUnlock unlock = new SessionUnlock(connection, locks.unlockSql(keys, false));
		if (locks.belongToSession()) {
			if (!TransactionResources.keepsConnectionForCallbacks(commit.transaction())) {
				this.health.warnOnce("the manager returns its connection before dlock could release an advisory lock");
				return Result.UNSUPPORTED;
			}
			TransactionSynchronizationManager.registerSynchronization(unlock);
		}
		try {
			verifyOnce(locks, connection);
			locks.lock(connection, keys, GateHealth.idleSeconds(commit.leases()));
			unlock.sql = locks.unlockSql(keys, true);
			return Result.GATED;
		}
		catch (SQLException ex) {
			handleFailure(connection, database, commit.leases(), true, ex);
			unlock.sql = null; // It would fail as well, and close the connection.
			return Result.UNSUPPORTED;
		}
	}

	private @Nullable String findUntested(Connection connection) throws SQLException {
		return isDefault() ? TestedConnections.findUntested(connection) : null;
	}

	@Nullable AdvisoryLocks findLocks(Connection connection) throws SQLException {
		AdvisoryLocks locks = (findUntested(connection) == null) ? Dialect.of(connection).advisoryLocks(connection)
				: null;
		onSupport(locks != null);
		return (locks != null && this.health.isDisabled(database(connection))) ? null : locks;
	}

	/** Reports whether a connection has advisory locks. */
	void onSupport(boolean supported) {
	}

	void verifyOnce(AdvisoryLocks locks, Connection connection) throws SQLException {
		String database = database(connection);
		if (!this.health.isVerified(database)) {
			locks.verifySupport(connection);
			this.health.onVerified(database);
		}
	}

	/** Advisory locks do not depend on a schema, just as a qualified table does not. */
	static String database(Connection connection) throws SQLException {
		return Dialect.of(connection).databaseId(connection, ".");
	}

	/**
	 * Returns normally if the transaction can only proceed without advisory locks.
	 * @throws SQLTransactionRollbackException if the transaction must not commit, even if
	 * it goes on without the lock
	 */
	void handleFailure(Connection connection, String database, List<? extends Lease> leases, boolean inTransaction,
			SQLException failure) throws SQLException {
		// HikariCP closes a connection whose server reports an unsupported feature.
		boolean closed = connection.isClosed();
		boolean aborted = closed || Dialect.of(connection).isAborted(connection);
		boolean outage = closed ? !SqlErrors.isUnsupported(failure)
				: SqlErrors.isUnavailable(failure) && !SqlErrors.isTimeout(failure) && !aborted;
		if (outage) {
			throw failure;
		}
		if (this.health.disableIfUnsupported(database, failure, aborted) && (!aborted || (closed && !inTransaction))) {
			return;
		}
		String message = GateHealth.describe(leases.getFirst().key(), failure);
		throw (SqlErrors.isTimeout(failure) && !aborted)
				? new SQLException(message, TableFence.CONFLICT_SQL_STATE, failure)
				: new SQLTransactionRollbackException(message, TableFence.CONFLICT_SQL_STATE, failure);
	}

	/** Unlocks before a callback of the application can begin another transaction. */
	private static final class SessionUnlock implements TransactionSynchronization, PriorityOrdered {

		private final Connection connection;

		/** Null if nothing is left to unlock. */
		private @Nullable String sql;

		SessionUnlock(Connection connection, String sql) {
			this.connection = connection;
			this.sql = sql;
		}

		@Override
		public int getOrder() {
			return HIGHEST_PRECEDENCE;
		}

		@Override
		public void afterCommit() {
			afterCompletion(STATUS_COMMITTED);
		}

		@Override
		public void afterCompletion(int status) {
			if (this.sql == null) {
				return;
			}
			try (Statement statement = this.connection.createStatement()) {
				statement.execute(this.sql);
			}
			catch (SQLException | RuntimeException ex) {
				abort(ex);
			}
			this.sql = null;
		}

		/** The pool must not hand out a session that may still have the locks. */
		private void abort(Exception cause) {
			try {
				this.connection.abort(Runnable::run);
			}
			catch (SQLException | RuntimeException ex) {
				cause.addSuppressed(ex);
			}
			LoggerFactory.getLogger(AdvisoryFence.class)
				.debug("Closed a connection that failed to release its advisory locks", cause);
		}

	}

}
