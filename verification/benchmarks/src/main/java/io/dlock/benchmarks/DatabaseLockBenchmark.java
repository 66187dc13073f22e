package io.dlock.benchmarks;

import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

import com.zaxxer.hikari.HikariDataSource;
import io.dlock.LockRegistry;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.provider.jdbctemplate.JdbcTemplateLockProvider;
import org.jspecify.annotations.Nullable;
import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.BenchmarkMode;
import org.openjdk.jmh.annotations.Fork;
import org.openjdk.jmh.annotations.Measurement;
import org.openjdk.jmh.annotations.Mode;
import org.openjdk.jmh.annotations.OperationsPerInvocation;
import org.openjdk.jmh.annotations.OutputTimeUnit;
import org.openjdk.jmh.annotations.Param;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.Setup;
import org.openjdk.jmh.annotations.State;
import org.openjdk.jmh.annotations.TearDown;
import org.openjdk.jmh.annotations.Warmup;

import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.integration.jdbc.lock.DefaultLockRepository;
import org.springframework.integration.jdbc.lock.JdbcLockRegistry;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.util.Assert;

/**
 * Measures acquiring and releasing a lock in an existing database. The database user must
 * be allowed to create tables.
 */
@State(Scope.Benchmark)
@BenchmarkMode(Mode.SampleTime)
@OutputTimeUnit(TimeUnit.MICROSECONDS)
@Fork(1)
@Warmup(iterations = 1, time = 3)
@Measurement(iterations = 1, time = 2)
@SuppressWarnings("NullAway.Init") // Fields are initialized by JMH
public class DatabaseLockBenchmark {

	private static final Pattern LOCAL_ADDRESS = Pattern.compile("//127\\.0\\.0\\.1:(\\d+)");

	/** ShedLock is last, because its failed handover ends a run without forks. */
	@Param({ "dlock", "Spring Integration", "ShedLock" })
	String library;

	@Param("jdbc:postgresql://127.0.0.1/postgres")
	String url;

	@Param("postgres")
	String user;

	/** The time that is added to each round trip. */
	@Param("0")
	int delayMicros;

	private @Nullable NetworkDelay delay;

	private LockClient locks;

	@Setup
	public void open() throws IOException {
		if (this.delayMicros > 0) {
			Matcher address = LOCAL_ADDRESS.matcher(this.url);
			Assert.state(address.find(), "A network delay requires a URL that contains //127.0.0.1:<port>");
			this.delay = new NetworkDelay(Integer.parseInt(address.group(1)), this.delayMicros);
			this.url = address.replaceFirst("//127.0.0.1:" + this.delay.port());
		}
		this.locks = connect();
	}

	@TearDown
	public void close() {
		this.locks.close();
		if (this.delay != null) {
			this.delay.close();
		}
	}

	@Benchmark
	public void oneThread() throws Exception {
		this.locks.lock("orders");
		this.locks.unlock("orders");
	}

	/** Measures a round trip of the lock to another instance and back. */
	@Benchmark
	@OperationsPerInvocation(2)
	public void twoInstances(Partner partner) throws Exception {
		while (!partner.acquireAndRelease(this.locks, "this")) {
			// The other instance has not held the lock in between.
			Assert.state(partner.thread.isAlive(), "The other instance has failed");
		}
	}

	private LockClient connect() {
		return switch (this.library) {
			case "dlock" -> dlock();
			case "ShedLock" -> shedLock();
			default -> springIntegration();
		};
	}

	private LockClient dlock() {
		ConfigurableApplicationContext context = Library
			.startDlockOnDatabase(Map.of("spring.datasource.url", this.url, "spring.datasource.username", this.user));
		return new LockClient(context.getBean(LockRegistry.class)::obtain, context::close);
	}

	private LockClient shedLock() {
		HikariDataSource database = createDataSource("""
				CREATE TABLE IF NOT EXISTS shedlock (name VARCHAR(64) PRIMARY KEY, lock_until TIMESTAMP(3) NOT NULL,
				locked_at TIMESTAMP(3) NOT NULL, locked_by VARCHAR(255) NOT NULL)""");
		JdbcTemplateLockProvider provider = new JdbcTemplateLockProvider(database);
		Map<String, SimpleLock> held = new ConcurrentHashMap<>();
		return new LockClient((key) -> {
			LockConfiguration configuration = new LockConfiguration(Instant.now(), key, Library.TTL, Duration.ZERO);
			held.put(key, provider.lock(configuration)
				.orElseThrow(() -> new IllegalStateException("ShedLock does not wait for a lock")));
		}, (key) -> Objects.requireNonNull(held.remove(key)).unlock(), database::close);
	}

	private LockClient springIntegration() {
		HikariDataSource database = createDataSource("""
				CREATE TABLE IF NOT EXISTS INT_LOCK (LOCK_KEY CHAR(36), REGION VARCHAR(100), CLIENT_ID CHAR(36),
				CREATED_DATE TIMESTAMP NOT NULL, EXPIRED_AFTER TIMESTAMP NOT NULL, PRIMARY KEY (LOCK_KEY, REGION))""");
		DefaultLockRepository repository = new DefaultLockRepository(database);
		repository.setTransactionManager(new DataSourceTransactionManager(database));
		repository.afterPropertiesSet();
		repository.afterSingletonsInstantiated();
		repository.start();
		return new LockClient(new JdbcLockRegistry(repository)::obtain, database::close);
	}

	private HikariDataSource createDataSource(String createTable) {
		HikariDataSource database = new HikariDataSource();
		database.setJdbcUrl(this.url);
		database.setUsername(this.user);
		new JdbcTemplate(database).execute(createTable);
		return database;
	}

	/** A second instance that continuously competes for the same lock. */
	@State(Scope.Benchmark)
	@SuppressWarnings("NullAway.Init")
	public static class Partner {

		private Thread thread;

		private volatile String lastHolder = "";

		private volatile boolean stopped;

		@Setup
		public void start(DatabaseLockBenchmark benchmark) {
			Assert.state(!benchmark.library.equals("ShedLock"), "ShedLock cannot wait for a lock");
			this.thread = new Thread(() -> {
				try (LockClient locks = benchmark.connect()) {
					while (!this.stopped) {
						acquireAndRelease(locks, "other");
					}
				}
				catch (Exception ex) {
					throw new IllegalStateException(ex);
				}
			});
			this.thread.start();
		}

		@TearDown
		public void stop() throws InterruptedException {
			this.stopped = true;
			this.thread.join();
		}

		/**
		 * Acquires and releases the lock.
		 * @return whether the other instance was the previous holder
		 */
		boolean acquireAndRelease(LockClient locks, String holder) throws Exception {
			locks.lock("shared");
			boolean handedOver = !this.lastHolder.equals(holder);
			this.lastHolder = holder;
			locks.unlock("shared");
			return handedOver;
		}

	}

}
