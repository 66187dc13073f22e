package io.dlock.internal.transaction;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicBoolean;

import io.dlock.DistributedLock;
import io.dlock.Lease;
import io.dlock.LockException;
import io.dlock.StaleLockException;
import io.dlock.internal.core.DefaultLockRegistry;
import io.dlock.internal.testsupport.InMemoryLocks;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.core.NestedRuntimeException;
import org.springframework.core.Ordered;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabase;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseBuilder;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseType;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Randomized tests that nest locks, transactions, callbacks and lock losses. A
 * transaction may commit only if it has held its locks throughout, and a rejected
 * transaction must not have committed.
 */
@Tag("slow")
class RandomTransactionTests {

	private static final int RUNS = 2000;

	private static final int DEPTH = 5;

	private static final List<String> KEYS = List.of("a", "b");

	@AutoClose
	private final InMemoryLocks testLocks = new InMemoryLocks();

	private final DefaultLockRegistry locks = this.testLocks.registry();

	@AutoClose("shutdown")
	private final EmbeddedDatabase database = new EmbeddedDatabaseBuilder().setType(EmbeddedDatabaseType.H2)
		.generateUniqueName(true)
		.build();

	private final JdbcTransactionManager transactionManager = new JdbcTransactionManager(this.database);

	/** The keys of the locks under which the current step runs. */
	private final Deque<String> heldKeys = new ArrayDeque<>();

	private final Map<String, Integer> losses = new HashMap<>();

	private Random random = new Random();

	private int commits;

	private int rejections;

	@Test
	void commitRequiresLockThroughoutTransaction() {
		SpringTransactionBinding binding = TestBindings.create(List::of, Duration.ofSeconds(2));
		this.locks.setTransactionBinding(binding);
		this.transactionManager.addListener(binding);
		for (int seed = 0; seed < RUNS; seed++) {
			this.random = new Random(seed);
			try {
				runSteps(0);
			}
			catch (LockException | NestedRuntimeException | IllegalStateException | IllegalMonitorStateException ex) {
				// Expected after a loss. The invariants are asserted by the steps.
			}
			catch (AssertionError ex) {
				throw new AssertionError("Seed " + seed, ex);
			}
			assertThat(KEYS).as("locks that are held after seed " + seed)
				.noneMatch((key) -> this.locks.holder(key).isPresent());
		}
		assertThat(this.commits).isGreaterThan(RUNS / 2);
		assertThat(this.rejections).isGreaterThan(RUNS / 10);
	}

	private void runSteps(int depth) {
		for (int i = this.random.nextInt(3); i >= 0; i--) {
			boolean catchFailure = this.random.nextInt(3) == 0;
			try {
				runStep(depth, KEYS.get(this.random.nextInt(KEYS.size())));
			}
			catch (LockException | NestedRuntimeException | IllegalStateException | IllegalMonitorStateException ex) {
				if (!catchFailure) {
					throw ex;
				}
			}
		}
	}

	private void runStep(int depth, String key) {
		DistributedLock lock = this.locks.obtain(key);
		switch (this.random.nextInt((depth < DEPTH) ? 10 : 3)) {
			case 0, 1 -> write();
			case 2 -> lose(key);
			case 3 -> lock.call(() -> runUnderLock(key, depth));
			case 4 -> {
				try (Lease lease = lock.acquireAsync().join()) {
					lease.call(() -> runUnderLock(key, depth));
				}
				catch (CompletionException ex) {
					throw (LockException) ex.getCause();
				}
			}
			case 5 -> unlockInTransaction(lock, depth);
			case 6 -> afterCommit(Ordered.LOWEST_PRECEDENCE, () -> runSteps(depth + 1));
			case 7 -> beforeCommit(() -> runSteps(depth + 1));
			default -> transaction(() -> runSteps(depth + 1));
		}
	}

	private void unlockInTransaction(DistributedLock lock, int depth) {
		AtomicBoolean unlocked = new AtomicBoolean();
		lock.lock();
		try {
			transaction(() -> {
				runUnderLock(lock.key(), depth);
				Runnable unlock = () -> {
					unlocked.set(true);
					lock.unlock();
				};
				if (this.random.nextBoolean()) {
					unlock.run();
				}
				else {
					transaction(unlock); // the outer transaction still requires it
				}
			});
		}
		finally {
			if (!unlocked.get()) {
				lock.unlock();
			}
		}
	}

	private String runUnderLock(String key, int depth) {
		this.heldKeys.push(key);
		try {
			runSteps(depth + 1);
			return "done";
		}
		finally {
			this.heldKeys.pop();
		}
	}

	private void transaction(Runnable work) {
		TransactionTemplate template = new TransactionTemplate(this.transactionManager);
		template.setPropagationBehavior(List.of(Propagation.REQUIRED, Propagation.REQUIRES_NEW, Propagation.NESTED)
			.get(this.random.nextInt(3))
			.value());
		AtomicBoolean committed = new AtomicBoolean();
		try {
			template.executeWithoutResult((status) -> {
				afterCommit(Ordered.HIGHEST_PRECEDENCE, () -> committed.set(true));
				work.run();
			});
		}
		catch (StaleLockException ex) {
			this.rejections++;
			assertThat(committed).as("committed").isFalse();
			throw ex;
		}
	}

	private static void beforeCommit(Runnable work) {
		if (TransactionSynchronizationManager.isSynchronizationActive()) {
			TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {

				@Override
				public void beforeCommit(boolean readOnly) {
					work.run();
				}

			});
		}
	}

	private static void afterCommit(int order, Runnable work) {
		if (TransactionSynchronizationManager.isSynchronizationActive()) {
			TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {

				@Override
				public int getOrder() {
					return order;
				}

				@Override
				public void afterCommit() {
					work.run();
				}

			});
		}
	}

	private void lose(String key) {
		if (this.random.nextInt(3) == 0 && this.locks.holder(key).isPresent()) {
			this.losses.merge(key, 1, Integer::sum);
			this.testLocks.expire(key);
		}
	}

	private void write() {
		Set<String> keys = Set.copyOf(this.heldKeys);
		Map<String, Integer> before = Map.copyOf(this.losses);
		afterCommit(Ordered.HIGHEST_PRECEDENCE, () -> {
			this.commits++;
			assertThat(keys).allSatisfy((key) -> {
				assertThat(this.losses.get(key)).as("losses").isEqualTo(before.get(key));
				assertThat(this.locks.holder(key)).as("holder").isPresent();
			});
		});
	}

}
