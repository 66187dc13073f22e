package io.dlock.internal.store.jdbc;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.regex.Pattern;

import javax.sql.DataSource;

import com.zaxxer.hikari.HikariDataSource;
import io.dlock.internal.sql.SchemaInitializationMode;
import io.dlock.internal.store.LockStore;
import io.dlock.internal.store.StoreClient;
import io.dlock.internal.store.StoreFixture;
import io.dlock.internal.store.StoredLock;

import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DelegatingDataSource;

/**
 * Creates JDBC stores that share a lock table.
 */
public final class JdbcStoreFixture implements StoreFixture, AutoCloseable {

	private static final Pattern TIMES = Pattern.compile("[\\d-]{10}T[\\d:.]+Z");

	final HikariDataSource pool = new HikariDataSource();

	final JdbcTemplate database = new JdbcTemplate(this.pool);

	/** The number of statements that all stores have prepared. */
	final AtomicInteger statements = new AtomicInteger();

	private volatile CompletableFuture<Void> resumed = CompletableFuture.completedFuture(null);

	public JdbcStoreFixture(String url, String username) {
		this.pool.setJdbcUrl(url);
		this.pool.setUsername(username);
		this.pool.setMinimumIdle(0);
		this.pool.setMaximumPoolSize(20);
	}

	@Override
	public LockStore newStore() {
		return newStore(Duration.ofSeconds(5));
	}

	LockStore newStore(Duration timeout) {
		DataSource counted = new DelegatingDataSource(this.pool) {

			@Override
			public Connection getConnection() throws SQLException {
				Connection connection = super.getConnection();
				return (Connection) Proxy.newProxyInstance(getClass().getClassLoader(),
						new Class<?>[] { Connection.class }, (proxy, method, arguments) -> {
							if (method.getName().equals("prepareStatement")) {
								JdbcStoreFixture.this.resumed.join();
								JdbcStoreFixture.this.statements.incrementAndGet();
							}
							try {
								return method.invoke(connection, arguments);
							}
							catch (InvocationTargetException ex) {
								throw ex.getTargetException();
							}
						});
			}

		};
		return new JdbcLockStore(settings(counted, timeout));
	}

	/** Blocks all statements during a call, so that its commands form a backlog. */
	<T> T whilePaused(Supplier<T> commands) {
		this.resumed = new CompletableFuture<>();
		try {
			return commands.get();
		}
		finally {
			this.resumed.complete(null);
		}
	}

	/** Returns the default settings, with which missing tables are created. */
	public static JdbcStoreSettings settings(DataSource dataSource, Duration timeout) {
		return new JdbcStoreSettings(dataSource, "dlock_locks", "dlock_fence", timeout, SchemaInitializationMode.ALWAYS,
				Duration.ofMinutes(10));
	}

	/** Simulates the passage of time by moving all timestamps in the table back. */
	@Override
	public void passTime(Duration time) {
		String interval = String.format(Locale.ROOT, "INTERVAL '%d.%06d' %s", time.toSeconds(),
				time.toNanosPart() / 1000,
				this.pool.getJdbcUrl().matches("jdbc:(mysql|mariadb).*") ? "SECOND_MICROSECOND" : "SECOND");
		List<Object[]> rows = this.database.query("SELECT id, wait_queue FROM dlock_locks", (row,
				number) -> new Object[] { earlier(Objects.toString(row.getString(2), ""), time), row.getString(1) });
		this.database.batchUpdate("""
				UPDATE dlock_locks SET expires_at = expires_at - %1$s, delete_after = delete_after - %1$s,
				wait_queue = ?, version = version + 1 WHERE id = ?""".formatted(interval), rows);
	}

	private static String earlier(String text, Duration time) {
		return TIMES.matcher(text)
			.replaceAll((found) -> StoredLock.TIME_FORMAT.format(Instant.parse(found.group()).minus(time)));
	}

	@Override
	public void expire(String key) {
		this.database.update(
				"UPDATE dlock_locks SET expires_at = '2000-01-01 00:00:00', version = version + 1 WHERE name = ?", key);
	}

	@Override
	public void loseData() {
		this.database.update("DELETE FROM dlock_locks");
	}

	@Override
	public boolean notifies() {
		return false;
	}

	@Override
	public void awaitListening(StoreClient started) {
		// The JDBC store has no subscription.
	}

	@Override
	public void awaitStopped(StoreClient stopped) {
		passTime(stoppedWaiterTtl());
	}

	@Override
	public Duration stoppedWaiterTtl() {
		return Duration.ofMillis(500);
	}

	@Override
	public void close() {
		this.pool.close();
	}

}
