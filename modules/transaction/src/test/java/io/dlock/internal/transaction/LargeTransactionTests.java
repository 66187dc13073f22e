package io.dlock.internal.transaction;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;

import io.dlock.DistributedLock;
import io.dlock.Lease;
import io.dlock.LockOptions;
import io.dlock.StaleLockException;
import io.dlock.internal.core.LeaseControl;
import io.dlock.internal.core.TransactionLeaseView;
import io.dlock.internal.testsupport.InMemoryLocks;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.jdbc.datasource.embedded.EmbeddedDatabase;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseBuilder;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseType;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.mockito.BDDMockito.then;
import static org.mockito.Mockito.clearInvocations;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.spy;
import static org.mockito.Mockito.withSettings;

/**
 * Tests that the cost of a locked call does not grow with the size of its transaction.
 */
class LargeTransactionTests {

	private final InMemoryLocks locks = new InMemoryLocks();

	private final EmbeddedDatabase database = new EmbeddedDatabaseBuilder().setType(EmbeddedDatabaseType.H2)
		.generateUniqueName(true)
		.build();

	private final JdbcTransactionManager manager = new JdbcTransactionManager(this.database);

	/** Whether the assertions passed, because the rollback replaces their errors. */
	private boolean verified;

	private final SpringTransactionBinding binding = TestBindings.create(List::of, Duration.ofHours(1));

	@BeforeEach
	void start() {
		this.binding.register(this.manager, "manager");
		this.locks.registry().setTransactionBinding(this.binding);
	}

	@AfterEach
	void close() {
		this.locks.close();
		this.database.shutdown();
	}

	@ParameterizedTest
	@EnumSource(names = { "REQUIRED", "NESTED" })
	void lockedCallDoesNotInspectOtherLeases(Propagation propagation) {
		inTransaction(Propagation.REQUIRED, () -> {
			for (int i = 0; i < 20; i++) {
				lockAndUnlock("item:" + i);
			}
			TransactionLeaseView observed = spy(this.binding.boundLeases("item:19").get(0));
			this.binding.bind(List.of(observed),
					(_) -> mock(Lease.class, withSettings().extraInterfaces(LeaseControl.class)));
			clearInvocations(observed);
			inTransaction(propagation, () -> lockAndUnlock("work"));
			then(observed).shouldHaveNoInteractions();
		});
	}

	@Test
	void unrelatedLossMakesOnlyOneSavepointInspectLeases() {
		try (Lease unrelated = this.locks.registry().obtain("unrelated").acquireAsync().join()) {
			inTransaction(Propagation.REQUIRED, () -> {
				lockAndUnlock("item");
				TransactionLeaseView observed = spy(this.binding.boundLeases("item").get(0));
				this.binding.bind(List.of(observed),
						(_) -> mock(Lease.class, withSettings().extraInterfaces(LeaseControl.class)));
				unrelated.reportStaleToken(unrelated.fencingToken() + 1);
				inTransaction(Propagation.NESTED, () -> lockAndUnlock("first"));
				inTransaction(Propagation.NESTED, () -> lockAndUnlock("second"));
				then(observed).should().assertHeld();
			});
		}
	}

	/** The lost lock belongs to the transaction, to the thread, or to both. */
	@ParameterizedTest
	@ValueSource(strings = { "transaction", "thread", "both" })
	void onlyFirstRejectedSavepointInspectsLeases(String owner) {
		DistributedLock lock = this.locks.registry()
			.obtain("lost", LockOptions.defaults().withUntilCommit(!owner.equals("thread")));
		assertThatExceptionOfType(StaleLockException.class).isThrownBy(() -> inTransaction(Propagation.REQUIRED, () -> {
			lockAndUnlock("item");
			TransactionLeaseView observed = spy(this.binding.boundLeases("item").get(0));
			this.binding.bind(List.of(observed),
					(_) -> mock(Lease.class, withSettings().extraInterfaces(LeaseControl.class)));
			lock.lock();
			if (owner.equals("transaction")) {
				lock.unlock();
			}
			this.locks.expire("lost");
			assertSavepointIsRejected();
			clearInvocations(observed);
			assertSavepointIsRejected();
			then(observed).shouldHaveNoInteractions();
			this.verified = true;
		}));
		assertThat(this.verified).isTrue();
	}

	private void assertSavepointIsRejected() {
		assertThatExceptionOfType(StaleLockException.class)
			.isThrownBy(() -> inTransaction(Propagation.NESTED, () -> lockAndUnlock("work")));
	}

	@Test
	void lockedCallDoesNotSortSynchronizations() {
		AtomicInteger comparisons = new AtomicInteger();
		Runnable check = () -> {
			comparisons.set(0);
			lockAndUnlock("work");
			assertThat(comparisons).hasValue(0);
		};
		inTransaction(Propagation.REQUIRED, () -> {
			TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {

				@Override
				public int getOrder() {
					comparisons.incrementAndGet();
					return 0;
				}

				@Override
				public void afterCommit() {
					check.run();
				}

			});
			check.run();
			inTransaction(Propagation.REQUIRES_NEW, () -> lockAndUnlock("inner"));
			check.run();
		});
	}

	@ParameterizedTest
	@ValueSource(booleans = { true, false })
	void lockIsNotBoundToSuspendedTransaction(boolean registered) {
		if (!registered) {
			this.manager.setTransactionExecutionListeners(List.of());
		}
		inTransaction(Propagation.REQUIRED, () -> {
			lockAndUnlock("before");
			inTransaction(Propagation.REQUIRES_NEW, () -> lockAndUnlock("inner"));
			lockAndUnlock("after");
			assertThat(this.locks.registry().leases()).map((lease) -> lease.key()).containsOnly("before", "after");
		});
		assertThat(this.locks.registry().leases()).isEmpty();
	}

	@Test
	void lossBeforeSavepointRejectsCommit() {
		assertThatExceptionOfType(StaleLockException.class).isThrownBy(() -> inTransaction(Propagation.REQUIRED, () -> {
			lockAndUnlock("lost");
			this.locks.expire("lost");
			inTransaction(Propagation.NESTED, () -> lockAndUnlock("work"));
		}));
	}

	private void lockAndUnlock(String key) {
		DistributedLock lock = this.locks.registry().obtain(key);
		lock.lock();
		lock.unlock();
		lock.call(() -> true);
		lock.tryAcquire().orElseThrow().close();
	}

	private void inTransaction(Propagation propagation, Runnable work) {
		TransactionTemplate template = new TransactionTemplate(this.manager);
		template.setPropagationBehavior(propagation.value());
		template.executeWithoutResult((status) -> work.run());
	}

}
