package io.dlock.internal.fence;

import java.sql.Connection;
import java.sql.SQLException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.WeakHashMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;

import io.dlock.Lease;
import io.dlock.LockLostException;
import io.dlock.LossReason;
import io.dlock.internal.fence.FenceTable.Conflict;
import io.dlock.internal.fence.FenceTable.Options;
import io.dlock.internal.sql.AdvisoryLocks;
import io.dlock.internal.sql.Dialect;
import io.dlock.internal.sql.RowId;
import io.dlock.internal.sql.SchemaScript;
import io.dlock.internal.sql.SqlErrors;
import io.dlock.internal.store.Blocking;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Rejects the commit of a transaction if another holder of its lock has committed since
 * the lease began to read. Two holders therefore cannot both commit, even if one of them
 * has lost the lock without noticing. The fence table, which {@link SchemaScript}
 * defines, has a row for each lock, whose version increases with every commit.
 * <p>
 * A lease reads its baseline before its transaction begins, and is checked immediately
 * before the commit. The leases of a transaction share the requests for both steps.
 * <p>
 * For example, a holder with token 17 finds version 4, its <em>baseline</em>, and is then
 * paused. The next holder has token 81 and finds version 4, too. Its commit writes
 * version 5 and token 81. The first holder's commit requires version 4 or token 17 and is
 * rejected. A lease without a baseline is only compared by token, which rejects the first
 * holder in this example but not the second if they commit in the opposite order.
 * <p>
 * The row is locked only during the commit, so a holder that is paused in the middle of
 * its work does not block the next one. This class is thread-safe.
 */
public final class TableFence implements Fence {

	/** The SQL state of a rejected transaction, which can be retried. */
	public static final String CONFLICT_SQL_STATE = "40001";

	/** The SQL state of a statement in a transaction that was already aborted. */
	public static final String ABORTED_SQL_STATE = "25P02";

	/**
	 * Bounds a statement to 1,500 parameters, and a list of IDs to what Oracle accepts.
	 */
	private static final int CHUNK_SIZE = 500;

	private static final Logger logger = LoggerFactory.getLogger(TableFence.class);

	/** Identifies the only database of a fence that belongs to a lock store. */
	private static final String STORE_DATABASE = "";

	private final String tableName;

	private final FenceTable table;

	private final @Nullable Store store;

	/**
	 * The state of each lease in each database. The state outlives a transaction, because
	 * a lease may write in one transaction what it has read in an earlier one.
	 */
	private final Map<Lease, Map<String, FenceState>> states = Collections.synchronizedMap(new WeakHashMap<>());

	/**
	 * Creates a fence that uses the given table.
	 * @param table the name of the table, optionally qualified with a schema
	 * @throws IllegalArgumentException if the name is not a plain table name
	 */
	public TableFence(String table) {
		this(table, null);
	}

	public TableFence(String table, @Nullable Store store) {
		if (!table.matches("(([\"`])[^\"`]+\\2\\.)?[\\w.$]+")) {
			throw new IllegalArgumentException(
					"Fence table name '" + table + "' must be an identifier, optionally qualified with a schema");
		}
		this.tableName = table;
		this.table = new FenceTable(table);
		this.store = store;
	}

	/**
	 * Reads the baselines that are not known yet. In a running transaction, that happens
	 * only if it cannot affect the snapshot, with which the commit otherwise compares.
	 * @throws LockLostException if a lease is lost, or a later holder has committed
	 */
	@Override
	public void prepare(Connection connection, Collection<? extends Lease> leases, Scope scope) throws SQLException {
		List<FencedLease> unread = withoutBaseline(leases, database(connection));
		if (unread.isEmpty()) {
			return;
		}
		boolean inTransaction = scope == Scope.IN_TRANSACTION;
		if (inTransaction && Dialect.of(connection).isAborted(connection)) {
			throw new SQLException("The transaction is aborted", ABORTED_SQL_STATE);
		}
		if (inTransaction && !connection.getAutoCommit() && Dialect.of(connection).isIdle(connection)) {
			try {
				readBaselines(connection, unread);
			}
			finally {
				connection.rollback(); // Discards only dlock's query.
			}
		}
		else if (!inTransaction || connection.getTransactionIsolation() <= Connection.TRANSACTION_READ_COMMITTED) {
			readBaselines(connection, unread);
		}
	}

	private void readBaselines(Connection connection, List<FencedLease> leases) throws SQLException {
		for (List<FencedLease> chunk : chunks(leases)) {
			Map<String, FenceRow> rows = this.table.readBaselines(connection, chunk);
			if (rows != null) {
				chunk.forEach((lease) -> recordBaseline(lease, rows.getOrDefault(lease.id(), FenceRow.MISSING)));
			}
		}
	}

	/**
	 * Reads the baselines of leases on the lock store's own connection.
	 * @param leases the leases under which a transaction runs
	 * @return false if this fence does not belong to a lock store or the store is
	 * unavailable, in which case the caller has to provide a connection
	 * @throws LockLostException if a lease is lost, or a later holder has committed
	 */
	@Override
	public boolean prepareWithoutConnection(Collection<? extends Lease> leases) {
		if (this.store == null) {
			return false;
		}
		Map<FencedLease, CompletableFuture<FenceRow>> reads = new HashMap<>();
		for (FencedLease lease : withoutBaseline(leases, STORE_DATABASE)) {
			reads.put(lease, this.store.readFenceRow(lease.id()));
		}
		try {
			reads.forEach((lease, read) -> recordBaseline(lease, Blocking.join(read)));
			return true;
		}
		catch (CompletionException ex) {
			logger.debug("Failed to read table {} on the connection of the lock store", this.tableName, ex);
			return false;
		}
	}

	@Override
	public boolean isDefault() {
		return this.store != null;
	}

	/**
	 * The table of a lock store applies only to the store's database. A router's target
	 * must also have the same user, because a tenant may have no access to the table.
	 */
	@Override
	public boolean appliesTo(Connection connection, boolean routed) throws SQLException {
		if (this.store == null) {
			return true;
		}
		Address address = this.store.address();
		return TestedConnections.findUntested(connection) == null
				&& address.database().equals(Address.databaseOf(connection))
				&& (!routed || address.user().equals(connection.getMetaData().getUserName()));
	}

	private List<FencedLease> withoutBaseline(Collection<? extends Lease> leases, String database) {
		List<FencedLease> unread = new ArrayList<>();
		for (Lease lease : leases) {
			lease.assertHeld();
			FenceState state = state(lease, database);
			Long otherToken = state.rejectedBy();
			if (otherToken != null) {
				// The lease may have read stale data, so it cannot continue.
				throw reportStaleToken(lease, otherToken);
			}
			if (state.baseline() == null) {
				unread.add(new FencedLease(lease, RowId.of(lease.key()), state));
			}
		}
		return unread;
	}

	private static void recordBaseline(FencedLease lease, FenceRow row) {
		if (row.token() > lease.token()) {
			throw reportStaleToken(lease.lease(), row.token());
		}
		// Once the lease has committed, the row is recognized by its token. Recording
		// that version would make the snapshots of its other open transactions look
		// stale.
		if (row.token() < lease.token()) {
			lease.state().recordBaseline(row.version());
		}
	}

	private static LockLostException reportStaleToken(Lease lease, long otherToken) {
		lease.reportStaleToken(otherToken);
		return new LockLostException(lease.key(), lease.fencingToken(), LossReason.TAKEN_OVER, Instant.now());
	}

	@Override
	public Result beforeCommit(Commit commit, Connection connection) throws SQLException {
		AdvisoryLocks locks = commit.setsIdleTimeout() ? Dialect.of(connection).advisoryLocks(connection) : null;
		check(connection, commit.leases(), new Options(commit.afterCompletion(), commit.lateness(),
				(locks != null) ? locks.lockSql(List.of(), GateHealth.idleSeconds(commit.leases())) : ""));
		return Result.CHECKED;
	}

	/**
	 * Checks leases immediately before a commit, and locks their rows until the
	 * transaction ends. Roll the transaction back if this method throws any exception.
	 * @param leases the leases under which the transaction ran, sorted by key
	 * @throws LockLostException if a lease is lost
	 * @throws SQLException with the state {@link #CONFLICT_SQL_STATE} if the transaction
	 * may have missed the commit of another holder. It can be retried under a new lease
	 */
	void check(Connection connection, List<? extends Lease> leases, Options options) throws SQLException {
		leases.forEach(Lease::assertHeld);
		String database = database(connection);
		for (List<FencedLease> chunk : chunks(leases.stream()
			.map((lease) -> new FencedLease(lease, RowId.of(lease.key()), state(lease, database)))
			.toList())) {
			Conflict conflict = advance(connection, chunk, options);
			if (conflict != null) {
				throw reject(conflict.lease(), conflict.other());
			}
		}
	}

	private @Nullable Conflict advance(Connection connection, List<FencedLease> chunk, Options options)
			throws SQLException {
		try {
			return this.table.advance(connection, chunk, options);
		}
		catch (SQLException ex) {
			if (!SqlErrors.isConflict(ex)) {
				throw ex;
			}
			// The server does not say for which row it has waited.
			String others = (chunk.size() > 1) ? " or a later key up to '" + chunk.getLast().lease().key() + "'" : "";
			throw rejection("it conflicted with another transaction under lock '" + chunk.getFirst().lease().key() + "'"
					+ others + ", which may be stalled in its commit. It can be retried", ex);
		}
	}

	private static SQLException reject(FencedLease fenced, @Nullable FenceRow other) {
		String key = fenced.lease().key();
		if (other == null) {
			return rejection("its snapshot is stale: it began before the latest commit under lock '" + key
					+ "'. It can be retried. If the transaction accesses the database before it acquires the lock,"
					+ " acquire the lock first, with @WithLock on the outermost method, or use the isolation level"
					+ " READ_COMMITTED", null);
		}
		fenced.state().recordRejection(other.token());
		if (other.token() > fenced.token()) {
			// The store may have lost its token counter. Reporting the greater token
			// ensures that the next lease receives an even greater one.
			fenced.lease().reportStaleToken(other.token());
		}
		return rejection("another holder of lock '" + key + "' has committed in the meantime. It can be retried", null);
	}

	private static SQLException rejection(String reason, @Nullable SQLException cause) {
		return new SQLException("The transaction was not committed, because " + reason, CONFLICT_SQL_STATE, cause);
	}

	/** One upsert cannot change a row twice, as two leases of a read lock would. */
	private static List<List<FencedLease>> chunks(List<FencedLease> leases) {
		List<List<FencedLease>> chunks = new ArrayList<>();
		for (FencedLease lease : leases) {
			if (chunks.isEmpty() || chunks.getLast().size() == CHUNK_SIZE
					|| chunks.getLast().getLast().id().equals(lease.id())) {
				chunks.add(new ArrayList<>());
			}
			chunks.getLast().add(lease);
		}
		return chunks;
	}

	private FenceState state(Lease lease, String database) {
		return this.states.computeIfAbsent(lease, (key) -> new ConcurrentHashMap<>())
			.computeIfAbsent(database, (key) -> new FenceState());
	}

	/** Identifies the table that a connection uses: each tenant may have its own. */
	private String database(Connection connection) throws SQLException {
		if (this.store != null) {
			return STORE_DATABASE;
		}
		return Dialect.of(connection).databaseId(connection, this.tableName);
	}

	/** Returns the name of the table. */
	@Override
	public String toString() {
		return this.tableName;
	}

	/** The lock store whose database contains the fence table. */
	public interface Store {

		/** Reads a row on the store's connection. The result completes or times out. */
		CompletableFuture<FenceRow> readFenceRow(String id);

		/** Returns the address of the store's latest connection. */
		Address address();

	}

	/** Where a connection leads, and as whom. */
	public record Address(String database, String user) {

		public static Address of(Connection connection) throws SQLException {
			return new Address(databaseOf(connection), String.valueOf(connection.getMetaData().getUserName()));
		}

		/**
		 * Omits the parameters of the URL, to which the store adds some. The current
		 * schema or catalog does not matter, because the name of the table is qualified.
		 */
		private static String databaseOf(Connection connection) throws SQLException {
			return String.valueOf(connection.getMetaData().getURL()).replaceFirst("[?;].*", "");
		}

	}

}
