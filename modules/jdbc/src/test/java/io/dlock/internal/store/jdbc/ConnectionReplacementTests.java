package io.dlock.internal.store.jdbc;

import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;

import javax.sql.DataSource;

import io.dlock.Lease;
import io.dlock.internal.core.DefaultLockRegistry;
import io.dlock.internal.core.RegistrySettings;
import io.dlock.internal.sql.SchemaInitializationMode;
import io.dlock.internal.sql.SqlErrors;
import io.dlock.internal.store.StoreListener;
import io.dlock.testing.DatabaseServer;
import io.dlock.testing.SchemaScripts;
import io.dlock.testing.ThreadPerTask;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.jdbc.datasource.AbstractDataSource;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatException;
import static org.assertj.core.api.Assertions.catchThrowable;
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

	private static final String OTHER_SERVER_WARNING = "leads to another server";

	@TestInstance(Lifecycle.PER_CLASS)
	@ExtendWith(OutputCaptureExtension.class)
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
			dropUser("v1");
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

		@Test
		void idleInstanceRecoversFromADroppedUser() {
			createUser(this.first, "v2");
			Route route = new Route(this.first, "v2");
			DefaultLockRegistry locks = start(route, LONG_LIFETIME);
			route.user = "shop";
			dropUser("v2");
			awaitLock(locks);
			assertThat(route.logins).hasValue(2);
		}

		@Test
		void idleInstanceLeavesAReadOnlyFormerPrimary(CapturedOutput output) {
			int start = output.getAll().length();
			Route route = new Route(this.first, "shop");
			DefaultLockRegistry locks = start(route, LONG_LIFETIME);
			route.server = this.second;
			this.first.execute(this.makeReadOnly.split(";"));
			try {
				awaitLockIn(this.second, locks);
				await()
					.untilAsserted(() -> assertThat(output.getAll().substring(start)).contains(OTHER_SERVER_WARNING));
			}
			finally {
				this.first.execute(this.makeWritable.split(";"));
			}
		}

		@Test
		void idleInstanceLeavesACrashedFormerPrimary() {
			Route route = new Route(this.first, "shop");
			DefaultLockRegistry locks = start(route, LONG_LIFETIME);
			route.server = this.second;
			this.first.crash();
			try {
				awaitLockIn(this.second, locks);
			}
			finally {
				this.first.restart();
			}
		}

		@Test
		void writableFormerPrimaryIsLeftAtTheMaximumAgeWithAWarning(CapturedOutput output) throws InterruptedException {
			int start = output.getAll().length();
			Route route = new Route(this.first, "shop");
			Lease held = start(route, SHORT_LIFETIME).obtain("held").acquire();
			awaitLogins(route, 2);
			assertThat(output.getAll().substring(start)).doesNotContain(OTHER_SERVER_WARNING);
			route.server = this.second;
			await().until(() -> isHeldIn(this.second));
			assertRenewed(held, this.second);
			await().untilAsserted(
					() -> assertThat(output.getAll().substring(start)).containsOnlyOnce(OTHER_SERVER_WARNING));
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

		DefaultLockRegistry start(DataSource dataSource, Duration lifetime) {
			DefaultLockRegistry locks = new DefaultLockRegistry(new JdbcLockStore(settings(dataSource, lifetime)),
					new RegistrySettings("app" + this.instances.size(), TTL, TIMEOUT), List.of());
			this.instances.add(locks);
			locks.start();
			awaitLock(locks);
			return locks;
		}

		static void awaitLock(DefaultLockRegistry locks) {
			await().ignoreExceptions().until(() -> locks.obtain("free").tryCall(() -> true).isPresent());
		}

		static void awaitLockIn(DatabaseServer server, DefaultLockRegistry locks) {
			await().until(() -> {
				awaitLock(locks);
				return server.queryForInt("SELECT COUNT(*) FROM dlock_locks WHERE name = 'free'") == 1;
			});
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

		void dropUser(String name) {
			this.first.execute("REVOKE SELECT, INSERT, UPDATE, DELETE ON dlock_locks FROM " + name,
					"REVOKE SELECT, INSERT, UPDATE, DELETE ON dlock_fence FROM " + name, "DROP USER " + name);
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
	static class Route extends AbstractDataSource {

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
				}, ThreadPerTask.EXECUTOR));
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
				assertThat(store.fence().appliesTo(application, true)).isTrue();
				this.first.execute("GRANT ALL ON dlock_locks, dlock_fence TO unprivileged");
				await().until(() -> !store.fence().appliesTo(application, true));
			}
			finally {
				store.stop();
			}
		}

		/** The dashboard of an otherwise idle instance runs no other statement. */
		@Test
		void deniedListingCausesAReplacement() {
			createUser(this.first, "v3");
			Route route = new Route(this.first, "v3");
			JdbcLockStore store = new JdbcLockStore(settings(route, LONG_LIFETIME));
			store.start("app:one", mock(StoreListener.class));
			try {
				await().until(() -> store.fence() != null);
				route.user = "shop";
				dropUser("v3");
				await().ignoreExceptions().until(() -> store.listLocks(1).toCompletableFuture().join() != null);
			}
			finally {
				store.stop();
			}
		}

	}

	/** The user {@code dlock} has all privileges, which exempt it from read_only. */
	abstract static class InMySqlOrMariaDb extends InDatabase {

		InMySqlOrMariaDb(String kind) {
			super(kind, "SET GLOBAL read_only = ON", "SET GLOBAL read_only = OFF");
		}

		@Test
		void privilegedUserLeavesAReadOnlyFormerPrimary() throws InterruptedException {
			Route route = new Route(this.first, "dlock");
			DefaultLockRegistry locks = start(route, LONG_LIFETIME);
			Lease held = locks.obtain("held").acquire();
			route.server = this.second;
			this.first.execute("SET GLOBAL read_only = ON");
			try {
				await().ignoreExceptions().until(() -> locks.obtain("new").tryCall(() -> true).isPresent());
				assertThat(this.first.queryForInt("SELECT COUNT(*) FROM dlock_locks WHERE name = 'new'")).isZero();
				assertRenewed(held, this.second);
			}
			finally {
				this.first.execute("SET GLOBAL read_only = OFF");
			}
		}

		@Test
		void privilegedUserDoesNotConnectToAReplica() throws SQLException {
			this.second.execute("SET GLOBAL read_only = ON");
			try (Connection connection = this.second.connect()) {
				assertThatException().isThrownBy(() -> new StoreConnection(connection, "app", null))
					.withMessageContaining("read_only");
			}
			finally {
				this.second.execute("SET GLOBAL read_only = OFF");
			}
		}

		/** Each driver reports another SQL state, if any. */
		void assertLoginIsRejected(String user, String password) {
			for (String driver : List.of("mysql", "mariadb")) {
				String url = this.first.url().replaceFirst("mysql|mariadb", driver).replaceFirst("\\?.*", "")
						+ "?allowPublicKeyRetrieval=true";
				Throwable failure = catchThrowable(() -> {
					try (Connection connection = DriverManager.getConnection(url, user, password)) {
						new StoreConnection(connection, "app", null).close();
					}
				});
				assertThat(failure).as("%s with the driver of %s", user, driver)
					.matches(SqlErrors::isConnectionRejected)
					.matches(SqlErrors::isAuthenticationFailure);
			}
		}

		@ParameterizedTest
		@ValueSource(strings = { "ACCOUNT LOCK", "PASSWORD EXPIRE" })
		void unusableAccountCountsAsARejectedLogin(String state) {
			this.first.execute("DROP USER IF EXISTS unusable", "CREATE USER unusable IDENTIFIED BY 'secret' " + state,
					"GRANT ALL ON test.* TO unusable");
			assertLoginIsRejected("unusable", "secret");
		}

	}

	@Nested
	@EnabledIf(value = "io.dlock.testing.DatabaseServer#hasMariaDb", disabledReason = "MariaDB is not installed")
	@Tag("weekly")
	class InMariaDb extends InMySqlOrMariaDb {

		InMariaDb() {
			super("mariadb");
		}

		@Test
		void blockedAccountCountsAsARejectedLogin() {
			this.first.execute("CREATE USER blocked IDENTIFIED BY 'secret'", "SET GLOBAL max_password_errors = 1");
			assertLoginIsRejected("blocked", "wrong");
		}

	}

	@Nested
	@EnabledIf(value = "io.dlock.testing.DatabaseServer#hasMySql", disabledReason = "MySQL is not installed")
	class InMySql extends InMySqlOrMariaDb {

		InMySql() {
			super("mysql");
		}

		@Test
		void blockedAccountCountsAsARejectedLogin() {
			this.first
				.execute("CREATE USER blocked IDENTIFIED BY 'secret' FAILED_LOGIN_ATTEMPTS 1 PASSWORD_LOCK_TIME 1");
			assertLoginIsRejected("blocked", "wrong");
		}

	}

}
