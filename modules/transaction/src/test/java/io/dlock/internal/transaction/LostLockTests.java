package io.dlock.internal.transaction;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;

import io.dlock.DistributedLock;
import io.dlock.Lease;
import io.dlock.LeaseDescription;
import io.dlock.LeaseGroup;
import io.dlock.LockLostException;
import io.dlock.LockOptions;
import io.dlock.LockTimeoutException;
import io.dlock.StaleLockException;
import io.dlock.context.CurrentLock;
import io.dlock.internal.core.DefaultLockRegistry;
import io.dlock.internal.core.Operator;
import io.dlock.internal.core.TransactionLeaseView;
import io.dlock.internal.testsupport.InMemoryLocks;
import io.dlock.testing.ThreadPerTask;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.platform.commons.util.ExceptionUtils;

import org.springframework.dao.DataAccessResourceFailureException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabase;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseBuilder;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseType;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatException;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.awaitility.Awaitility.await;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.ArgumentMatchers.argThat;
import static org.mockito.BDDMockito.willThrow;
import static org.mockito.Mockito.spy;

/**
 * Tests that a transaction cannot commit after its lock has been lost or released.
 */
class LostLockTests {

	private final InMemoryLocks testLocks = new InMemoryLocks();

	private final DefaultLockRegistry locks = this.testLocks.registry();

	private final EmbeddedDatabase database = new EmbeddedDatabaseBuilder().setType(EmbeddedDatabaseType.H2)
		.generateUniqueName(true)
		.build();

	private final JdbcTemplate jdbc = new JdbcTemplate(this.database);

	private final JdbcTransactionManager transactionManager = new JdbcTransactionManager(this.database);

	private final SpringTransactionBinding binding = TestBindings.create(List::of, Duration.ofSeconds(2));

	@BeforeEach
	void start() {
		this.jdbc.execute("CREATE TABLE payment (id INT)");
		this.binding.register(this.transactionManager, "transactionManager");
		this.locks.setTransactionBinding(this.binding);
	}

	@AfterEach
	void close() {
		this.testLocks.close();
		this.database.shutdown();
	}

	@Test
	void groupThatLosesLockWhileWaitingAcquiresItAgain() {
		Lease last = this.locks.obtain("z").acquireAsync().join();
		CompletableFuture<Void> loss = CompletableFuture.runAsync(() -> {
			await().until(() -> this.locks.describe(10).awaited().stream().anyMatch((lock) -> lock.key().equals("z")));
			this.testLocks.expire("work");
			last.close();
		}, ThreadPerTask.EXECUTOR);
		AtomicBoolean ran = new AtomicBoolean();
		inTransaction(Propagation.REQUIRED, () -> {
			try (LeaseGroup group = this.locks.acquireAll(Duration.ofHours(1), "work", "z")) {
				ran.set(group.isValid());
			}
			catch (InterruptedException ex) {
				throw new IllegalStateException(ex);
			}
		});
		loss.join();
		assertThat(ran).isTrue();
	}

	@Test
	void groupThatTimesOutKeepsOnlyWhatTransactionAlreadyHad() {
		try (Lease _ = this.locks.obtain("z").acquireAsync().join()) {
			inTransaction(Propagation.REQUIRED, () -> {
				this.locks.obtain("b").run(CurrentLock::assertHeld);
				assertThatExceptionOfType(LockTimeoutException.class)
					.isThrownBy(() -> this.locks.acquireAll(Duration.ofMillis(50), "a", "b", "c", "z"));
				assertThat(this.locks.leases()).extracting(LeaseDescription::key).containsExactlyInAnyOrder("b", "z");
			});
		}
	}

	@Test
	void checkedExceptionOfCallbackKeepsLockForOneMoreTtl() {
		assertThatException().isThrownBy(() -> inTransaction(Propagation.REQUIRED, () -> {
			this.locks.obtain("work").run(CurrentLock::assertHeld);
			TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {

				@Override
				public void beforeCommit(boolean readOnly) {
					ExceptionUtils.throwAsUncheckedException(new IOException());
				}

			});
		})).isInstanceOf(IOException.class);
		this.testLocks.advance(Duration.ofSeconds(5));
		assertThat(this.locks.holder("work")).isPresent();
		await().until(() -> {
			this.testLocks.advance(Duration.ofSeconds(5));
			return this.locks.holder("work").isEmpty();
		});
		inTransaction(Propagation.REQUIRED, () -> this.jdbc.execute("INSERT INTO payment VALUES (1)"));
		assertThat(payments()).isOne();
	}

	@Test
	void slowCallbackKeepsLockUntilCommit() {
		inTransaction(Propagation.REQUIRED, () -> {
			this.locks.obtain("work").run(() -> this.jdbc.execute("INSERT INTO payment VALUES (1)"));
			TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {

				@Override
				public void beforeCommit(boolean readOnly) {
					LostLockTests.this.testLocks.advance(Duration.ofMinutes(1));
				}

			});
		});
		assertThat(payments()).isOne();
	}

	@Test
	void lockThatTransactionHasLostCannotBeReacquiredInIt() {
		AtomicBoolean ran = new AtomicBoolean();
		assertThatExceptionOfType(StaleLockException.class).isThrownBy(() -> inTransaction(Propagation.REQUIRED, () -> {
			this.locks.obtain("work").run(CurrentLock::assertHeld);
			this.testLocks.expire("work");
			this.locks.obtain("work").run(() -> ran.set(true));
		}));
		assertThat(ran).isFalse();
	}

	@ParameterizedTest
	@EnumSource
	void commitIsRejectedForEveryKindOfLoss(Loss loss) {
		DistributedLock lock = this.locks.obtain("work", LockOptions.defaults().withMaxHold(Duration.ofMinutes(1)));
		assertThatExceptionOfType(StaleLockException.class).as("lock around the transaction")
			.isThrownBy(() -> lock.call(() -> inTransaction(Propagation.REQUIRED, () -> payAndLose(loss))));
		this.testLocks.reset();
		assertThatExceptionOfType(StaleLockException.class).as("lock in the transaction")
			.isThrownBy(() -> inTransaction(Propagation.REQUIRED, () -> {
				lock.call(() -> "done");
				payAndLose(loss);
			}));
		assertThat(payments()).isZero();
	}

	@Test
	void transactionIsRejectedWhenRegistryRestartedUnderLock() {
		assertThatExceptionOfType(StaleLockException.class).isThrownBy(() -> this.locks.obtain("work").call(() -> {
			lose(Loss.RESTARTED);
			return inTransaction(Propagation.REQUIRED, this::pay);
		}));
		assertThat(payments()).isZero();
	}

	/** A LockLostException from unlock() would hide that a retry is safe. */
	@Test
	void unlockInFinallyDoesNotMaskRejection() {
		DistributedLock lock = this.locks.obtain("work");
		assertThatExceptionOfType(StaleLockException.class).isThrownBy(() -> {
			lock.lock();
			try {
				inTransaction(Propagation.REQUIRED, () -> payAndLose(Loss.EXPIRED));
			}
			finally {
				lock.unlock();
			}
		});
		lock.lock();
		lose(Loss.EXPIRED);
		assertThatExceptionOfType(LockLostException.class).isThrownBy(lock::unlock);
	}

	/** JMS and RabbitMQ transaction managers have no synchronization by default. */
	@Test
	void waitInTransactionWithoutSynchronizationTimesOut() {
		JdbcTransactionManager manager = new JdbcTransactionManager(this.jdbc.getDataSource());
		manager.setTransactionSynchronization(AbstractPlatformTransactionManager.SYNCHRONIZATION_NEVER);
		manager.addListener(this.binding);
		this.testLocks.holdElsewhere("work");
		assertThatExceptionOfType(LockTimeoutException.class).isThrownBy(() -> new TransactionTemplate(manager)
			.executeWithoutResult((status) -> this.locks.obtain("work").lock()));
		assertThat(this.binding.isActive()).isFalse();
		this.testLocks.releaseElsewhere("work");
	}

	/** The thread would otherwise appear to be in a transaction forever. */
	@Test
	void failingListenerLeavesNoTransactionState() {
		JdbcTransactionManager manager = new JdbcTransactionManager(this.jdbc.getDataSource());
		manager.addListener(new TransactionExecutionListener() {

			@Override
			public void afterCommit(TransactionExecution transaction, @Nullable Throwable failure) {
				throw new IllegalStateException("Listener failed");
			}

		});
		manager.addListener(this.binding);
		assertThatIllegalStateException()
			.isThrownBy(() -> new TransactionTemplate(manager).executeWithoutResult((status) -> pay()));
		assertThat(this.binding.isActive()).isFalse();
	}

	/** Binding lock "b" fails, as it would if the fence table were unreachable. */
	@Test
	void closeGroupWhenOneLeaseFailsReleasesOthers() throws InterruptedException {
		DataAccessResourceFailureException connectionFailure = new DataAccessResourceFailureException(
				"Connection reset");
		SpringTransactionBinding failing = spy(TestBindings.create(List::of, Duration.ofSeconds(1)));
		willThrow(connectionFailure).given(failing)
			.bind(argThat((List<TransactionLeaseView> leases) -> leases.getFirst().key().equals("b")), any());
		JdbcTransactionManager manager = new JdbcTransactionManager(this.jdbc.getDataSource());
		manager.addListener(failing);
		try (InMemoryLocks separateLocks = new InMemoryLocks()) {
			separateLocks.registry().setTransactionBinding(failing);
			LeaseGroup group = separateLocks.registry().acquireAll(Duration.ofSeconds(1), "a", "b", "c");
			assertThat(catchThrowable(
					() -> new TransactionTemplate(manager).executeWithoutResult((status) -> group.close())))
				.hasRootCause(connectionFailure);
			assertThat(separateLocks.registry().leases()).isEmpty();
		}
	}

	@ParameterizedTest
	@EnumSource(names = { "REQUIRES_NEW", "NOT_SUPPORTED" })
	void unlockInInnerScopeKeepsLockUntilOuterCommit(Propagation inner) {
		DistributedLock lock = this.locks.obtain("work");
		lock.lock();
		inTransaction(Propagation.REQUIRED, () -> {
			pay();
			inTransaction(inner, lock::unlock);
			assertThat(this.locks.holder("work")).isPresent();
		});
		assertThat(payments()).isOne();
		assertThat(this.locks.holder("work")).isEmpty();
	}

	/**
	 * The transaction cannot complete until stop() returns, so waiting would deadlock.
	 */
	@ParameterizedTest
	@EnumSource(names = { "REQUIRED", "REQUIRES_NEW", "NOT_SUPPORTED" })
	void stopInTransactionDoesNotWaitForItsLocks(Propagation inner) {
		assertThatExceptionOfType(IllegalMonitorStateException.class)
			.isThrownBy(() -> inTransaction(Propagation.REQUIRED, () -> {
				this.locks.obtain("work").call(() -> "done");
				inTransaction(inner, () -> this.locks.stop(Duration.ofHours(1), Duration.ofSeconds(1)));
				this.locks.start();
			}));
	}

	private String inTransaction(Propagation propagation, Runnable work) {
		TransactionTemplate template = new TransactionTemplate(this.transactionManager);
		template.setPropagationBehavior(propagation.value());
		template.executeWithoutResult((status) -> work.run());
		return "done";
	}

	private void payAndLose(Loss loss) {
		pay();
		lose(loss);
	}

	/** Causes the loss from another thread, outside the transaction. */
	private void lose(Loss loss) {
		CompletableFuture.runAsync(() -> loss.trigger(this.testLocks, this.locks), ThreadPerTask.EXECUTOR).join();
		Awaitility.await().until(() -> this.locks.leases().isEmpty());
	}

	private void pay() {
		this.jdbc.update("INSERT INTO payment (id) VALUES (1)");
	}

	private int payments() {
		return this.jdbc.queryForObject("SELECT count(*) FROM payment", Integer.class);
	}

	enum Loss {

		EXPIRED, TAKEN_OVER, MAX_HOLD_EXCEEDED, REVOKED, RESTARTED;

		void trigger(InMemoryLocks testLocks, DefaultLockRegistry locks) {
			switch (this) {
				case EXPIRED -> testLocks.expire("work");
				case TAKEN_OVER -> testLocks.takeOver("work");
				case MAX_HOLD_EXCEEDED -> testLocks.advance(Duration.ofMinutes(1));
				case REVOKED -> Operator.revoke(locks, "work");
				case RESTARTED -> {
					locks.stop(Duration.ZERO, Duration.ofMillis(10));
					locks.start();
				}
			}
		}

	}

}
