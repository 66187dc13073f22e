package io.dlock.internal.fence;

import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;

import io.dlock.Lease;
import io.dlock.internal.core.TransactionalLease;
import io.dlock.internal.fence.TransactionFence.Result;
import io.dlock.internal.sql.AdvisoryLocks;
import io.dlock.internal.sql.Dialect;
import io.dlock.internal.sql.SqlErrors;
import io.dlock.internal.store.StoredText;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import org.springframework.core.PriorityOrdered;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Makes the next holder of a lock wait for a commit that is still under way, without a
 * table. A transaction takes the {@link AdvisoryLocks} of its keys before the final check
 * of its leases, and keeps them until it ends. A new lease waits for these locks before
 * it reads. Therefore, either the check fails or the new lease sees the commit.
 * <p>
 * The server ends a session that holds the locks and stays silent for one TTL, because
 * its host may have vanished. If the locks are not available, transactions proceed
 * without them after one warning. This class is thread-safe.
 */
public final class CommitGate implements Fence {

	private static final Logger logger = LoggerFactory.getLogger(CommitGate.class);

	/** How long a rejected statement is not retried, to spare the server's log. */
	private static final Duration RETRY_DELAY = Duration.ofMinutes(1);

	private final String managerName;

	private final AtomicBoolean warned = new AtomicBoolean();

	/** When each database last rejected a statement as unsupported. */
	private final Map<String, Long> rejectedAt = new ConcurrentHashMap<>();

	/** The databases in which each lease has waited for its predecessors. */
	private final Map<Lease, Set<String>> prepared = Collections.synchronizedMap(new WeakHashMap<>());

	/** Whether any connection has had advisory locks, or null before the first. */
	private volatile @Nullable Boolean supported;

	/**
	 * Creates a gate for the transactions of one data source.
	 * @param managerName the name of their manager in log messages
	 */
	CommitGate(String managerName) {
		this.managerName = managerName;
	}

	@Override
	public boolean prepareWithoutConnection(Collection<? extends Lease> leases) {
		// Spares other databases a borrowed connection for each transaction.
		return Boolean.FALSE.equals(this.supported);
	}

	@Override
	public boolean appliesTo(Connection connection) {
		return true;
	}

	@Override
	public void prepare(Connection connection, Collection<? extends Lease> leases) throws SQLException {
		AdvisoryLocks locks = findLocks(connection);
		if (locks == null) {
			return;
		}
		String database = database(connection);
		List<? extends Lease> unprepared = leases.stream()
			.filter((lease) -> !this.prepared.getOrDefault(lease, Set.of()).contains(database))
			.toList();
		if (unprepared.isEmpty()) {
			return;
		}
		if (Dialect.of(connection).isAborted(connection)) {
			throw new SQLException("The transaction is aborted", JdbcFence.ABORTED_SQL_STATE);
		}
		try {
			if (locks.awaitUnlocked(connection, keys(unprepared))) {
				unprepared
					.forEach((lease) -> this.prepared.computeIfAbsent(lease, (key) -> ConcurrentHashMap.newKeySet())
						.add(database));
			}
		}
		catch (SQLException ex) {
			handleFailure(connection, unprepared, ex);
		}
	}

	@Override
	public void prepareInTransaction(Connection connection, Collection<? extends Lease> leases) throws SQLException {
		prepare(connection, leases);
	}

	@Override
	public Result beforeCommit(TransactionExecution transaction, Connection connection, List<TransactionalLease> leases)
			throws SQLException {
		if (!TransactionResources.hasConnection(transaction)) {
			// The connection belongs to an outer transaction, which commits later.
			return Result.NOT_APPLICABLE;
		}
		AdvisoryLocks locks = findLocks(connection);
		if (locks == null) {
			// H2 is the usual database of tests, in which a warning would be noise.
			if (!"H2".equals(connection.getMetaData().getDatabaseProductName())) {
				warnOnce("dlock cannot use advisory locks with " + connection.getMetaData().getDriverName());
			}
			return Result.UNSUPPORTED;
		}
		List<String> keys = keys(leases);
		SessionUnlock unlock = new SessionUnlock(locks, connection, keys);
		if (locks.belongToSession()) {
			if (!TransactionResources.keepsConnectionForCallbacks(transaction)) {
				warnOnce("the manager returns its connection before dlock could release an advisory lock");
				return Result.UNSUPPORTED;
			}
			TransactionSynchronizationManager.registerSynchronization(unlock);
		}
		Duration ttl = leases.stream().map(TransactionalLease::ttl).min(Comparator.naturalOrder()).orElseThrow();
		try {
			locks.lock(connection, keys, ttl.plusMillis(999).toSeconds());
			return Result.GATED;
		}
		catch (SQLException ex) {
			handleFailure(connection, leases, ex);
			unlock.done = true; // It would fail as well, and close the connection.
			return Result.UNSUPPORTED;
		}
	}

	private @Nullable AdvisoryLocks findLocks(Connection connection) throws SQLException {
		AdvisoryLocks locks = Dialect.of(connection).advisoryLocks(connection);
		if (locks != null || this.supported == null) {
			this.supported = locks != null;
		}
		Long rejected = this.rejectedAt.isEmpty() ? null : this.rejectedAt.get(database(connection));
		return (rejected != null && System.nanoTime() - rejected < RETRY_DELAY.toNanos()) ? null : locks;
	}

	/** Advisory locks do not depend on a schema, just as a qualified table does not. */
	private static String database(Connection connection) throws SQLException {
		return Dialect.of(connection).databaseId(connection, ".");
	}

	private static List<String> keys(List<? extends Lease> leases) {
		return leases.stream().map(Lease::key).toList();
	}

	/** Returns normally if the transaction can only proceed without advisory locks. */
	private void handleFailure(Connection connection, List<? extends Lease> leases, SQLException failure)
			throws SQLException {
		if (SqlErrors.isConflict(failure)) {
			throw new SQLException("The transaction was not committed, because an earlier commit under lock '"
					+ leases.get(0).key() + "' is still under way. It can be retried", JdbcFence.CONFLICT_SQL_STATE,
					failure);
		}
		if (SqlErrors.isUnavailable(failure) || connection.isClosed()) {
			throw failure;
		}
		if (SqlErrors.isUnsupported(failure)) {
			this.rejectedAt.put(database(connection), System.nanoTime());
		}
		warnOnce("a statement for advisory locks failed: " + StoredText.toLogLine(failure.getMessage()));
	}

	private void warnOnce(String reason) {
		if (!this.warned.getAndSet(true)) {
			UnfencedCommitWarning.logger(this.managerName)
				.warn("A delayed commit of transaction manager '{}' can overwrite the work of a lock's next holder."
						+ " Set dlock.fence.table to prevent that, or dlock.fence.advisory-locks=false to accept it."
						+ " The cause is that {}", this.managerName, reason);
		}
	}

	/** Unlocks before a callback of the application can begin another transaction. */
	private static final class SessionUnlock implements TransactionSynchronization, PriorityOrdered {

		private final AdvisoryLocks locks;

		private final Connection connection;

		private final List<String> keys;

		private boolean done;

		SessionUnlock(AdvisoryLocks locks, Connection connection, List<String> keys) {
			this.locks = locks;
			this.connection = connection;
			this.keys = keys;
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
			if (this.done) {
				return;
			}
			this.done = true;
			try {
				this.locks.unlock(this.connection, this.keys);
			}
			catch (SQLException | RuntimeException ex) {
				abort(ex);
			}
		}

		/** The pool must not hand out a session that may still have the locks. */
		private void abort(Exception cause) {
			try {
				this.connection.abort(Runnable::run);
			}
			catch (SQLException | RuntimeException ex) {
				cause.addSuppressed(ex);
			}
			logger.debug("Closed a connection that failed to release its advisory locks", cause);
		}

	}

}
