package io.dlock.internal.transaction;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

import io.dlock.DistributedLock;
import io.dlock.Lease;
import io.dlock.LockOptions;
import io.dlock.LockRegistry;
import io.dlock.StaleLockException;
import io.dlock.annotation.WithLock;
import io.dlock.autoconfigure.DlockAutoConfiguration;
import io.dlock.context.CurrentLock;
import io.dlock.testing.ThreadPerTask;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.Primary;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests that each acquisition of a lock decides for itself which transactions keep it.
 */
class UntilCommitTests {

	@AutoClose
	private static final ConfigurableApplicationContext context = new SpringApplicationBuilder(Application.class)
		.web(WebApplicationType.NONE)
		.run("--dlock.store=memory", "--spring.application.name=shop");

	private static final Orders orders = context.getBean(Orders.class);

	private static final LockRegistry locks = context.getBean(LockRegistry.class);

	private static final DistributedLock lock = locks.obtain("order");

	@AfterEach
	void lockIsReleased() {
		await().until(() -> !isHeld());
	}

	/** The transaction's later calls would reenter the lock, and so could overlap. */
	@Test
	void transactionThatRunsContinuationDoesNotKeepLockOfAsynchronousMethod() {
		CompletableFuture<Void> reply = new CompletableFuture<>();
		CompletableFuture<Void> paid = orders.pay(reply);
		inTransaction(() -> {
			reply.complete(null);
			paid.join();
			assertThat(isHeld()).isFalse();
		});
	}

	@Test
	void reentrantCallWithoutUntilCommitLeavesOtherThreadsProtected() {
		DistributedLock reentrant = locks.obtain("order", LockOptions.defaults().withUntilCommit(false));
		try (Lease lease = lock.call(() -> reentrant.tryAcquire().orElseThrow())) {
			assertThat(CompletableFuture.runAsync(() -> inTransaction(() -> {
				lease.run(Thread::onSpinWait);
				lease.reportStaleToken(lease.fencingToken() + 1);
			}), ThreadPerTask.EXECUTOR)).failsWithin(Duration.ofSeconds(30))
				.withThrowableThat()
				.withCauseInstanceOf(StaleLockException.class);
		}
	}

	@Test
	void reentrantLeaseJoinsTransactionAlthoughEnclosingMethodDoesNot() {
		Lease lease = orders.callSeparately(() -> lock.tryAcquire().orElseThrow());
		inTransaction(() -> {
			lease.close();
			assertThat(isHeld()).isTrue();
		});
	}

	@Test
	void reentrantLockJoinsTransactionAlthoughEnclosingMethodDoesNot() {
		assertThat(orders.<Boolean>callSeparately(lock::tryLock)).isTrue();
		inTransaction(() -> {
			lock.unlock();
			assertThat(isHeld()).isTrue();
		});
	}

	@Test
	void unlockInInnerScopeLeavesReentrantLockToTransaction() {
		assertThat(orders.<Boolean>callSeparately(lock::tryLock)).isTrue();
		inTransaction(() -> {
			orders.withoutTransaction(lock::unlock);
			assertThat(isHeld()).isTrue();
		});
	}

	@Test
	void reentrantCallbackWithoutUntilCommitDoesNotPassLockToCaller() {
		DistributedLock reentrant = locks.obtain("order", LockOptions.defaults().withUntilCommit(false));
		inTransaction(() -> {
			orders.book(() -> orders.ship(() -> reentrant.run(Thread::onSpinWait)));
			assertThat(isHeld()).isFalse();
		});
	}

	private static boolean isHeld() {
		return locks.holder("order").isPresent();
	}

	private static void inTransaction(Runnable work) {
		new TransactionTemplate(context.getBean(JdbcTransactionManager.class)).executeWithoutResult((_) -> work.run());
	}

	static class Orders {

		@WithLock("order")
		public CompletableFuture<Void> pay(CompletableFuture<Void> reply) {
			Lease lease = CurrentLock.lease();
			return reply.thenRun(() -> lease.run(Thread::onSpinWait));
		}

		@Transactional(propagation = Propagation.NOT_SUPPORTED)
		public void withoutTransaction(Runnable work) {
			work.run();
		}

		@WithLock("order")
		@Transactional(propagation = Propagation.REQUIRES_NEW)
		public <T> T callSeparately(Supplier<T> work) {
			return work.get();
		}

		@WithLock("order")
		@Transactional("ledger")
		public void book(Runnable work) {
			work.run();
		}

		@WithLock("shipment")
		@Transactional
		public void ship(Runnable work) {
			work.run();
		}

	}

	@ImportAutoConfiguration(DlockAutoConfiguration.class)
	@EnableTransactionManagement(proxyTargetClass = true)
	@Import(Orders.class)
	static class Application {

		@Bean
		@Primary
		JdbcTransactionManager orders() {
			return new JdbcTransactionManager(new DriverManagerDataSource("jdbc:h2:mem:"));
		}

		@Bean
		JdbcTransactionManager ledger() {
			return new JdbcTransactionManager(new DriverManagerDataSource("jdbc:h2:mem:"));
		}

	}

}
