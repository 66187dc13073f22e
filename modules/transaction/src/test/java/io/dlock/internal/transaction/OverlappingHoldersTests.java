package io.dlock.internal.transaction;

import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;

import javax.sql.DataSource;

import com.zaxxer.hikari.HikariDataSource;
import io.dlock.LockLostException;
import io.dlock.internal.core.DefaultLockRegistry;
import io.dlock.internal.core.RegistrySettings;
import io.dlock.internal.fence.TableFence;
import io.dlock.internal.fence.TransactionFence;
import io.dlock.internal.store.memory.InMemoryLockStore;
import io.dlock.testing.DatabaseServer;
import io.dlock.testing.SchemaScripts;
import io.dlock.testing.ThreadPerTask;
import io.dlock.testing.Timing;
import org.junit.jupiter.api.Test;

import org.springframework.dao.ConcurrencyFailureException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.DefaultTransactionStatus;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests fencing with instances that hold the same lock simultaneously, because the store
 * repeatedly loses its data. They make random payments and pause between the fence check
 * and the commit. A payment writes back the balance that it has read, so an update is
 * lost if two overlapping holders commit.
 */
class OverlappingHoldersTests {

	private static final int INSTANCES = 3;

	private static final int PAYMENTS = 100;

	private final InMemoryLockStore store = new InMemoryLockStore(System::nanoTime);

	private final AtomicInteger paid = new AtomicInteger();

	private final AtomicInteger rejected = new AtomicInteger();

	private final AtomicInteger unfinishedInstances = new AtomicInteger(INSTANCES);

	@Test
	void noPaymentIsLost() {
		try (DatabaseServer server = DatabaseServer.start(); HikariDataSource database = new HikariDataSource()) {
			database.setJdbcUrl(server.url());
			database.setUsername("dlock");
			TableFence fence = new TableFence("dlock_fence");
			server.execute(SchemaScripts.CREATE_FENCE_TABLE,
					"CREATE TABLE account (id INT PRIMARY KEY, balance INT NOT NULL)",
					"INSERT INTO account VALUES (1, 0)");
			List<Instance> instances = IntStream.range(0, INSTANCES)
				.mapToObj((i) -> new Instance(i, database, fence))
				.toList();
			CompletableFuture
				.allOf(instances.stream()
					.map((instance) -> CompletableFuture.runAsync(instance::pay, ThreadPerTask.EXECUTOR))
					.toArray(CompletableFuture[]::new))
				.join();
			assertThat(server.queryForInt("SELECT balance FROM account")).isEqualTo(this.paid.get());
		}
		assertThat(this.paid).hasValueGreaterThan(PAYMENTS / 10);
		assertThat(this.rejected).hasValueGreaterThan(PAYMENTS / 10);
	}

	private final class Instance {

		private final Random random;

		private final DefaultLockRegistry locks;

		private final JdbcTransactionManager transactionManager;

		private final JdbcTemplate database;

		Instance(int number, DataSource dataSource, TableFence fence) {
			this.random = new Random(number);
			this.database = new JdbcTemplate(dataSource);
			this.locks = new DefaultLockRegistry(OverlappingHoldersTests.this.store.forAnotherInstance(),
					new RegistrySettings("bank" + number, Duration.ofSeconds(10), Duration.ofSeconds(2)), List.of());
			this.transactionManager = new JdbcTransactionManager(dataSource) {

				@Override
				protected void doCommit(DefaultTransactionStatus status) {
					pause();
					super.doCommit(status);
				}

			};
			SpringTransactionBinding binding = TestBindings
				.create(() -> List.of(new TransactionFence(fence, dataSource)), Duration.ofSeconds(2));
			this.locks.setTransactionBinding(binding);
			binding.register(this.transactionManager, "transactionManager");
		}

		void pay() {
			try {
				this.locks.start();
				for (int i = 0; i < PAYMENTS; i++) {
					payOnce();
				}
			}
			finally {
				OverlappingHoldersTests.this.unfinishedInstances.decrementAndGet();
			}
			// Otherwise, a slow instance would make its payments without any contention.
			while (OverlappingHoldersTests.this.unfinishedInstances.get() > 0) {
				payOnce();
			}
			this.locks.stop(Duration.ZERO, Duration.ofSeconds(2));
		}

		private void payOnce() {
			int pattern = this.random.nextInt(4);
			try {
				do {
					OverlappingHoldersTests.this.store.clear();
				}
				while (this.locks.obtain("account").tryCall(() -> payUnderLock(pattern)).isEmpty());
			}
			catch (ConcurrencyFailureException | LockLostException ex) {
				OverlappingHoldersTests.this.rejected.incrementAndGet();
			}
		}

		private String payUnderLock(int pattern) {
			switch (pattern) {
				case 0 -> payInTransaction();
				case 1 -> { // an inner transaction commits first
					transaction(false, this::payInTransaction);
				}
				case 2 -> { // like findById() followed by save()
					int[] balance = new int[1];
					transaction(true, () -> balance[0] = read());
					transaction(false, () -> write(balance[0]));
					OverlappingHoldersTests.this.paid.incrementAndGet();
				}
				default -> {
					payInTransaction();
					payInTransaction();
				}
			}
			return "done";
		}

		private void payInTransaction() {
			transaction(false, () -> write(read()));
			OverlappingHoldersTests.this.paid.incrementAndGet();
		}

		private void transaction(boolean readOnly, Runnable work) {
			TransactionTemplate template = new TransactionTemplate(this.transactionManager);
			template.setPropagationBehavior(TransactionDefinition.PROPAGATION_REQUIRES_NEW);
			template.setReadOnly(readOnly);
			if (!readOnly && this.random.nextBoolean()) {
				template.setIsolationLevel(TransactionDefinition.ISOLATION_SERIALIZABLE);
			}
			template.executeWithoutResult((status) -> work.run());
		}

		private int read() {
			int balance = this.database.queryForObject("SELECT balance FROM account", Integer.class);
			pause();
			return balance;
		}

		private void write(int balance) {
			this.database.update("UPDATE account SET balance = ?", balance + 1);
		}

		private void pause() {
			if (this.random.nextInt(3) == 0) {
				Timing.sleep(Duration.ofMillis(this.random.nextInt(4)));
			}
		}

	}

}
