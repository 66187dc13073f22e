package io.dlock.internal.store.jdbc;

import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;

import javax.sql.DataSource;

import io.dlock.Lease;
import io.dlock.LockStoreUnavailableException;
import io.dlock.internal.core.DefaultLockRegistry;
import io.dlock.internal.core.LeaseSettings;
import io.dlock.internal.store.StoreListener;
import io.dlock.testing.DatabaseServer;
import io.dlock.testing.SchemaScripts;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.condition.EnabledIf;

import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.AbstractDataSource;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;
import static org.mockito.Mockito.mock;

/**
 * Tests that the JDBC store replaces a connection that is still valid, but no longer the
 * one that the application's pool would open.
 */
@Tag("slow")
class ConnectionReplacementTests {

	private static final Duration SHORT_LIFETIME = Duration.ofMillis(500);

	private static final Duration TTL = Duration.ofSeconds(3);

	private static final Duration TIMEOUT = Duration.ofSeconds(2);

	private static final Duration LONG_LIFETIME = Duration.ofHours(1);

	@TestInstance(Lifecycle.PER_CLASS)
	abstract static class InDatabase {

		private final String kind;

		private final String makeReadOnly;

		private final String makeWritable;

		private final List<DefaultLockRegistry> instances = new ArrayList<>();

		DatabaseServer first;

		DatabaseServer second;

		InDatabase(String kind, String makeReadOnly, String makeWritable) {
			this.kind = kind;
			this.makeReadOnly = makeReadOnly;
			this.makeWritable = makeWritable;
		}

		@BeforeAll
		void startServers() {
			this.first = DatabaseServer.start(this.kind);
			this.second = DatabaseServer.start(this.kind);
			for (DatabaseServer server : List.of(this.first, this.second)) {
				SchemaScripts.run(new DriverManagerDataSource(server.url(), "dlock", ""));
				createUser(server, "shop");
			}
		}

		@AfterEach
		void stopInstances() {
			this.instances.forEach((instance) -> instance.stop(Duration.ZERO, Duration.ofSeconds(1)));
			this.instances.clear();
			this.first.execute("DELETE FROM dlock_locks");
			this.second.execute("DELETE FROM dlock_locks");
		}

		@AfterAll
		void stopServers() {
			this.first.close();
			this.second.close();
		}

		@Test
		void droppedUserIsReplacedAndLocksAreKept() throws InterruptedException {
			createUser(this.first, "v1");
			Route route = new Route(this.first, "v1");
			DefaultLockRegistry locks = start(route, LONG_LIFETIME);
			Lease held = locks.obtain("held").acquire();
			route.user = "shop";
			this.first.execute("REVOKE SELECT, INSERT, UPDATE, DELETE ON dlock_locks FROM v1",
					"REVOKE SELECT, INSERT, UPDATE, DELETE ON dlock_fence FROM v1", "DROP USER v1");
			awaitLock(locks);
			assertRenewed(held, this.first);
		}

		@Test
		void workingConnectionIsKeptIfTheNewUserCannotInsert() {
			this.first.execute("CREATE USER reader", "GRANT SELECT, UPDATE, DELETE ON dlock_locks TO reader",
					"GRANT SELECT, UPDATE, DELETE ON dlock_fence TO reader");
			Route route = new Route(this.first, "shop");
			DefaultLockRegistry locks = start(route, SHORT_LIFETIME);
			route.user = "reader";
			awaitLogins(route, 2);
			assertThat(locks.obtain("new").tryCall(() -> true)).isPresent();
		}

		/** The waiter follows the address first, and finds the lock missing there. */
		@Test
		void lockIsNotGrantedTwiceWhileTheFormerPrimaryIsWritable() throws InterruptedException {
			Route holderRoute = new Route(this.first, "shop");
			Route waiterRoute = new Route(this.first, "shop");
			Lease held = start(holderRoute, SHORT_LIFETIME).obtain("held").acquire();
			DefaultLockRegistry waiter = start(waiterRoute, Duration.ofSeconds(2));
			waiterRoute.server = this.second;
			await().until(() -> waiter.holder("held").isEmpty());
			assertThatExceptionOfType(LockStoreUnavailableException.class)
				.isThrownBy(() -> waiter.obtain("held").tryCall(() -> true))
				.withMessageContaining("another database");
			holderRoute.server = this.second;
			awaitLock(waiter);
			assertThat(waiter.obtain("held").tryCall(() -> true)).isEmpty();
			assertRenewed(held, this.second);
		}

		/** The holder follows first, and so stops renewing its row on the old server. */
		@Test
		void lockIsNotGrantedOnTheFormerPrimaryAfterItsHolderHasLeft() throws InterruptedException {
			Route holderRoute = new ReconfigurableRoute(this.first, "shop");
			Lease held = start(holderRoute, LONG_LIFETIME).obtain("held").acquire();
			DefaultLockRegistry lagging = start(new Route(this.first, "shop"), LONG_LIFETIME);
			holderRoute.server = this.second;
			await().until(() -> isHeldIn(this.second));
			await().pollDelay(TTL).until(() -> true);
			assertThat(held.isValid()).isTrue();
			assertThat(lagging.obtain("held").tryCall(() -> true)).isEmpty();
		}

		@Test
		void readOnlyFormerPrimaryIsLeftAndLocksAreKept() throws InterruptedException {
			Route route = new Route(this.first, "shop");
			DefaultLockRegistry locks = start(route, LONG_LIFETIME);
			Lease held = locks.obtain("held").acquire();
			route.server = this.second;
			this.first.execute(this.makeReadOnly.split(";"));
			try {
				await().until(() -> isHeldIn(this.second));
				awaitLock(locks);
				assertRenewed(held, this.second);
			}
			finally {
				this.first.execute(this.makeWritable.split(";"));
			}
		}

		@Test
		void workingConnectionIsKeptIfTheAddressLeadsToAReplica() {
			Route route = new Route(this.first, "shop");
			DefaultLockRegistry locks = start(route, SHORT_LIFETIME);
			this.second.execute(this.makeReadOnly.split(";"));
			try {
				route.server = this.second;
				awaitLogins(route, 2);
				assertThat(locks.obtain("other").tryCall(() -> true)).isPresent();
			}
			finally {
				this.second.execute(this.makeWritable.split(";"));
			}
		}

		/**
		 * The idle connection is dead, and its replacement finds a new server process.
		 */
		@Test
		void restartOfTheServerDoesNotPauseAcquisitions() {
			Route route = new Route(this.first, "shop");
			DefaultLockRegistry locks = start(route, SHORT_LIFETIME);
			this.first.crash();
			this.first.restart();
			awaitLogins(route, 1);
			assertThat(locks.obtain("other").tryCall(() -> true)).isPresent();
		}

		DefaultLockRegistry start(DataSource dataSource, Duration lifetime) {
			DefaultLockRegistry locks = new DefaultLockRegistry(new JdbcLockStore(settings(dataSource, lifetime)),
					new LeaseSettings("app" + this.instances.size(), TTL, TIMEOUT), List.of());
			this.instances.add(locks);
			locks.start();
			awaitLock(locks);
			return locks;
		}

		static void awaitLock(DefaultLockRegistry locks) {
			await().ignoreExceptions().until(() -> locks.obtain("free").tryCall(() -> true).isPresent());
		}

		static void awaitLogins(Route route, int count) {
			int before = route.logins.get();
			await().until(() -> route.logins.get() >= before + count);
		}

		static boolean isHeldIn(DatabaseServer server) {
			return server
				.queryForInt("SELECT COUNT(*) FROM dlock_locks WHERE name = 'held' AND holder IS NOT NULL") == 1;
		}

		static void assertRenewed(Lease lease, DatabaseServer server) {
			String version = "SELECT MOD(version, 1000000000) FROM dlock_locks WHERE name = 'held'";
			int before = server.queryForInt(version);
			await().until(() -> server.queryForInt(version) != before);
			assertThat(lease.isValid()).isTrue();
		}

		static void createUser(DatabaseServer server, String name) {
			server.execute("CREATE USER " + name, "GRANT SELECT, INSERT, UPDATE, DELETE ON dlock_locks TO " + name,
					"GRANT SELECT, INSERT, UPDATE, DELETE ON dlock_fence TO " + name);
		}

	}

	private static JdbcStoreSettings settings(DataSource dataSource, Duration lifetime) {
		return new JdbcStoreSettings(dataSource, "dlock_locks", "dlock_fence", TIMEOUT, SchemaInitializationMode.NEVER,
				lifetime);
	}

	private static String url(DatabaseServer server) {
		return server.url().replaceFirst("\\?.*", "");
	}

	/** Changes invisibly, as a DNS name, proxy or credentials provider does. */
	private static class Route extends AbstractDataSource {

		final AtomicInteger logins = new AtomicInteger();

		final List<Connection> connections = new CopyOnWriteArrayList<>();

		/** Logins wait until this has completed. */
		volatile CompletableFuture<Void> gate = CompletableFuture.completedFuture(null);

		volatile DatabaseServer server;

		volatile String user;

		Route(DatabaseServer server, String user) {
			this.server = server;
			this.user = user;
		}

		@Override
		public Connection getConnection() throws SQLException {
			return getConnection(this.user, "");
		}

		@Override
		public Connection getConnection(String username, String password) throws SQLException {
			this.logins.incrementAndGet();
			this.gate.join();
			Connection connection = DriverManager.getConnection(url(this.server), username, password);
			this.connections.add(connection);
			return connection;
		}

		int openConnections() throws SQLException {
			int open = 0;
			for (Connection connection : this.connections) {
				open += connection.isClosed() ? 0 : 1;
			}
			return open;
		}

	}

	/** Reveals its changes, as a pool does. */
	private static final class ReconfigurableRoute extends Route implements ReconfigurableDataSource {

		ReconfigurableRoute(DatabaseServer server, String user) {
			super(server, user);
		}

		@Override
		public Object connectionSettings() {
			return List.of(url(this.server), this.user);
		}

	}

	/** Also contains the database-independent tests. */
	@Nested
	@EnabledIf(value = "io.dlock.testing.DatabaseServer#hasPostgres", disabledReason = "PostgreSQL is not installed")
	class InPostgres extends InDatabase {

		InPostgres() {
			super("postgres", "ALTER SYSTEM SET default_transaction_read_only = on; SELECT pg_reload_conf()",
					"ALTER SYSTEM RESET default_transaction_read_only; SELECT pg_reload_conf(); SELECT pg_sleep(0.2)");
		}

		@Test
		void changedPoolSettingsAreFollowed() throws InterruptedException {
			Route route = new ReconfigurableRoute(this.first, "shop");
			Lease held = start(route, LONG_LIFETIME).obtain("held").acquire();
			route.server = this.second;
			await().until(() -> isHeldIn(this.second));
			assertRenewed(held, this.second);
		}

		@Test
		void workingConnectionIsKeptWhileLoginsFail() throws InterruptedException {
			Route route = new Route(this.first, "shop");
			DefaultLockRegistry locks = start(route, SHORT_LIFETIME);
			Lease held = locks.obtain("held").acquire();
			route.user = "unknown";
			awaitLogins(route, 2);
			assertThat(locks.obtain("other").tryCall(() -> true)).isPresent();
			assertRenewed(held, this.first);
		}

		@Test
		void userWithAConnectionLimitOfOneCanLockAndReconnect() throws InterruptedException {
			createUser(this.first, "single");
			this.first.execute("ALTER ROLE single CONNECTION LIMIT 1");
			Route route = new Route(this.first, "single");
			DefaultLockRegistry locks = start(route, SHORT_LIFETIME);
			Lease held = locks.obtain("held").acquire();
			awaitLogins(route, 2);
			assertRenewed(held, this.first);
			this.first.execute("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'single'");
			awaitLock(locks);
		}

		@Test
		void hangingLoginDelaysNoRenewalAndLeaksNoConnection() throws InterruptedException {
			Route route = new Route(this.first, "shop");
			DefaultLockRegistry locks = start(route, SHORT_LIFETIME);
			Lease held = locks.obtain("held").acquire();
			route.gate = new CompletableFuture<>();
			awaitLogins(route, 1);
			assertRenewed(held, this.first);
			locks.stop(Duration.ZERO, Duration.ofSeconds(1));
			route.gate.complete(null);
			await().until(() -> route.connections.size() == route.logins.get() && route.openConnections() == 0);
		}

		@Test
		void replacementsUnderLoadFailNoCommandAndLeakNoConnection() {
			Route route = new Route(this.first, "shop");
			List<DefaultLockRegistry> registries = List.of(start(route, SHORT_LIFETIME), start(route, SHORT_LIFETIME));
			AtomicInteger holders = new AtomicInteger();
			List<CompletableFuture<Void>> workers = new ArrayList<>();
			int lastLogin = route.logins.get() + 6;
			for (int i = 0; i < 8; i++) {
				DefaultLockRegistry locks = registries.get(i % 2);
				String privateKey = "key" + i;
				workers.add(CompletableFuture.runAsync(() -> {
					while (route.logins.get() < lastLogin) {
						assertThat(locks.obtain(privateKey).tryCall(() -> true)).isPresent();
						locks.obtain("shared").tryCall(() -> {
							assertThat(holders.incrementAndGet()).isOne();
							LockSupport.parkNanos(1_000_000);
							return holders.decrementAndGet();
						});
					}
				}, (task) -> new Thread(task).start()));
			}
			workers.forEach(CompletableFuture::join);
			await().until(() -> route.openConnections() == registries.size());
		}

		/** With a routing data source, the fence only applies to this address. */
		@Test
		void rejectedReplacementDoesNotChangeTheAddressOfTheFence() throws SQLException {
			this.first.execute("CREATE USER unprivileged");
			Route route = new Route(this.first, "shop");
			JdbcLockStore store = new JdbcLockStore(settings(route, SHORT_LIFETIME));
			store.start("app:one", mock(StoreListener.class));
			try (Connection application = route.getConnection()) {
				await().until(() -> store.fence() != null);
				route.user = "unprivileged";
				awaitLogins(route, 2);
				assertThat(store.fence().appliesTo(application)).isTrue();
				this.first.execute("GRANT ALL ON dlock_locks, dlock_fence TO unprivileged");
				await().until(() -> !store.fence().appliesTo(application));
			}
			finally {
				store.stop();
			}
		}

		/**
		 * The connection to PgBouncer survives the restart, and its replacement finds a
		 * new server process. Only the probe row shows that both use the same table.
		 */
		@Test
		@EnabledIf(value = "io.dlock.testing.DatabaseServer#hasPgBouncer",
				disabledReason = "PgBouncer is not installed")
		void restartBehindPgBouncerIsNotMistakenForASecondPrimary() throws SQLException {
			DataSource pgBouncer = new DriverManagerDataSource(this.second.throughPgBouncer() + "?prepareThreshold=0",
					"shop", "");
			try (LockTable before = connect(pgBouncer)) {
				VerifiedConnection previous = verify(before);
				this.second.crash();
				this.second.restart();
				await().ignoreExceptions()
					.until(() -> new JdbcTemplate(pgBouncer).queryForObject("SELECT true", Boolean.class));
				try (LockTable after = connect(pgBouncer)) {
					VerifiedConnection replacement = verify(after);
					assertThat(replacement.hasSameTableAs(previous)).isFalse();
					assertThat(previous.canGrantIndependentlyOf(replacement, settings(pgBouncer, LONG_LIFETIME)))
						.isFalse();
					assertThat(
							this.second.queryForInt("SELECT COUNT(*) FROM dlock_locks WHERE name LIKE 'dlock-probe-%'"))
						.isOne();
				}
			}
		}

		/**
		 * Every command unparks the thread that probes, which must not shorten the time
		 * that a multi-primary cluster has to replicate the row.
		 */
		@Test
		void probeWaitsForReplicationUnderLoad() throws SQLException {
			Route route = new Route(this.first, "shop");
			Thread prober = Thread.currentThread();
			AtomicBoolean done = new AtomicBoolean();
			try (LockTable before = connect(route); LockTable after = connect(new Route(this.second, "shop"))) {
				VerifiedConnection previous = verify(before);
				VerifiedConnection replacement = verify(after);
				new Thread(() -> {
					while (!done.get()) {
						LockSupport.unpark(prober);
						LockSupport.parkNanos(100_000);
					}
				}).start();
				long start = System.nanoTime();
				assertThat(previous.canGrantIndependentlyOf(replacement, settings(route, LONG_LIFETIME))).isTrue();
				assertThat(Duration.ofNanos(System.nanoTime() - start)).isGreaterThanOrEqualTo(Duration.ofMillis(200));
			}
			finally {
				done.set(true);
			}
		}

		private static LockTable connect(DataSource dataSource) throws SQLException {
			return new LockTable(dataSource.getConnection(), "dlock_locks", "app:one");
		}

		private static VerifiedConnection verify(LockTable table) throws SQLException {
			return VerifiedConnection.verify(settings(mock(DataSource.class), LONG_LIFETIME), table);
		}

	}

	@Nested
	@EnabledIf(value = "io.dlock.testing.DatabaseServer#hasMariaDb", disabledReason = "MariaDB is not installed")
	class InMariaDb extends InDatabase {

		InMariaDb() {
			super("mariadb", "SET GLOBAL read_only = ON", "SET GLOBAL read_only = OFF");
		}

	}

	@Nested
	@EnabledIf(value = "io.dlock.testing.DatabaseServer#hasMySql", disabledReason = "MySQL is not installed")
	class InMySql extends InDatabase {

		InMySql() {
			super("mysql", "SET GLOBAL read_only = ON", "SET GLOBAL read_only = OFF");
		}

	}

}
