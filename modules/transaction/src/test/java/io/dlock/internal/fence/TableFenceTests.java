package io.dlock.internal.fence;

import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

import io.dlock.Lease;
import io.dlock.LockLostException;
import io.dlock.internal.core.DefaultLockRegistry;
import io.dlock.internal.core.RegistrySettings;
import io.dlock.internal.fence.Fence.Scope;
import io.dlock.internal.fence.FenceTable.Options;
import io.dlock.internal.store.memory.InMemoryLockStore;
import io.dlock.testing.DatabaseServer;
import io.dlock.testing.SchemaScripts;
import io.dlock.testing.ThreadPerTask;
import org.h2.jdbcx.JdbcDataSource;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.jdbc.core.JdbcTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

/**
 * Tests for {@link TableFence}. Two instances hold a lock simultaneously, because the
 * store has lost the first grant.
 */
class TableFenceTests {

	private static final Options OPTIONS = new Options(false, (_) -> null, "");

	private static final Duration TIMEOUT = Duration.ofSeconds(20);

	private final InMemoryLockStore store = new InMemoryLockStore(System::nanoTime);

	private final DefaultLockRegistry earlier = registry("earlier");

	private final DefaultLockRegistry later = registry("later");

	private final JdbcDataSource database = new JdbcDataSource();

	private final JdbcTemplate jdbc = new JdbcTemplate(this.database);

	private final TableFence fence = new TableFence("dlock_fence");

	private DefaultLockRegistry registry(String name) {
		return new DefaultLockRegistry(this.store.forAnotherInstance(),
				new RegistrySettings(name, Duration.ofSeconds(10), Duration.ofSeconds(2)), List.of());
	}

	@BeforeEach
	void createTable() {
		this.database.setURL("jdbc:h2:mem:bank;LOCK_TIMEOUT=500;DB_CLOSE_DELAY=-1");
		this.jdbc.execute(SchemaScripts.CREATE_FENCE_TABLE);
		this.earlier.start();
		this.later.start();
	}

	@AfterEach
	void dropTable() {
		this.earlier.stop(Duration.ZERO, TIMEOUT);
		this.later.stop(Duration.ZERO, TIMEOUT);
		this.jdbc.execute("SHUTDOWN");
	}

	@Test
	void onlyFirstOfTwoHoldersCommits() throws Exception {
		for (int i = 0; i < 2; i++) { // without and with a fence row
			try (Lease one = acquire(this.earlier); Lease other = acquire(this.later)) {
				Connection first = begin(one);
				Connection second = begin(other);
				commit(second, other);
				assertRejected(first, one);
			}
			this.jdbc.update("UPDATE dlock_fence SET token = 1");
		}
	}

	/** The lease may have read stale data. */
	@Test
	void leaseIsLostWhenUsedAfterRejection() throws Exception {
		Lease one = acquire(this.earlier);
		Lease other = acquire(this.later);
		try (Connection first = begin(one); Connection second = begin(other)) {
			commit(first, one);
			assertRejected(second, other);
			assertThat(other.isValid()).isTrue();
		}
		assertThatExceptionOfType(LockLostException.class).isThrownBy(() -> begin(other));
		assertThat(other.isValid()).isFalse();
	}

	/**
	 * Redis may lose its token counter, and the clock that seeds it may be set back.
	 */
	@Test
	void leaseWithStaleTokenIsLostAndNextTokenIsGreater() throws Exception {
		try (Lease lease = acquire(this.earlier)) {
			commit(begin(lease), lease);
		}
		long greater = 1_000_000_000 + this.jdbc.queryForObject("SELECT token FROM dlock_fence", Long.class);
		this.jdbc.update("UPDATE dlock_fence SET token = ?", greater);
		Lease stale = acquire(this.earlier);
		assertThatExceptionOfType(LockLostException.class).isThrownBy(() -> begin(stale));
		assertThat(stale.isValid()).isFalse();
		stale.close();
		Lease next = acquire(this.earlier);
		assertThat(next.fencingToken()).isGreaterThan(greater);
		commit(begin(next), next);
	}

	/** A lease may write in one transaction what it has read in an earlier one. */
	@Test
	void baselineOutlivesTransaction() throws Exception {
		Lease one = acquire(this.earlier);
		Lease other = acquire(this.later);
		try (Connection late = begin(one)) {
			begin(other).close();
			commit(late, one);
		}
		assertRejected(begin(other), other);
	}

	@Test
	void transactionsOfOneLeaseCommitInAnyOrder() throws Exception {
		// These transactions wait for each other, which can be slow on a busy machine.
		this.database.setURL("jdbc:h2:mem:bank;LOCK_TIMEOUT=10000;DB_CLOSE_DELAY=-1");
		Lease lease = acquire(this.earlier);
		List<Connection> transactions = List.of(begin(lease), begin(lease), begin(lease));
		CompletableFuture.allOf(transactions.stream().map((transaction) -> CompletableFuture.runAsync(() -> {
			try {
				commit(transaction, lease);
			}
			catch (SQLException ex) {
				throw new CompletionException(ex);
			}
		}, ThreadPerTask.EXECUTOR)).toArray(CompletableFuture[]::new)).join();
		assertThat(this.jdbc.queryForObject("SELECT version - token FROM dlock_fence", Long.class)).isEqualTo(2);
	}

	@Test
	void holderPausedInCommitDelaysOnlyNextHolderOfSameLock() throws Exception {
		Lease paused = acquire(this.earlier);
		Lease next = acquire(this.later);
		try (Connection open = begin(paused); Connection waiting = begin(next)) {
			this.fence.check(open, List.of(paused), OPTIONS);
			for (int i = 0; i < 9; i++) {
				Lease lease = this.later.obtain("order:" + i).acquire();
				commit(begin(lease), lease);
			}
			assertRejected(waiting, next); // after H2's lock timeout
			open.rollback();
			commit(waiting, next);
		}
	}

	/** Predicate locks would make transactions under different locks conflict. */
	@Test
	@Tag("slow")
	void serializableTransactionAdvancesVersionWithoutPredicateLocks() throws Exception {
		try (DatabaseServer server = DatabaseServer.start("postgres")) {
			assumeTrue(server.url().contains("postgresql"), DatabaseServer.NO_POSTGRES);
			server.execute(SchemaScripts.CREATE_FENCE_TABLE);
			Lease lease = acquire(this.earlier);
			for (int i = 1; i <= 2; i++) { // without and with a fence row
				try (Connection connection = DriverManager.getConnection(server.url(), "dlock", "")) {
					connection.setAutoCommit(false);
					connection.setTransactionIsolation(Connection.TRANSACTION_SERIALIZABLE);
					this.fence.prepare(connection, List.of(lease), Scope.OUTSIDE_TRANSACTION);
					this.fence.check(connection, List.of(lease), OPTIONS);
					assertThat(server.queryForInt("SELECT COUNT(*) FROM pg_locks WHERE mode = 'SIReadLock'")).isZero();
					connection.commit();
				}
				assertThat(server.queryForInt("SELECT version - token + 1 FROM dlock_fence")).isEqualTo(i);
			}
		}
	}

	@Test
	void longAndCaseSensitiveKeysHaveSeparateRows() throws Exception {
		List<String> keys = List.of("a".repeat(400), "Order:1", "order:1", "\u00e9");
		for (String key : keys) {
			Lease lease = this.earlier.obtain(key).acquire();
			commit(begin(lease), lease);
		}
		assertThat(this.jdbc.queryForList("SELECT * FROM dlock_fence")).hasSameSizeAs(keys);
	}

	@Test
	void releasedLeaseIsRejected() throws Exception {
		Lease lease = acquire(this.earlier);
		try (Connection connection = begin(lease)) {
			lease.close();
			assertThatExceptionOfType(IllegalMonitorStateException.class).isThrownBy(() -> begin(lease));
			assertThatExceptionOfType(IllegalMonitorStateException.class)
				.isThrownBy(() -> this.fence.check(connection, List.of(lease), OPTIONS));
		}
	}

	@Test
	void createWhenTableNameIsInvalidThrowsException() {
		assertThatIllegalArgumentException().isThrownBy(() -> new TableFence("t; DROP TABLE account"));
	}

	private Lease acquire(DefaultLockRegistry locks) throws InterruptedException {
		this.store.clear();
		return locks.obtain("account:1").acquire();
	}

	private Connection begin(Lease lease) throws SQLException {
		Connection connection = this.database.getConnection();
		connection.setAutoCommit(false);
		this.fence.prepare(connection, List.of(lease), Scope.OUTSIDE_TRANSACTION);
		return connection;
	}

	private void commit(Connection connection, Lease lease) throws SQLException {
		this.fence.check(connection, List.of(lease), OPTIONS);
		connection.commit();
	}

	private void assertRejected(Connection connection, Lease lease) {
		assertThatExceptionOfType(SQLException.class)
			.isThrownBy(() -> this.fence.check(connection, List.of(lease), OPTIONS))
			.withMessageContaining("'account:1'")
			.returns(TableFence.CONFLICT_SQL_STATE, SQLException::getSQLState);
	}

}
