package io.dlock.internal.transaction;

import java.io.Serializable;
import java.util.concurrent.CompletableFuture;

import io.dlock.StaleLockException;
import io.dlock.internal.fence.TransactionFence;
import io.dlock.testing.DatabaseServer;
import io.dlock.testing.ServerProcess;
import io.dlock.testing.ThreadPerTask;
import io.dlock.testing.Timing;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplicationProcess;
import io.dlock.testing.application.TestApplicationProcess.Task;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

/**
 * Tests for {@link TransactionFence} with two processes that share a database. A process
 * that is paused for longer than the TTL cannot commit the work it did under its lock.
 */
@Tag("database")
@Tag("containers")
@Tag("slow")
class TransactionFenceTests {

	private static final String COMMITTED = "committed";

	@AutoClose
	private static BankCluster bank;

	private static TestApplicationProcess paused;

	private static TestApplicationProcess next;

	@BeforeAll
	static void start() {
		bank = new BankCluster();
		paused = bank.process(0);
		next = bank.process(1);
	}

	@Test
	void pausedHolderCannotCommitAndDoesNotBlockNextHolder() throws Exception {
		ServerProcess.assumeSignals();
		CompletableFuture<String> lockedBefore = paused
			.start(outcomeOf((node) -> node.bean(BankCluster.Invoices.class).sendUnderLock(1, true)));
		CompletableFuture<String> lockedInside = paused
			.start(outcomeOf((node) -> node.bean(BankCluster.Invoices.class).lockAndSend(2, true)));
		awaitPausePoint(2);

		paused.pause();
		try {
			assertThat(Timing
				.await(next.start(outcomeOf((node) -> node.bean(BankCluster.Invoices.class).sendUnderLock(1, false)))))
				.isEqualTo(COMMITTED);
			assertThat(Timing
				.await(next.start(outcomeOf((node) -> node.bean(BankCluster.Invoices.class).lockAndSend(2, false)))))
				.isEqualTo(COMMITTED);
		}
		finally {
			paused.resume();
		}

		assertThat(Timing.await(lockedBefore)).startsWith(StaleLockException.class.getName());
		assertThat(Timing.await(lockedInside)).startsWith(StaleLockException.class.getName());
		assertThat(bank.invoices(1)).isEqualTo(1);
		assertThat(bank.invoices(2)).isEqualTo(1);
	}

	/**
	 * More threads wait for the lock than there are connections. A payment reads and
	 * writes the balance, so an update is lost if the lock is released before the commit.
	 */
	@Test
	void noPaymentIsLostWhenLockIsAcquiredInsideTransaction() throws Exception {
		bank.open(1);
		bank.run(20, (node) -> {
			node.bean(BankCluster.Payments.class).callUnderLock(1);
			return null;
		});
		assertThat(bank.balance(1)).isEqualTo(40);
	}

	@Test
	void holderCanCommitInnerTransactionFirst() {
		bank.open(2);
		next.call((node) -> {
			PlatformTransactionManager transactions = node.bean(PlatformTransactionManager.class);
			TransactionTemplate inner = new TransactionTemplate(transactions);
			inner.setPropagationBehavior(TransactionDefinition.PROPAGATION_REQUIRES_NEW);
			new TransactionTemplate(transactions).executeWithoutResult((outer) -> {
				node.bean(BankCluster.Accounts.class).addUnderLock(2);
				inner.executeWithoutResult((status) -> node.bean(BankCluster.Invoices.class).sendUnderLock(4, false));
			});
			return null;
		});
		assertThat(bank.balance(2)).isEqualTo(1);
		assertThat(bank.invoices(4)).isEqualTo(1);
	}

	/** Not for H2, which takes a separate snapshot of each table. */
	@Test
	void readBeforeLockIsRejectedWhenSnapshotMissesCommit() {
		assumeTrue(!bank.database().url().contains("h2"), DatabaseServer.NO_POSTGRES);
		assertThat(next.call(readBeforeLock(6, false))).isEqualTo(COMMITTED);
		assertThat(next.call(readBeforeLock(7, true))).contains("order:7", "@WithLock on the outermost method",
				"READ_COMMITTED");
		assertThat(bank.invoices(6)).isEqualTo(1);
		assertThat(bank.invoices(7)).isEqualTo(1);
	}

	private static Task<String> readBeforeLock(int order, boolean concurrentCommit) {
		return outcomeOf((node) -> {
			BankCluster.Invoices invoices = node.bean(BankCluster.Invoices.class);
			TransactionTemplate transaction = new TransactionTemplate(node.bean(PlatformTransactionManager.class));
			transaction.setIsolationLevel(TransactionDefinition.ISOLATION_REPEATABLE_READ);
			transaction.executeWithoutResult((status) -> {
				invoices.countUnderLocks(5);
				if (concurrentCommit) {
					CompletableFuture.runAsync(() -> invoices.sendUnderLock(order, false), ThreadPerTask.EXECUTOR)
						.join();
				}
				invoices.lockAndSend(order, false);
			});
		});
	}

	@Test
	void readOnlyTransactionCanAcquireLock() {
		int invoices = next.call((node) -> node.bean(BankCluster.Invoices.class).countUnderLocks(5));
		assertThat(invoices).isZero();
	}

	private static void awaitPausePoint(int threads) {
		Awaitility.await("threads at the pause point")
			.until(() -> paused.<Integer>call((node) -> node.bean(ProcessPausePoint.class).waiting()) == threads);
	}

	/** Returns a task whose result is {@link #COMMITTED} or the exception as a string. */
	private static Task<String> outcomeOf(Work work) {
		return (node) -> {
			try {
				work.run(node);
				return COMMITTED;
			}
			catch (RuntimeException ex) {
				return ex.toString();
			}
		};
	}

	private interface Work extends Serializable {

		void run(TestApplication node);

	}

}
