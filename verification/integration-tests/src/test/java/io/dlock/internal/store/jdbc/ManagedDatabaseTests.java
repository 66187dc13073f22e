package io.dlock.internal.store.jdbc;

import java.io.IOException;
import java.lang.reflect.Proxy;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.sql.Driver;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;

import com.zaxxer.hikari.HikariDataSource;
import com.zaxxer.hikari.util.Credentials;
import io.dlock.internal.core.DefaultLockRegistry;
import io.dlock.internal.core.RegistrySettings;
import io.dlock.internal.sql.SchemaInitializationMode;
import io.dlock.testing.DatabaseServer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;

import static org.awaitility.Awaitility.await;

/**
 * Tests the JDBC store against the simulated behavior of managed databases.
 */
@EnabledIf(value = "io.dlock.testing.DatabaseServer#hasPostgres", disabledReason = DatabaseServer.NO_POSTGRES)
@Tag("slow")
class ManagedDatabaseTests {

	private static DatabaseServer server;

	private DefaultLockRegistry locks;

	@BeforeAll
	static void start() {
		server = DatabaseServer.start("postgres");
	}

	@AfterAll
	static void stop() {
		server.close();
	}

	@AfterEach
	void stopLocks() {
		this.locks.stop(Duration.ZERO, Duration.ofSeconds(1));
	}

	private void startLocks(HikariDataSource pool) {
		this.locks = new DefaultLockRegistry(
				new JdbcLockStore(new JdbcStoreSettings(new UnpooledDataSource(pool), "dlock_locks", "dlock_fence",
						Duration.ofMillis(500), SchemaInitializationMode.ALWAYS, Duration.ofMinutes(10))),
				new RegistrySettings("shop", Duration.ofSeconds(30), Duration.ofSeconds(1)), List.of());
		this.locks.start();
		awaitLock();
	}

	private void awaitLock() {
		await().ignoreExceptions().until(() -> this.locks.obtain("stock").tryCall(() -> true).isPresent());
	}

	private static HikariDataSource pool(String url) {
		HikariDataSource pool = new HikariDataSource();
		pool.setJdbcUrl(url);
		pool.setUsername("dlock");
		return pool;
	}

	private static void terminateSessions() {
		server.execute("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name LIKE 'dlock%'");
	}

	/** As with IAM or Entra ID, where a token is only valid for a few minutes. */
	@Test
	void reconnectFetchesANewPassword() {
		server.execute("CREATE ROLE shop SUPERUSER LOGIN", """
				DO $$ BEGIN EXECUTE format('COPY (VALUES (%L), (%L)) TO %L', 'host all dlock all trust',
				'host all all all password', current_setting('hba_file')); END $$""", "SELECT pg_reload_conf()");
		AtomicInteger tokens = new AtomicInteger();
		try (HikariDataSource pool = new HikariDataSource() {

			@Override
			public Credentials getCredentials() {
				String token = "token" + tokens.incrementAndGet();
				server.execute("ALTER ROLE shop PASSWORD '" + token + "'");
				return Credentials.of("shop", token);
			}

		}) {
			pool.setJdbcUrl(server.url());
			startLocks(pool);
			terminateSessions();
			awaitLock();
		}
	}

	/** The DNS name still resolves to the former primary, which is now a replica. */
	@Test
	void recoversAfterTheServerWasReadOnly() {
		try (HikariDataSource pool = pool(server.url())) {
			startLocks(pool);
			server.execute("ALTER SYSTEM SET default_transaction_read_only = on", "SELECT pg_reload_conf()");
			await().until(() -> !canLock());
			server.execute("ALTER SYSTEM RESET default_transaction_read_only", "SELECT pg_reload_conf()");
			awaitLock();
		}
	}

	private boolean canLock() {
		try {
			return this.locks.obtain("stock").tryCall(() -> true).isPresent();
		}
		catch (RuntimeException ex) {
			return false;
		}
	}

	/** The former primary's address accepts connections but never responds. */
	@Test
	@SuppressWarnings("ReferenceEquality") // Implements equals().
	void recoversFromAHangingLoginBehindADriverWrapper() throws IOException, SQLException {
		AtomicReference<String> target = new AtomicReference<>(server.url());
		Driver wrapper = (Driver) Proxy.newProxyInstance(getClass().getClassLoader(), new Class<?>[] { Driver.class },
				(proxy, method, arguments) -> switch (method.getName()) {
					case "acceptsURL" -> arguments[0].toString().startsWith("jdbc:wrapped:");
					case "connect" ->
						DriverManager.getDriver(server.url()).connect(target.get(), (Properties) arguments[1]);
					case "equals" -> proxy == arguments[0];
					case "toString" -> "wrapper";
					default -> 0;
				});
		DriverManager.registerDriver(wrapper);
		try (ServerSocket silent = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
				HikariDataSource pool = pool("jdbc:wrapped:postgresql:shop")) {
			startLocks(pool);
			target.set("jdbc:postgresql://127.0.0.1:" + silent.getLocalPort() + "/postgres");
			terminateSessions();
			await().until(() -> !canLock());
			silent.accept();
			target.set(server.url());
			awaitLock();
		}
		finally {
			DriverManager.deregisterDriver(wrapper);
		}
	}

	/** Each statement may run in a different server session. */
	@Test
	@EnabledIf(value = "io.dlock.testing.DatabaseServer#hasPgBouncer", disabledReason = "PgBouncer is not installed")
	void worksWithPgBouncerInTransactionMode() {
		try (HikariDataSource pool = pool(server.throughPgBouncer())) {
			startLocks(pool);
			terminateSessions();
			awaitLock();
		}
	}

}
