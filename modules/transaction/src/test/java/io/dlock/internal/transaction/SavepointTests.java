package io.dlock.internal.transaction;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

import io.dlock.DistributedLock;
import io.dlock.Lease;
import io.dlock.LeaseGroup;
import io.dlock.LockLostException;
import io.dlock.LockOptions;
import io.dlock.StaleLockException;
import io.dlock.context.CurrentLock;
import io.dlock.internal.core.DefaultLockRegistry;
import io.dlock.internal.core.ManualTimer;
import io.dlock.internal.core.RegistrySettings;
import io.dlock.internal.store.memory.InMemoryLockStore;
import io.dlock.testing.ThreadPerTask;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

/**
 * Tests for a batch that sets a savepoint per item and loses a lock.
 */
class SavepointTests {

	private static final int ITEMS = 5;

	private static final int ITEMS_BEFORE_LOSS = 2;

	private static final Duration TTL = Duration.ofSeconds(10);

	private static final Duration TIMEOUT = Duration.ofMinutes(1);

	private final ManualTimer time = new ManualTimer();

	private final DefaultLockRegistry locks = new DefaultLockRegistry(new InMemoryLockStore(this.time::nanoTime),
			new RegistrySettings("app:one", TTL, Duration.ofSeconds(2)), List.of(), () -> this.time);

	private final JdbcTransactionManager manager = new JdbcTransactionManager(
			new DriverManagerDataSource("jdbc:h2:mem:"));

	private int processed;

	@BeforeEach
	void start() {
		SpringTransactionBinding binding = TestBindings.create(List::of, TIMEOUT);
		binding.register(this.manager, "manager");
		this.locks.setTransactionBinding(binding);
		this.locks.start();
	}

	@AfterEach
	void stop() {
		this.locks.stop(Duration.ZERO, Duration.ZERO);
	}

	@ParameterizedTest
	@ValueSource(booleans = { true, false })
	void batchStopsWhenLockAroundTransactionIsLost(boolean untilCommit) {
		assertStops(() -> lock(untilCommit).run(() -> inTransaction(() -> runBatch(() -> lose(CurrentLock.lease())))));
	}

	@ParameterizedTest
	@ValueSource(booleans = { true, false })
	void batchStopsWhenLockInsideTransactionIsLost(boolean untilCommit) {
		assertStops(() -> inTransaction(() -> lock(untilCommit).run(() -> runBatch(() -> lose(CurrentLock.lease())))));
	}

	@Test
	void batchStopsWhenLeaseOfTransactionIsLost() {
		assertStops(() -> inTransaction(() -> {
			try (Lease lease = lock(true).tryAcquire().orElseThrow()) {
				runBatch(() -> lose(lease));
			}
		}));
	}

	@Test
	void batchStopsWhenOneLockOfLargeGroupIsLost() throws InterruptedException {
		String[] keys = IntStream.range(0, 100).mapToObj((i) -> "key:" + i).toArray(String[]::new);
		try (LeaseGroup group = this.locks.acquireAll(TIMEOUT, keys)) {
			assertStops(() -> group.run(() -> inTransaction(() -> runBatch(() -> lose(group.leases().get(50))))));
		}
	}

	@Test
	void batchStopsBeforeTimerNoticesExpiry() {
		assertStops(() -> lock(true).run(() -> inTransaction(() -> runBatch(() -> this.time.suspend(TTL)))));
	}

	@Test
	void savepointsAreRejectedUntilLostLockIsUnlocked() {
		DistributedLock lock = lock(false);
		inTransaction(() -> {
			lock.lock();
			assertStops(() -> runBatch(() -> lose(lock.currentLease())));
			assertStops(this::processItem);
			lock.unlock();
			processItem();
		});
		assertThat(this.processed).isEqualTo(ITEMS_BEFORE_LOSS + 1);
	}

	@Test
	void batchContinuesWhenUnrelatedLockIsLost() {
		try (Lease unrelated = this.locks.obtain("unrelated").acquireAsync().join()) {
			lock(true).run(() -> inTransaction(() -> runBatch(() -> lose(unrelated))));
		}
		assertThat(this.processed).isEqualTo(ITEMS);
	}

	@Test
	void savepointOnAnotherThreadDoesNotHideLoss() {
		assertStops(() -> lock(true).run(() -> inTransaction(() -> runBatch(() -> {
			lose(CurrentLock.lease());
			CompletableFuture.runAsync(() -> inTransaction(() -> inTransaction(() -> {
			})), ThreadPerTask.EXECUTOR).join();
		}))));
	}

	@Test
	void savepointsAreRejectedUntilAllLostLocksAreUnlocked() {
		DistributedLock first = lock(false);
		DistributedLock second = this.locks.obtain("second", LockOptions.defaults().withUntilCommit(false));
		inTransaction(() -> {
			first.lock();
			second.lock();
			assertStops(() -> runBatch(() -> lose(first.currentLease())));
			lose(second.currentLease());
			first.unlock();
			assertStops(this::processItem);
			second.unlock();
			processItem();
		});
		assertThat(this.processed).isEqualTo(ITEMS_BEFORE_LOSS + 1);
	}

	private void assertStops(ThrowingCallable batch) {
		assertThatThrownBy(batch).isInstanceOfAny(StaleLockException.class, LockLostException.class);
		assertThat(this.processed).isEqualTo(ITEMS_BEFORE_LOSS);
	}

	private DistributedLock lock(boolean untilCommit) {
		return this.locks.obtain("batch", LockOptions.defaults().withUntilCommit(untilCommit));
	}

	private static void lose(Lease lease) {
		lease.reportStaleToken(lease.fencingToken() + 1);
	}

	private void runBatch(Runnable loss) {
		for (int i = 0; i < ITEMS; i++) {
			if (i == ITEMS_BEFORE_LOSS) {
				loss.run();
			}
			processItem();
		}
	}

	private void processItem() {
		inTransaction(() -> this.processed++);
	}

	/** Begins a transaction, or sets a savepoint in the current one. */
	private void inTransaction(Runnable work) {
		TransactionTemplate template = new TransactionTemplate(this.manager);
		template.setPropagationBehavior(TransactionDefinition.PROPAGATION_NESTED);
		template.executeWithoutResult((status) -> work.run());
	}

}
