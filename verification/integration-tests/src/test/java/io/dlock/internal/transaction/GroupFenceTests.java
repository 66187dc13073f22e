package io.dlock.internal.transaction;

import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.IntStream;

import javax.sql.DataSource;

import com.zaxxer.hikari.HikariDataSource;
import io.dlock.LeaseGroup;
import io.dlock.LockLostException;
import io.dlock.StaleLockException;
import io.dlock.internal.core.DefaultLockRegistry;
import io.dlock.internal.core.RegistrySettings;
import io.dlock.internal.fence.TableFence;
import io.dlock.internal.fence.TransactionFence;
import io.dlock.internal.store.memory.InMemoryLockStore;
import io.dlock.testing.DatabaseServer;
import io.dlock.testing.SchemaScripts;
import io.dlock.testing.ThreadPerTask;
import org.aopalliance.intercept.MethodInterceptor;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.AfterParameterizedClassInvocation;
import org.junit.jupiter.params.BeforeParameterizedClassInvocation;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.aop.framework.ProxyFactory;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.DefaultTransactionStatus;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

/**
 * Tests the fence table with groups of keys. The store loses its data, so that two
 * instances hold overlapping groups at the same time.
 */
@Tag("slow")
@ParameterizedClass(name = "{0}")
@ValueSource(strings = { "postgres", "mysql", "mariadb" })
class GroupFenceTests {

	private static final int ACCOUNTS = 1100;

	private static final Runnable NOTHING = Thread::onSpinWait;

	private static DatabaseServer server;

	private final InMemoryLockStore store = new InMemoryLockStore(System::nanoTime);

	private Instance first;

	private Instance second;

	@Parameter
	String database;

	@BeforeParameterizedClassInvocation
	static void startServer(String database) {
		server = DatabaseServer.start(database);
		assumeTrue(!server.url().startsWith("jdbc:h2"), DatabaseServer.NO_POSTGRES);
		server.execute(SchemaScripts.CREATE_FENCE_TABLE, "CREATE TABLE account (id INT PRIMARY KEY, balance INT)",
				"INSERT INTO account VALUES "
						+ String.join(", ", range(0, ACCOUNTS).stream().map("(%s, 0)"::formatted).toList()));
	}

	@AfterParameterizedClassInvocation
	static void stopServer() {
		if (server != null) {
			server.close();
			server = null;
		}
	}

	@BeforeEach
	void start() {
		server.execute("DELETE FROM dlock_fence", "UPDATE account SET balance = 0");
		this.first = new Instance("first", "");
		// The statements must not depend on how a driver prepares them or counts rows.
		this.second = new Instance("second", this.database.equals("postgres") ? "?prepareThreshold=-1"
				: "&useServerPrepStmts=true&useAffectedRows=true");
	}

	@AfterEach
	void stop() {
		this.first.close();
		this.second.close();
	}

	/** The groups have only one key in common, whose delayed commit the second misses. */
	@ParameterizedTest
	@CsvSource({ "1, 0", "5, 0", "5, 2", "5, 4", "501, 499", "501, 500" })
	void conflictOnAnyKeyOfGroupRejectsTransaction(int size, int shared) {
		for (int round = 1; round <= 2; round++) { // Without and with fence rows.
			CompletableFuture<Void> hasRead = new CompletableFuture<>();
			CompletableFuture<Void> hasCommitted = new CompletableFuture<>();
			CompletableFuture<CompletableFuture<Void>> successor = new CompletableFuture<>();
			this.first.beforeCommit.set(() -> {
				this.store.clear();
				successor.complete(CompletableFuture.runAsync(() -> assertThatExceptionOfType(StaleLockException.class)
					.isThrownBy(() -> this.second.deposit(List.of(shared, ACCOUNTS - 1), () -> {
						hasRead.complete(null);
						hasCommitted.join();
					}))
					.withMessageContaining("'" + key(shared) + "'"), ThreadPerTask.EXECUTOR));
				CompletableFuture.anyOf(hasRead, successor.join()).join();
			});
			try {
				this.first.deposit(range(0, size), NOTHING);
			}
			catch (LockLostException _) {
				// The holder may notice the loss after its commit.
			}
			finally {
				hasCommitted.complete(null);
			}
			successor.join().join();
			assertThat(server.queryForInt("SELECT SUM(balance) FROM account")).isEqualTo(round * size);
		}
	}

	@ParameterizedTest
	@CsvSource({ "5, 0", "5, 4", "501, 500" })
	void earlierHolderOfGroupIsRejected(int size, int shared) {
		assertThatExceptionOfType(StaleLockException.class).isThrownBy(() -> this.first.deposit(range(0, size), () -> {
			this.store.clear();
			CompletableFuture.runAsync(() -> this.second.deposit(List.of(shared), NOTHING), ThreadPerTask.EXECUTOR)
				.join();
		})).withMessageContaining("'" + key(shared) + "'");
		assertThat(server.queryForInt("SELECT SUM(balance) FROM account")).isOne();
	}

	@Test
	void randomOverlappingGroupsLoseNoDeposit() {
		AtomicInteger deposits = new AtomicInteger();
		List<CompletableFuture<Void>> threads = new ArrayList<>();
		for (Instance instance : List.of(this.first, this.second)) {
			Random random = new Random(threads.size());
			threads.add(CompletableFuture.runAsync(() -> {
				for (int i = 0; i < 100; i++) {
					List<Integer> ids = random.ints(3, 0, 8).distinct().sorted().boxed().toList();
					try {
						instance.deposit(ids, this.store::clear, () -> deposits.addAndGet(ids.size()));
					}
					catch (StaleLockException ex) {
						assertThat(ex).as("No deadlock").hasMessageNotContaining("conflicted");
					}
					catch (LockLostException _) {
						// Only committed deposits have been counted.
					}
				}
			}, ThreadPerTask.EXECUTOR));
		}
		threads.forEach(CompletableFuture::join);
		assertThat(server.queryForInt("SELECT SUM(balance) FROM account")).isPositive().isEqualTo(deposits.get());
	}

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void statementsGrowOnlyWithChunks(boolean locksInTransaction) {
		int single = countStatements(1, locksInTransaction);
		assertThat(single).isBetween(2, 3);
		assertThat(countStatements(60, locksInTransaction)).isEqualTo(single);
		assertThat(countStatements(900, locksInTransaction)).isEqualTo(2 * single);
	}

	private int countStatements(int keys, boolean locksInTransaction) {
		this.first.fenceStatements.set(0);
		if (locksInTransaction) {
			this.first.transaction.setIsolationLevel(TransactionDefinition.ISOLATION_READ_COMMITTED);
			this.first.transaction.executeWithoutResult((_) -> this.first.lock(range(0, keys), NOTHING));
		}
		else {
			this.first.lock(range(0, keys), () -> this.first.transaction.executeWithoutResult((_) -> NOTHING.run()));
		}
		assertThat(server.queryForInt("SELECT COUNT(*) FROM dlock_fence")).isEqualTo(keys);
		return this.first.fenceStatements.get();
	}

	@Test
	void twoLeasesOfReadLockShareTheirRow() throws InterruptedException {
		var lock = this.first.locks.obtainReadWriteLock("catalog").readLock();
		try (var _ = lock.acquire(); var _ = lock.acquire()) {
			this.first.transaction
				.executeWithoutResult((_) -> this.first.jdbc.update("UPDATE account SET balance = 1"));
		}
		assertThat(server.queryForInt("SELECT SUM(balance) FROM account")).isEqualTo(ACCOUNTS);
	}

	/** PostgreSQL cannot advance the first row, but must advance the second. */
	@Test
	void snapshotThatMissesOwnCommitAdvancesOtherRows() {
		TransactionTemplate outer = new TransactionTemplate(this.first.transaction.getTransactionManager());
		outer.setIsolationLevel(TransactionDefinition.ISOLATION_REPEATABLE_READ);
		this.first.transaction.setPropagationBehavior(TransactionDefinition.PROPAGATION_REQUIRES_NEW);
		this.first.lock(List.of(0), () -> outer.executeWithoutResult((_) -> {
			this.first.jdbc.queryForList("SELECT * FROM account WHERE id = 0");
			this.first.transaction.executeWithoutResult((_) -> NOTHING.run());
			this.first.lock(List.of(1), NOTHING);
		}));
		assertThat(server.queryForInt("SELECT COUNT(*) FROM dlock_fence")).isEqualTo(2);
	}

	private static List<Integer> range(int from, int to) {
		return IntStream.range(from, to).boxed().toList();
	}

	/** The keys have the order of their IDs. */
	private static String key(int id) {
		return "account:" + (10_000 + id);
	}

	private final class Instance {

		private final HikariDataSource pool = new HikariDataSource();

		private final AtomicInteger fenceStatements = new AtomicInteger();

		/** Runs between the fence's check and the next commit. */
		private final AtomicReference<Runnable> beforeCommit = new AtomicReference<>(NOTHING);

		private final DefaultLockRegistry locks;

		private final TransactionTemplate transaction;

		private final JdbcTemplate jdbc;

		Instance(String name, String driverOptions) {
			this.pool.setJdbcUrl(server.url() + driverOptions);
			this.pool.setUsername("dlock");
			this.pool.setMinimumIdle(1);
			DataSource dataSource = new DelegatingDataSource(this.pool) {
				@Override
				public Connection getConnection() throws SQLException {
					return countFenceStatements(super.getConnection());
				}
			};
			JdbcTransactionManager manager = new JdbcTransactionManager(dataSource) {
				@Override
				protected void doCommit(DefaultTransactionStatus status) {
					Instance.this.beforeCommit.getAndSet(NOTHING).run();
					super.doCommit(status);
				}
			};
			this.jdbc = new JdbcTemplate(dataSource);
			this.transaction = new TransactionTemplate(manager);
			this.locks = new DefaultLockRegistry(GroupFenceTests.this.store.forAnotherInstance(),
					new RegistrySettings(name, Duration.ofHours(1), Duration.ofSeconds(2)), List.of());
			List<TransactionFence> fences = List.of(new TransactionFence(new TableFence("dlock_fence"), dataSource));
			SpringTransactionBinding binding = TestBindings.create(() -> fences, Duration.ofSeconds(2));
			binding.register(manager, name);
			this.locks.setTransactionBinding(binding);
			this.locks.start();
		}

		private Connection countFenceStatements(Connection connection) {
			ProxyFactory proxy = new ProxyFactory(Connection.class, (MethodInterceptor) (call) -> {
				if (Arrays.toString(call.getArguments()).contains("dlock_fence")) {
					this.fenceStatements.incrementAndGet();
				}
				return call.proceed();
			});
			proxy.setTarget(connection);
			return (Connection) proxy.getProxy();
		}

		void deposit(List<Integer> ids, Runnable afterRead) {
			deposit(ids, afterRead, NOTHING);
		}

		/** Writes back what it has read, so a missed commit loses a deposit. */
		void deposit(List<Integer> ids, Runnable afterRead, Runnable afterCommit) {
			lock(ids, () -> {
				this.transaction.executeWithoutResult((_) -> {
					List<Integer> balances = this.jdbc.queryForList("SELECT balance FROM account ORDER BY id",
							Integer.class);
					afterRead.run();
					this.jdbc.batchUpdate("UPDATE account SET balance = ? WHERE id = ?",
							ids.stream().map((id) -> new Object[] { balances.get(id) + 1, id }).toList());
				});
				afterCommit.run();
			});
		}

		void lock(List<Integer> ids, Runnable work) {
			String[] keys = ids.stream().map(GroupFenceTests::key).toArray(String[]::new);
			try (LeaseGroup _ = this.locks.acquireAll(Duration.ofMinutes(1), keys)) {
				work.run();
			}
			catch (InterruptedException ex) {
				throw new IllegalStateException(ex);
			}
		}

		void close() {
			this.locks.stop(Duration.ZERO, Duration.ofSeconds(2));
			this.pool.close();
		}

	}

}
