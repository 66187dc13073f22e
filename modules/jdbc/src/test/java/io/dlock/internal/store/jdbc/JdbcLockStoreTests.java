package io.dlock.internal.store.jdbc;

import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongSupplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;

import javax.sql.DataSource;

import com.zaxxer.hikari.HikariPoolMXBean;
import io.dlock.LockHolder;
import io.dlock.internal.sql.RowId;
import io.dlock.internal.sql.SchemaScript;
import io.dlock.internal.sql.TableCreator.Table;
import io.dlock.internal.store.AcquireResult;
import io.dlock.internal.store.CorruptLockDataException;
import io.dlock.internal.store.GrantId;
import io.dlock.internal.store.LockStore.AcquireRequest;
import io.dlock.internal.store.LockStore.RenewRequest;
import io.dlock.internal.store.LockStoreContract;
import io.dlock.internal.store.RecordingListener;
import io.dlock.internal.store.RenewResult;
import io.dlock.internal.store.RowContentionException;
import io.dlock.internal.store.StoreClient;
import io.dlock.internal.store.StoreListener;
import io.dlock.testing.DatabaseServer;
import io.dlock.testing.SchemaScripts;
import io.dlock.testing.ThreadPerTask;
import org.h2.engine.Mode.ModeEnum;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.never;
import static org.mockito.Mockito.timeout;
import static org.mockito.Mockito.verify;

/**
 * Tests for {@link JdbcLockStore}, including the store contract, in each database.
 */
@Tag("containers")
class JdbcLockStoreTests {

	abstract static class InDatabase extends LockStoreContract {

		final JdbcStoreFixture store;

		InDatabase(JdbcStoreFixture store) {
			super(store);
			this.store = store;
		}

		@AfterEach
		void clear() {
			this.store.loseData();
			this.store.close();
		}

		private void update(String change) {
			this.store.database.update("UPDATE dlock_locks SET " + change + ", version = version + 1 WHERE name = ?",
					KEY);
		}

		/** Uses the documented statement. */
		@Test
		void manualRevocationPreservesMutualExclusion() {
			AcquireResult.Granted granted = this.one.acquire(KEY, 1, LONG_TTL);
			this.two.queue(KEY, 1, LONG_TTL);
			update("revoked = TRUE");
			this.one.awaitNotification(KEY, 1);
			assertThat(this.two.queue(KEY, 1, LONG_TTL).holder()).isEqualTo("app:one");
			assertThat(this.one.renew(this.one.renewal(KEY, 1, granted, LONG_TTL)))
				.isInstanceOf(RenewResult.Lost.class);
			this.one.release(KEY, 1);
			this.two.awaitNotification(KEY, 1);
		}

		@Test
		void revocationIsAColumnAndEndsWithTheRelease() {
			this.one.acquire(KEY, 1, LONG_TTL);
			this.two.store().revoke(new GrantId(KEY, "app:one", 1), null).toCompletableFuture().join();
			assertThat(this.store.database.queryForList("SELECT holder FROM dlock_locks WHERE revoked", String.class))
				.containsExactly("app:one:1");
			this.one.release(KEY, 1);
			assertThat(this.store.database.queryForList(
					"SELECT name FROM dlock_locks WHERE NOT revoked AND holder IS NULL AND expires_at IS NULL",
					String.class))
				.containsExactly(KEY);
		}

		/** The administrator has overlooked that the lock was already free. */
		@Test
		void revocationOfAFreeLockDoesNotAffectTheNextHolder() {
			this.one.acquire(KEY, 1, LONG_TTL);
			this.one.release(KEY, 1);
			update("revoked = TRUE");
			AcquireResult.Granted granted = this.two.acquire(KEY, 1, LONG_TTL);
			assertThat(this.two.renew(this.two.renewal(KEY, 1, granted, LONG_TTL)))
				.isEqualTo(new RenewResult.Renewed());
		}

		@Test
		void corruptRowAffectsOnlyItsLock() {
			this.one.acquire(KEY, 1, LONG_TTL);
			this.one.acquire("another", 2, LONG_TTL);
			update("holder = 'someone'");
			assertThatThrownBy(() -> this.two.tryAcquire(KEY, 1, LONG_TTL))
				.hasCauseInstanceOf(CorruptLockDataException.class)
				.hasMessageMatching(".*DELETE FROM \\S+\\.dlock_locks WHERE id = '.*");
			assertThat(this.two.listLocks(10).locks()).extracting((lock) -> lock.holder().key())
				.containsExactly("another");
		}

		@Test
		void dataFromANewerVersionIsPreserved() {
			this.store.database.execute("ALTER TABLE dlock_locks ADD COLUMN future VARCHAR(9) DEFAULT 'new'");
			try {
				AcquireResult.Granted granted = this.one.acquire(KEY, 1, LONG_TTL);
				this.two.queue(KEY, 1, LONG_TTL);
				update("future = 'used', wait_queue = CONCAT(wait_queue, ' urgent')");
				this.one.renew(this.one.renewal(KEY, 1, granted, LONG_TTL));
				assertThat(this.store.database.queryForObject("SELECT wait_queue FROM dlock_locks", String.class))
					.endsWith(" urgent");
				this.two.release(KEY, 1);
				this.one.release(KEY, 1);
				this.two.acquire(KEY, 1, LONG_TTL);
				this.two.acquire("another", 2, LONG_TTL);
				assertThat(
						this.store.database.queryForList("SELECT future FROM dlock_locks ORDER BY name", String.class))
					.containsExactly("new", "used");
			}
			finally {
				this.store.database.execute("ALTER TABLE dlock_locks DROP COLUMN future");
			}
		}

		@Test
		void rejectedInsertIsNotRetriedIndefinitely() {
			this.store.database.execute("ALTER TABLE dlock_locks ADD COLUMN strict INT NOT NULL");
			try {
				assertThatThrownBy(() -> this.one.tryAcquire(KEY, 1, LONG_TTL)).hasMessageMatching("(?is).*strict.*");
			}
			finally {
				this.store.database.execute("ALTER TABLE dlock_locks DROP COLUMN strict");
			}
			this.one.acquire(KEY, 1, LONG_TTL);
		}

		@Test
		void onePollRevealsHandoversToAllSharedWaitersOfInstance() {
			this.one.acquire(KEY, 1, LONG_TTL);
			this.two.queueShared(KEY, 1, LONG_TTL, 5);
			this.two.queueShared(KEY, 2, LONG_TTL, 5);
			this.three.queueShared(KEY, 1, LONG_TTL, 5);
			this.one.release(KEY, 1);
			this.two.join(KEY, 1, LONG_TTL, 5);
			await().untilAsserted(
					() -> assertThat(this.two.listener().notifications()).containsExactly(this.two.grant(KEY, 2)));
			assertThat(this.one.listener().notifications()).isEmpty();
		}

		@Test
		void pollingDoesNotWrite() {
			this.one.acquire(KEY, 1, LONG_TTL);
			this.two.queue(KEY, 1, LONG_TTL);
			String version = "SELECT version FROM dlock_locks";
			long before = this.store.database.queryForObject(version, Long.class);
			this.two.queue(KEY, 1, LONG_TTL);
			assertThat(this.store.database.queryForObject(version, Long.class)).isEqualTo(before);
		}

		/** The new version invalidates a write that the database executes late. */
		@Test
		void releaseIsWrittenEvenIfItChangesNothing() {
			this.one.acquire(KEY, 1, LONG_TTL);
			this.one.release(KEY, 1);
			String version = "SELECT version FROM dlock_locks";
			long before = this.store.database.queryForObject(version, Long.class);
			this.one.release(KEY, 2);
			assertThat(this.store.database.queryForObject(version, Long.class)).isGreaterThan(before);
		}

		/** Simulates a failover to a replica that has missed the latest commits. */
		@Test
		void releaseOfALostGrantDoesNotAffectTheNextHolder() {
			this.one.acquire(KEY, 1, LONG_TTL);
			this.one.release(KEY, 1);
			this.store.database.execute("CREATE TABLE replica AS SELECT * FROM dlock_locks");
			this.one.acquire(KEY, 2, LONG_TTL);
			this.store.loseData();
			this.store.database.update("INSERT INTO dlock_locks SELECT * FROM replica");
			this.store.database.execute("DROP TABLE replica");
			this.two.acquire(KEY, 1, LONG_TTL);
			this.one.release(KEY, 2);
			assertThat(this.one.holder(KEY)).map(LockHolder::instanceId).contains("app:two");
		}

		/**
		 * If two instances wrote the same version, each could believe that it holds the
		 * lock.
		 */
		@Test
		void versionIncreasesWhenTheClockGoesBack() {
			long later = 9_000_000_000_000_000L;
			this.one.acquire(KEY, 1, LONG_TTL);
			this.store.database.update("UPDATE dlock_locks SET version = " + later);
			this.two.queue(KEY, 1, LONG_TTL);
			assertThat(this.store.database.queryForObject("SELECT version FROM dlock_locks", Long.class))
				.isGreaterThan(later);
		}

		@Test
		void expiredRowsAreDeletedInBatches() throws SQLException {
			this.one.acquire(KEY, 1, LONG_TTL);
			insertExpiredRows(1100);
			this.store.database.update("INSERT INTO dlock_fence SELECT id, version, version FROM dlock_locks");
			try (StoreConnection session = openSession()) {
				// As on an idle instance, the connection has not read anything yet.
				assertThat(cleanUp(session)).isEqualTo(3);
			}
			assertThat(this.store.database.queryForList("SELECT id FROM dlock_locks", String.class))
				.isEqualTo(this.store.database.queryForList("SELECT id FROM dlock_fence", String.class))
				.hasSize(1);
			this.store.database.update("DELETE FROM dlock_fence");
		}

		@Test
		void cleanupSkipsALockedRow() throws SQLException {
			insertExpiredRows(600);
			try (StoreConnection session = openSession(); Connection other = this.store.pool.getConnection()) {
				other.setAutoCommit(false);
				other.createStatement().execute("UPDATE dlock_locks SET job_state = '' WHERE id = '1'");
				cleanUp(session);
				other.rollback();
			}
			assertThat(this.store.database.queryForList("SELECT id FROM dlock_locks", String.class))
				.containsExactly("1");
		}

		/**
		 * The optimizer's plan, which this mode inspects, depends on the table's size.
		 */
		void assertWorksInSafeUpdateMode(int rows) throws SQLException {
			insertExpiredRows(rows);
			this.store.database.update("INSERT INTO dlock_fence SELECT id, version, version FROM dlock_locks");
			DriverManagerDataSource safe = new DriverManagerDataSource(
					this.store.pool.getJdbcUrl() + "&sessionVariables=sql_safe_updates=1", "dlock", "");
			StoreClient four = start("app:safe", new JdbcLockStore(JdbcStoreFixture.settings(safe, LONG_TTL)));
			AcquireResult.Granted granted = four.acquire(KEY, 1, LONG_TTL);
			assertThat(four.renew(four.renewal(KEY, 1, granted, LONG_TTL))).isEqualTo(new RenewResult.Renewed());
			try (StoreConnection session = new StoreConnection(safe.getConnection(), "app:four", null)) {
				cleanUp(session);
			}
			assertThat(this.store.database.update("DELETE FROM dlock_fence")).as("remaining fence rows").isZero();
			assertThat(this.store.database.queryForList("SELECT name FROM dlock_locks", String.class))
				.containsExactly(KEY);
		}

		void insertExpiredRows(int count) {
			this.store.database.batchUpdate(
					"INSERT INTO dlock_locks (id, name, version, delete_after) VALUES (?, 'old', 1, '2000-01-01 00:00:00')",
					IntStream.range(0, count).mapToObj((i) -> new Object[] { i }).toList());
		}

		StoreConnection openSession() throws SQLException {
			return new StoreConnection(this.store.pool.getConnection(), "app:four", null);
		}

		int cleanUp(StoreConnection session) throws SQLException {
			LockTable table = new LockTable(session, "dlock_locks");
			return TableScanTests.cleanUp(
					new TableCleaner(JdbcStoreFixture.settings(this.store.pool, LONG_TTL), new RecordingListener()),
					table);
		}

		/** An open connection would prevent a CRaC checkpoint. */
		@Test
		void stopClosesTheConnection() {
			HikariPoolMXBean pool = this.store.pool.getHikariPoolMXBean();
			int before = pool.getActiveConnections();
			this.two.store().stop();
			assertThat(pool.getActiveConnections()).isEqualTo(before - 1);
		}

		@Test
		void droppedTableIsRecreated() {
			this.store.database.execute("DROP TABLE dlock_locks");
			await().ignoreExceptions()
				.until(() -> this.one.tryAcquire(KEY, 1, LONG_TTL) instanceof AcquireResult.Granted);
		}

		/** Otherwise a store would never catch up after a slow period. */
		@Test
		@Tag("slow")
		@Tag("isolated")
		void timedOutCommandIsNotSent() {
			this.one.acquire("row1", 1, LONG_TTL);
			StoreClient shortTimeout = start("app:short", this.store.newStore(Duration.ofMillis(500)));
			new TransactionTemplate(new DataSourceTransactionManager(this.store.database.getDataSource()))
				.executeWithoutResult((status) -> {
					this.store.database.update("UPDATE dlock_locks SET job_state = '' WHERE name = 'row1'");
					IntStream.range(0, 9)
						.forEach((i) -> shortTimeout.store()
							.acquire(shortTimeout.request("row1", i, LONG_TTL, Duration.ZERO)));
					await().ignoreExceptions()
						.atMost(Duration.ofSeconds(4))
						.until(() -> shortTimeout.holder("row3").isEmpty());
					shortTimeout.close();
				});
		}

		/**
		 * This matters if 300 jobs are due together and the database has a high latency.
		 */
		@Test
		void concurrentCommandsAreBatched() {
			StoreClient client = start("app:paused", this.store.newStore(LONG_TTL));
			int before = this.store.statements.get();
			List<CompletableFuture<AcquireResult>> results = this.store.whilePaused(() -> IntStream.range(0, 300)
				.mapToObj((i) -> client.store().acquire(client.request("row" + i, i, LONG_TTL, null)))
				.map(CompletionStage::toCompletableFuture)
				.toList());
			assertThat(results.stream().map(CompletableFuture::join))
				.hasOnlyElementsOfType(AcquireResult.Granted.class);
			assertThat(this.store.statements.get() - before).isLessThan(30);
		}

		@Test
		void concurrentListingsShareAScan() {
			StoreClient client = start("app:paused", this.store.newStore(LONG_TTL));
			IntStream.range(0, 3).forEach((i) -> this.one.acquire("row" + i, i, LONG_TTL));
			int before = this.store.statements.get();
			var results = this.store.whilePaused(
					() -> IntStream.range(0, 300).mapToObj((i) -> client.store().listLocks(1 + i % 3)).toList());
			for (int i = 0; i < results.size(); i++) {
				var listing = results.get(i).toCompletableFuture().join();
				assertThat(listing.locks()).hasSize(1 + i % 3);
				assertThat(listing.complete()).isEqualTo(i % 3 == 2);
			}
			assertThat(this.store.statements.get() - before).isLessThan(results.size());
		}

		/** Two instances insert the same rows in opposite orders. */
		@Test
		void concurrentInsertsGrantEachLockOnce() {
			List<AcquireResult> results = IntStream.range(0, 300)
				.boxed()
				.flatMap((i) -> Stream.of(this.one.store().acquire(this.one.request("row" + i, i, LONG_TTL, null)),
						this.two.store().acquire(this.two.request("row" + (299 - i), i, LONG_TTL, null))))
				.toList()
				.stream()
				.map((result) -> result.toCompletableFuture().join())
				.toList();
			assertThat(results).filteredOn(AcquireResult.Granted.class::isInstance).hasSize(300);
		}

		/**
		 * Each busy lock receives a new command as soon as the previous one completes.
		 */
		@Test
		void busyLocksDoNotStarveOtherLocks() {
			AtomicBoolean stopped = new AtomicBoolean();
			IntStream.range(0, 150).forEach((i) -> describeRepeatedly("row" + i, stopped));
			assertThat(this.one.tryAcquire(KEY, 1, LONG_TTL)).isInstanceOf(AcquireResult.Granted.class);
			stopped.set(true);
		}

		private void describeRepeatedly(String key, AtomicBoolean stopped) {
			if (!stopped.get()) {
				this.one.store().describe(key).whenComplete((lock, ex) -> describeRepeatedly(key, stopped));
			}
		}

		/** For example, an administrator has forgotten to commit. */
		@Test
		void openTransactionBlocksOnlyTheRowsItHasLocked() {
			List<RenewRequest> blocked = IntStream.range(0, 4)
				.mapToObj((i) -> this.one.renewal("row" + i, i, this.one.acquire("row" + i, i, LONG_TTL), LONG_TTL))
				.toList();
			AcquireResult.Granted granted = this.one.acquire(KEY, 100, LONG_TTL);
			new TransactionTemplate(new DataSourceTransactionManager(this.store.database.getDataSource()))
				.executeWithoutResult((status) -> {
					blocked.forEach((row) -> this.store.database
						.update("UPDATE dlock_locks SET job_state = '' WHERE name = ?", row.id().key()));
					for (int i = 0; i < 3; i++) {
						var results = blocked.stream().map(this.one.store()::renew).toList();
						assertThat(this.one.renew(this.one.renewal(KEY, 100, granted, LONG_TTL)))
							.isEqualTo(new RenewResult.Renewed());
						results.forEach((result) -> assertThatThrownBy(result.toCompletableFuture()::join)
							.hasCauseInstanceOf(RowContentionException.class));
					}
				});
			assertThat(blocked.stream().map(this.one::renew)).containsOnly(new RenewResult.Renewed());
		}

		/** In MySQL, an insert can also block on a gap lock. */
		@Test
		void blockedInsertDoesNotAffectOtherLocks() {
			AcquireResult.Granted granted = this.one.acquire(KEY, 100, LONG_TTL);
			List<CompletableFuture<AcquireResult>> results = new ArrayList<>();
			new TransactionTemplate(new DataSourceTransactionManager(this.store.database.getDataSource()))
				.executeWithoutResult((status) -> {
					this.store.database.update("INSERT INTO dlock_locks (id, version, name) VALUES (?, 1, 'row0')",
							RowId.of("row0"));
					IntStream.range(0, 10)
						.mapToObj((i) -> this.one.store().acquire(this.one.request("row" + i, i, LONG_TTL, null)))
						.forEach((result) -> results.add(result.toCompletableFuture()));
					assertThat(this.one.renew(this.one.renewal(KEY, 100, granted, LONG_TTL)))
						.isEqualTo(new RenewResult.Renewed());
					assertThat(results.stream().skip(1).map(CompletableFuture::join))
						.hasOnlyElementsOfType(AcquireResult.Granted.class);
					status.setRollbackOnly();
				});
			await().until(results.get(0)::isDone);
		}

	}

	/** The database may have lost rows, which the holders must restore first. */
	@Test
	void acquisitionIsDelayedAfterAReconnect() throws SQLException {
		StatementBatcher batcher = new StatementBatcher((member) -> {
		});
		batcher.delayAcquisitions(Duration.ofHours(1).toNanos());
		batcher.add(new RowOperation.Command<>(RowOperation.Kind.ACQUIRE, new GrantId("orders", "app:one", 1),
				(lock, now) -> true, new CompletableFuture<>()));
		assertThat(batcher.run(mock(LockTable.class))).isPositive();
	}

	@Nested
	class InH2 extends InDatabase {

		InH2() {
			super(new JdbcStoreFixture("jdbc:h2:mem:locks;DB_CLOSE_DELAY=-1", ""));
		}

		@ParameterizedTest
		@EnumSource
		void listingAndCleanupWorkInEveryCompatibilityMode(ModeEnum mode) throws SQLException {
			this.store.database.execute("SET MODE " + mode);
			try (StoreConnection session = openSession()) {
				this.one.acquire(KEY, 1, LONG_TTL);
				this.one.acquire("another", 2, LONG_TTL);
				assertThat(new LockTable(session, "dlock_locks").readHeld(1)).hasSize(1);
				insertExpiredRows(3);
				cleanUp(session);
				assertThat(this.store.database.queryForList("SELECT name FROM dlock_locks", String.class))
					.containsExactlyInAnyOrder(KEY, "another");
			}
			finally {
				this.store.database.execute("SET MODE Regular");
			}
		}

	}

	@Nested
	@EnabledIf(value = "io.dlock.testing.DatabaseServer#hasMariaDb", disabledReason = "MariaDB is not installed")
	@Tag("slow")
	@Tag("weekly")
	class InMariaDb extends InDatabase {

		private static final DatabaseServer SERVER = DatabaseServer.start("mariadb");

		InMariaDb() {
			super(new JdbcStoreFixture(SERVER.url(), "dlock"));
		}

		@ParameterizedTest
		@ValueSource(ints = { 0, 1, 3, 600 })
		void locksAndCleanupWorkInSafeUpdateMode(int rows) throws SQLException {
			assertWorksInSafeUpdateMode(rows);
		}

		/** The store's connection is the only one that is active. */
		@ParameterizedTest
		@ValueSource(strings = { "mariadb", "mysql" })
		void uncontendedLocksCreateNoTemporaryTable(String driver) {
			StoreClient four = startWithDriver(driver);
			String createdTables = "SHOW GLOBAL STATUS LIKE 'Created_tmp_tables'";
			LongSupplier count = () -> this.store.database.queryForObject(createdTables,
					(row, number) -> row.getLong("Value"));
			long before = count.getAsLong();
			long createdByCounting = count.getAsLong() - before;

			for (int counter = 1; counter <= 2; counter++) { // Inserts, then updates.
				AcquireResult.Granted granted = four.acquire(KEY, counter, LONG_TTL);
				assertThat(four.renew(four.renewal(KEY, counter, granted, LONG_TTL)))
					.isEqualTo(new RenewResult.Renewed());
				four.release(KEY, counter);
			}
			assertThat(renewTogether(four, acquireRows(four, 50)))
				.allSatisfy((result) -> assertThat(result.join()).isEqualTo(new RenewResult.Renewed()));

			assertThat(count.getAsLong() - before - 2 * createdByCounting).isZero();
		}

		/** The counter includes only the lock waits that have suspended a statement. */
		@ParameterizedTest
		@ValueSource(strings = { "mariadb", "mysql" })
		void lockedRowDelaysNoStatement(String driver) {
			StoreClient four = startWithDriver(driver);
			List<RenewRequest> renewals = acquireRows(four, 50);
			String waits = "SELECT variable_value FROM information_schema.global_status"
					+ " WHERE variable_name = 'Innodb_row_lock_waits'";
			int before = SERVER.queryForInt(waits);
			new TransactionTemplate(new DataSourceTransactionManager(this.store.database.getDataSource()))
				.executeWithoutResult((status) -> {
					this.store.database.update("UPDATE dlock_locks SET job_state = '' WHERE id = ?", RowId.of("row49"));
					List<CompletableFuture<RenewResult>> results = renewTogether(four, renewals);
					assertThat(results.subList(0, 49).stream().map(CompletableFuture::join))
						.containsOnly(new RenewResult.Renewed());
					assertThatThrownBy(results.get(49)::join).hasCauseInstanceOf(RowContentionException.class);
				});
			assertThat(SERVER.queryForInt(waits)).isEqualTo(before);
			assertThat(four.renew(renewals.get(49))).isEqualTo(new RenewResult.Renewed());
			assertThat(four.listener().causes()).isEmpty();
		}

		private StoreClient startWithDriver(String driver) {
			DriverManagerDataSource dataSource = new DriverManagerDataSource(SERVER.url().replace("mariadb", driver),
					"dlock", "");
			return start("app:four", new JdbcLockStore(JdbcStoreFixture.settings(dataSource, Duration.ofSeconds(5))));
		}

		private List<RenewRequest> acquireRows(StoreClient client, int count) {
			return IntStream.range(0, count)
				.mapToObj((i) -> client.renewal("row" + i, i, client.acquire("row" + i, i, LONG_TTL), LONG_TTL))
				.toList();
		}

		private List<CompletableFuture<RenewResult>> renewTogether(StoreClient client, List<RenewRequest> renewals) {
			return renewals.stream().map(client.store()::renew).map(CompletionStage::toCompletableFuture).toList();
		}

		/**
		 * The open connection keeps working after the password has changed.
		 */
		@Test
		void reconnectUsesARotatedPassword() {
			SERVER.execute("CREATE OR REPLACE USER shop IDENTIFIED BY 'one'", "GRANT ALL ON *.* TO shop");
			DriverManagerDataSource shop = new DriverManagerDataSource(SERVER.url(), "shop", "one");
			StoreClient four = start("app:four",
					new JdbcLockStore(JdbcStoreFixture.settings(shop, Duration.ofSeconds(5))));
			SERVER.execute("ALTER USER shop IDENTIFIED BY 'two'");
			four.acquire(KEY, 1, LONG_TTL);
			SERVER.execute("KILL USER shop");
			await().until(() -> {
				four.store().describe(KEY); // Triggers the connection check.
				return four.listener().causes().toString().contains("Access denied for user 'shop'");
			});
			shop.setPassword("two");
			await().ignoreExceptions().until(() -> four.tryAcquire(KEY, 1, LONG_TTL) instanceof AcquireResult.Granted);
		}

		/**
		 * With local session state, MySQL's driver ignores {@code setAutoCommit(true)}.
		 */
		@Test
		void acquireCommitsWhenTheDriverMisreportsAutoCommit() {
			String url = SERVER.url().replace("mariadb", "mysql")
					+ "&useLocalSessionState=true&sessionVariables=autocommit=0";
			start("app:four", new JdbcLockStore(
					JdbcStoreFixture.settings(new DriverManagerDataSource(url, "dlock", ""), Duration.ofSeconds(5))))
				.acquire(KEY, 1, LONG_TTL);
			assertThat(this.one.holder(KEY)).isPresent();
		}

		/** The sleep stands in for a commit that waits for a replica. */
		@Test
		@Tag("slow")
		void abandonedStatementIsDetected() throws SQLException {
			CompletableFuture<Void> unrelated = CompletableFuture
				.runAsync(() -> SERVER.execute("SELECT SLEEP(9) AS dlock_locks"), ThreadPerTask.EXECUTOR);
			CompletableFuture<Void> abandoned = CompletableFuture
				.runAsync(() -> SERVER.execute("SELECT SLEEP(3) /* dlock app:four */"), ThreadPerTask.EXECUTOR);
			try (StoreConnection connection = new StoreConnection(this.store.database.getDataSource().getConnection(),
					"app:four", null)) {
				ServerDiagnostics server = new ServerDiagnostics(connection, "dlock_locks", new RecordingListener());
				await().untilAsserted(
						() -> assertThatThrownBy(server::assertNoAbandonedStatement).hasMessageContaining("sleep"));
				abandoned.join();
				server.assertNoAbandonedStatement();
				assertThat(unrelated).isNotCompleted();
			}
		}

		@AfterAll
		static void stop() {
			SERVER.close();
		}

	}

	@Nested
	@Tag("slow")
	@EnabledIf(value = "io.dlock.testing.DatabaseServer#hasMySql", disabledReason = "MySQL is not installed")
	class InMySql extends InDatabase {

		private static final DatabaseServer SERVER = DatabaseServer.start("mysql");

		InMySql() {
			super(new JdbcStoreFixture(SERVER.url(), "dlock"));
		}

		@ParameterizedTest
		@ValueSource(ints = { 0, 1, 3, 600 })
		void locksAndCleanupWorkInSafeUpdateMode(int rows) throws SQLException {
			assertWorksInSafeUpdateMode(rows);
		}

		/** The keys are inserted together, and each commit takes over a second. */
		@Test
		void locksWorkWithSlowCommits() {
			SERVER.execute("SET GLOBAL binlog_group_commit_sync_delay = 1000000");
			try {
				List<CompletableFuture<AcquireResult>> results = this.store.whilePaused(() -> IntStream.range(0, 20)
					.mapToObj((i) -> this.one.store().acquire(this.one.request("row" + i, i, LONG_TTL, null)))
					.map(CompletionStage::toCompletableFuture)
					.toList());
				assertThat(results.stream().map(CompletableFuture::join))
					.hasOnlyElementsOfType(AcquireResult.Granted.class);
				AcquireResult.Granted granted = (AcquireResult.Granted) results.get(0).join();
				assertThat(this.one.renew(this.one.renewal("row0", 0, granted, LONG_TTL)))
					.isEqualTo(new RenewResult.Renewed());
			}
			finally {
				SERVER.execute("SET GLOBAL binlog_group_commit_sync_delay = 0");
			}
			assertThat(this.two.holder("row19")).map(LockHolder::instanceId).contains("app:one");
		}

		@AfterAll
		static void stop() {
			SERVER.close();
		}

	}

	@Nested
	@EnabledIf(value = "io.dlock.testing.DatabaseServer#hasPostgres", disabledReason = DatabaseServer.NO_POSTGRES)
	@Tag("slow")
	class InPostgres extends InDatabase {

		private static final DatabaseServer SERVER = DatabaseServer.start("postgres");

		InPostgres() {
			super(new JdbcStoreFixture(SERVER.url(), "dlock"));
		}

		/** For example, an administrator cancels the statement. */
		@Test
		void cancelledStatementIsNotAnOutage() {
			this.one.acquire(KEY, 1, LONG_TTL);
			new TransactionTemplate(new DataSourceTransactionManager(this.store.database.getDataSource()))
				.executeWithoutResult((status) -> {
					this.store.database.execute("LOCK TABLE dlock_locks");
					this.one.store().describe(KEY);
					await().until(() -> SERVER.queryForInt(
							"SELECT count(pg_cancel_backend(pid)) FROM pg_stat_activity WHERE wait_event_type = 'Lock'") > 0);
				});
			assertThat(this.one.holder(KEY)).isPresent();
			assertThat(this.one.listener().causes()).isEmpty();
		}

		/** The server caches a plan after ten executions, here for a tiny table. */
		@Test
		void batchesUseTheIndexOnceTheTableHasGrown() throws SQLException {
			SERVER.execute("CREATE DATABASE growing");
			DataSource source = new DriverManagerDataSource(SERVER.url().replace("/postgres", "/growing"), "dlock", "");
			SchemaScripts.run(source);
			try (StoreConnection session = new StoreConnection(source.getConnection(), "app:three", null)) {
				LockTable table = new LockTable(session, "dlock_locks");
				JdbcTemplate jdbc = new JdbcTemplate(new SingleConnectionDataSource(session.jdbc, true));
				List<String> keys = List.of("a", "b", "c", "d", "e", "f");
				for (int i = 0; i < 20; i++) {
					table.read(keys);
				}
				jdbc.update("INSERT INTO dlock_locks (id, name, version, delete_after)"
						+ " SELECT i, i, i, now() FROM generate_series(1, 5000) i");
				String scans = "SELECT pg_stat_get_xact_numscans('dlock_locks'::regclass)";
				session.jdbc.setAutoCommit(false);
				Long earlier = jdbc.queryForObject(scans, Long.class);
				table.read(keys);
				assertThat(jdbc.queryForObject(scans, Long.class)).as("sequential scans").isEqualTo(earlier);
			}
		}

		/** Administrators alert on errors in the server log. */
		@Test
		void firstStartAndNewLocksLogNoServerErrors() {
			SERVER.execute("CREATE DATABASE fresh");
			int earlier = SERVER.log().length();
			try (JdbcStoreFixture fresh = new JdbcStoreFixture(SERVER.url().replace("/postgres", "/fresh"), "dlock")) {
				List<StoreClient> clients = List.of(start("app:first", fresh.newStore()),
						start("app:second", fresh.newStore()));
				for (int i = 0; i < 20; i++) {
					AcquireRequest request = clients.get(i % 2).request("new" + i / 2, i, LONG_TTL, null);
					clients.get(i % 2).store().acquire(request);
				}
				await().until(() -> clients.get(0).holder("new9").isPresent());
				clients.forEach(this::stop);
			}
			assertThat(SERVER.log().substring(earlier)).doesNotContain("ERROR");
		}

		/** PostgreSQL rejects the second statement, despite {@code IF NOT EXISTS}. */
		@Test
		void concurrentTableCreationIsTolerated() throws Exception {
			SERVER.execute("CREATE DATABASE shared");
			String url = SERVER.url().replace("/postgres", "/shared");
			try (JdbcStoreFixture shared = new JdbcStoreFixture(url, "dlock");
					Connection other = DriverManager.getConnection(url, "dlock", "")) {
				other.setAutoCommit(false);
				other.createStatement().execute(SchemaScript.of(other).createTable(Table.LOCKS, "dlock_locks"));
				JdbcLockStore second = (JdbcLockStore) shared.newStore();
				StoreListener listener = mock(StoreListener.class);
				second.start("app:second", listener);
				await().pollInterval(Duration.ofMillis(10))
					.until(() -> SERVER
						.queryForInt("SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock'"
								+ " AND datname = 'shared'") > 0);
				other.commit();
				verify(listener, timeout(20_000)).connected();
				verify(listener, never()).disconnected(any());
				second.stop();
			}
		}

		@Test
		@Tag("isolated")
		void locksAreAvailableAfterARestart() {
			this.one.acquire(KEY, 1, LONG_TTL);
			SERVER.crash();
			assertThatThrownBy(() -> this.one.holder(KEY)).isInstanceOf(IllegalStateException.class);
			SERVER.restart();
			await().ignoreExceptions()
				.atMost(Duration.ofSeconds(3))
				.until(() -> this.one.tryAcquire("another", 2, LONG_TTL) instanceof AcquireResult.Granted);
			await().ignoreExceptions().until(() -> this.two.holder(KEY).isPresent());
		}

		/**
		 * No server timeout ends a commit that waits for its standby. The URL sets a role
		 * that cannot see the statements of the login user. If the reconnects backed off,
		 * they would take two minutes.
		 */
		@Test
		void hangingCommitsLeaveOnlyOneSession() {
			SERVER.execute("CREATE ROLE owner", "CREATE ROLE shop LOGIN IN ROLE owner",
					"GRANT ALL ON dlock_locks, dlock_fence TO owner");
			JdbcStoreFixture shop = new JdbcStoreFixture(SERVER.url() + "?options=-c%20role=owner", "shop");
			StoreClient shortTimeout = start("app:short", shop.newStore(Duration.ofMillis(300)));
			SERVER.execute("ALTER SYSTEM SET synchronous_standby_names = 'gone'", "SELECT pg_reload_conf()");
			try {
				await().until(() -> {
					int failures = shortTimeout.listener().causes().size();
					shortTimeout.store().acquire(shortTimeout.request("row" + failures, 1, LONG_TTL, null));
					return failures > 10;
				});
				assertThat(SERVER.queryForInt("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'"))
					.isEqualTo(1);
			}
			finally {
				SERVER.execute("ALTER SYSTEM RESET synchronous_standby_names", "SELECT pg_reload_conf()");
			}
			await().ignoreExceptions()
				.until(() -> shortTimeout.tryAcquire(KEY, 1, LONG_TTL) instanceof AcquireResult.Granted);
			// The response was lost, but the lock was granted.
			assertThat(shortTimeout.holder("row0")).isPresent();
			shortTimeout.release("row0", 1);
			assertThat(shortTimeout.holder("row0")).isEmpty();
			shop.close();
		}

		@AfterAll
		static void stop() {
			SERVER.close();
		}

	}

}
