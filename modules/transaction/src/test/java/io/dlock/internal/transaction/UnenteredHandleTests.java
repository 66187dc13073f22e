package io.dlock.internal.transaction;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;

import io.dlock.DistributedLock;
import io.dlock.Lease;
import io.dlock.LockLostException;
import io.dlock.LockOptions;
import io.dlock.StaleLockException;
import io.dlock.internal.core.DefaultLockRegistry;
import io.dlock.internal.testsupport.InMemoryLocks;
import io.dlock.testing.ThreadPerTask;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabase;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseBuilder;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseType;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests for transactions that begin under a lease that their thread has acquired but not
 * entered.
 */
class UnenteredHandleTests {

	private final InMemoryLocks testLocks = new InMemoryLocks();

	private final DefaultLockRegistry locks = this.testLocks.registry();

	private final DistributedLock lock = this.locks.obtain("work");

	private final EmbeddedDatabase database = new EmbeddedDatabaseBuilder().setType(EmbeddedDatabaseType.H2)
		.generateUniqueName(true)
		.build();

	private final JdbcTemplate jdbc = new JdbcTemplate(this.database);

	private final JdbcTransactionManager manager = new JdbcTransactionManager(this.database);

	@BeforeEach
	void start() {
		this.jdbc.execute("CREATE TABLE payment (id INT)");
		SpringTransactionBinding binding = TestBindings.create(List::of, Duration.ofHours(1));
		binding.register(this.manager, "manager");
		this.locks.setTransactionBinding(binding);
	}

	@AfterEach
	void close() {
		this.testLocks.close();
		this.database.shutdown();
	}

	@Test
	void lossRollsBackEvenIfAnotherThreadClosesLease() throws InterruptedException {
		Lease lease = this.lock.acquire();
		assertRejected(() -> {
			this.testLocks.expire("work");
			onOtherThread(lease::close);
		});
	}

	@Test
	void lossRollsBackEvenIfWorkerRunsUnderLeaseAndClosesIt() throws InterruptedException {
		Lease lease = this.lock.acquire();
		assertRejected(() -> onOtherThread(() -> {
			assertThatExceptionOfType(LockLostException.class)
				.isThrownBy(() -> lease.run(() -> this.testLocks.expire("work")));
			lease.close();
		}));
	}

	@Test
	void reentrantCallDoesNotEndProtection() throws InterruptedException {
		try (Lease lease = this.lock.acquire()) {
			lease.run(() -> this.lock.tryAcquire().orElseThrow().close());
			assertRejected(() -> this.testLocks.expire("work"));
		}
	}

	@Test
	void lostLeaseRejectsTransactionsWhileItIsOpen() throws InterruptedException {
		try (Lease lease = this.lock.acquire()) {
			this.testLocks.expire("work");
			assertRejected(UnenteredHandleTests::doNothing);
			this.testLocks.advance(Duration.ofHours(1));
			assertRejected(UnenteredHandleTests::doNothing);
			assertThat(lease.isValid()).isFalse();
		}
		assertCommitted(UnenteredHandleTests::doNothing);
	}

	@Test
	void lostLeaseRejectsTransactionsUntilUnitOfWorkEnds() throws InterruptedException {
		AtomicReference<String> request = new AtomicReference<>("first");
		this.locks.setUnitOfWorkResolver((onEnd) -> request.get());
		try (Lease lease = this.lock.acquire()) {
			this.testLocks.expire("work");
			assertRejected(UnenteredHandleTests::doNothing);
			this.testLocks.advance(Duration.ofMinutes(1));
			assertRejected(UnenteredHandleTests::doNothing);
			request.set("second");
			assertCommitted(UnenteredHandleTests::doNothing);
			assertThat(lease.isValid()).isFalse();
		}
	}

	@Test
	void newRequestForKeyReplacesLostLease() throws InterruptedException {
		try (Lease lost = this.lock.acquire()) {
			this.testLocks.takeOver("work");
			assertThat(this.lock.tryAcquire()).isEmpty();
			assertCommitted(UnenteredHandleTests::doNothing);
			assertThat(lost.isValid()).isFalse();
		}
	}

	@Test
	void resetForgetsLostLease() throws InterruptedException {
		try (Lease lost = this.lock.acquire()) {
			this.testLocks.expire("work");
			this.testLocks.reset();
			assertCommitted(UnenteredHandleTests::doNothing);
			assertThat(lost.isValid()).isFalse();
		}
	}

	@Test
	void leaseWithoutUntilCommitDoesNotProtect() throws InterruptedException {
		try (Lease lease = this.locks.obtain("work", LockOptions.defaults().withUntilCommit(false)).acquire()) {
			assertCommitted(() -> this.testLocks.expire(lease.key()));
		}
	}

	@Test
	void anotherThreadReleasesLeaseDuringTransaction() throws InterruptedException {
		Lease lease = this.lock.acquire();
		assertCommitted(() -> {
			onOtherThread(lease::close);
			assertThat(this.locks.holder("work")).isEmpty();
		});
	}

	@Test
	void releaseByAnotherThreadWaitsForCommitThatIsUnderWay() throws InterruptedException {
		Lease lease = this.lock.acquire();
		this.manager.addListener(new TransactionExecutionListener() {

			@Override
			public void beforeCommit(TransactionExecution transaction) {
				onOtherThread(lease::close);
				assertThat(UnenteredHandleTests.this.locks.holder("work")).isPresent();
			}

		});
		assertCommitted(UnenteredHandleTests::doNothing);
		assertThat(this.locks.holder("work")).isEmpty();
	}

	@Test
	void leaseDoesNotMakeLockReentrant() throws InterruptedException {
		try (Lease lease = this.lock.acquire()) {
			assertCommitted(() -> assertThat(this.locks.obtain(lease.key()).tryLock()).isFalse());
		}
	}

	private void assertRejected(Runnable beforeCommit) {
		assertThatExceptionOfType(StaleLockException.class).isThrownBy(() -> pay(beforeCommit));
		assertThat(this.jdbc.queryForList("SELECT id FROM payment")).isEmpty();
	}

	private void assertCommitted(Runnable beforeCommit) {
		pay(beforeCommit);
		assertThat(this.jdbc.queryForList("SELECT id FROM payment")).hasSize(1);
	}

	private void pay(Runnable beforeCommit) {
		new TransactionTemplate(this.manager).executeWithoutResult((status) -> {
			this.jdbc.update("INSERT INTO payment VALUES (1)");
			beforeCommit.run();
		});
	}

	private static void onOtherThread(Runnable task) {
		CompletableFuture.runAsync(task, ThreadPerTask.EXECUTOR).join();
	}

	private static void doNothing() {
	}

}
