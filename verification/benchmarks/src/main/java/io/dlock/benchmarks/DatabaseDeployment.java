package io.dlock.benchmarks;

import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;

import com.zaxxer.hikari.HikariDataSource;
import io.dlock.testing.DatabaseServer;
import net.javacrumbs.shedlock.provider.jdbctemplate.JdbcTemplateLockProvider;
import org.jspecify.annotations.Nullable;

import org.springframework.integration.jdbc.lock.DefaultLockRepository;
import org.springframework.integration.jdbc.lock.JdbcLockRegistry;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.util.Assert;

/**
 * A database server, which does not flush commits to disk. It holds the application's
 * rows, and can also be the lock store.
 */
final class DatabaseDeployment implements Deployment {

	static final List<String> KINDS = List.of("postgres", "mariadb", "mysql");

	private static final String USER = "dlock";

	private final DatabaseServer server;

	private final @Nullable NetworkDelay delay;

	/**
	 * Starts the server.
	 * @param kind one of the {@link #KINDS}
	 * @param delayMicros the time to add to each round trip, or 0 to connect directly
	 */
	DatabaseDeployment(String kind, int delayMicros) throws IOException {
		Assert.isTrue(KINDS.contains(kind), () -> "Unknown store or database '" + kind + "'");
		this.server = DatabaseServer.start(kind);
		Assert.state(this.server.url().startsWith("jdbc:" + kind), () -> kind + " is not installed");
		this.delay = (delayMicros > 0) ? new NetworkDelay(this.server.port(), delayMicros) : null;
		execute("CREATE TABLE bare_lock (name VARCHAR(64) PRIMARY KEY)", """
				CREATE TABLE shedlock (name VARCHAR(64) PRIMARY KEY, lock_until TIMESTAMP(3) NOT NULL,
				locked_at TIMESTAMP(3) NOT NULL, locked_by VARCHAR(255) NOT NULL)""", """
				CREATE TABLE INT_LOCK (LOCK_KEY CHAR(36), REGION VARCHAR(100), CLIENT_ID CHAR(36),
				CREATED_DATE TIMESTAMP NOT NULL, EXPIRED_AFTER TIMESTAMP NOT NULL, PRIMARY KEY (LOCK_KEY, REGION))""");
	}

	void execute(String... statements) {
		this.server.execute(statements);
	}

	@Override
	public Map<String, Object> properties() {
		return Map.of("dlock.store", "jdbc", "spring.datasource.url", url(), "spring.datasource.username", USER);
	}

	private String url() {
		int port = (this.delay != null) ? this.delay.port() : this.server.port();
		return this.server.url().replace(":" + this.server.port(), ":" + port);
	}

	@Override
	public Map<String, Supplier<LockClient>> peers() {
		Map<String, Supplier<LockClient>> peers = new LinkedHashMap<>();
		peers.put(BARE, this::connectBare);
		peers.put("Spring Integration", this::connectSpringIntegration);
		peers.put("ShedLock", () -> {
			HikariDataSource pool = createPool();
			return LockClient.of(new JdbcTemplateLockProvider(pool), pool::close);
		});
		return peers;
	}

	private LockClient connectBare() {
		HikariDataSource pool = createPool();
		JdbcTemplate jdbc = new JdbcTemplate(pool);
		return new LockClient((key) -> jdbc.update("INSERT INTO bare_lock VALUES (?)", key),
				(key) -> jdbc.update("DELETE FROM bare_lock WHERE name = ?", key), pool::close, false);
	}

	private LockClient connectSpringIntegration() {
		HikariDataSource pool = createPool();
		DefaultLockRepository repository = new DefaultLockRepository(pool);
		repository.setTransactionManager(new DataSourceTransactionManager(pool));
		repository.afterPropertiesSet();
		repository.afterSingletonsInstantiated();
		repository.start();
		return new LockClient(new JdbcLockRegistry(repository)::obtain, pool::close);
	}

	private HikariDataSource createPool() {
		HikariDataSource pool = new HikariDataSource();
		pool.setJdbcUrl(url());
		pool.setUsername(USER);
		return pool;
	}

	@Override
	public void setDelayEnabled(boolean enabled) {
		if (this.delay != null) {
			this.delay.setEnabled(enabled);
		}
	}

	@Override
	public long requests() {
		return (this.delay != null) ? this.delay.requests() : 0;
	}

	@Override
	public double cpuSeconds() {
		return Double.NaN;
	}

	@Override
	public void close() {
		if (this.delay != null) {
			this.delay.close();
		}
		this.server.close();
	}

}
