package io.dlock.faults;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.ForkJoinTask;

import io.dlock.Lease;
import io.dlock.LeaseDescription;
import io.dlock.LossReason;
import io.dlock.event.LockAcquiredEvent;
import io.dlock.event.LockEvent;
import io.dlock.history.HistoryEntry.EventType;
import io.dlock.internal.core.Operator;
import io.dlock.testing.RedisServer;
import io.dlock.testing.Timing;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplications;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.event.EventListener;
import org.springframework.scheduling.concurrent.ThreadPoolTaskExecutor;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;

import static io.dlock.testing.Timing.await;
import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that locks are unaffected by saturated executors and by listeners that throw or
 * block.
 */
@Tag("slow")
class ApplicationFaultTests {

	private static final Duration TTL = Duration.ofMillis(1500);

	@RegisterExtension
	final TestApplications applications = new TestApplications(TTL, Duration.ofSeconds(1));

	private final RedisServer redis = this.applications.redis();

	private final TestApplication other = this.applications.start("other", this.redis).awaitConnected();

	@Test
	void locksAreRenewedAndHandedOverWhenExecutorsAreSaturated() throws Exception {
		TestApplication node = this.applications.start("node", this.redis, BusyThreads.class).awaitConnected();
		BusyThreads busy = node.bean(BusyThreads.class);
		busy.fill(node);
		try {
			Lease lease = await(node.request("orders"));
			CompletableFuture<Lease> waiting = this.other.request("orders");
			this.applications.awaitEvent("other", EventType.LISTENING, "orders");
			Timing.sleep(TTL.plusMillis(200));
			assertThat(lease.isValid()).isTrue();
			lease.close();
			Lease next = await(waiting);
			CompletableFuture<Lease> again = node.request("orders");
			this.applications.awaitEvent("node", EventType.LISTENING, "orders");
			next.close();
			await(again).close();
		}
		finally {
			busy.empty();
		}
	}

	@Test
	void throwingListenerDoesNotAffectLock() throws Exception {
		TestApplication node = this.applications.start("node", this.redis, ThrowingListener.class).awaitConnected();
		node.lock("orders").acquire().close();
		Lease lease = await(node.request("orders"));
		CompletableFuture<LossReason> lost = new CompletableFuture<>();
		lease.onLost(lost::complete);
		forceRelease("orders");
		assertThat(await(lost)).isEqualTo(LossReason.REVOKED);
		this.applications.awaitEvent("node", EventType.LOST, "orders");
	}

	@Test
	void blockingListenerDelaysNeitherRenewalsNorLostEvents() throws Exception {
		TestApplication node = this.applications.start("node", this.redis, BlockingListener.class).awaitConnected();
		BlockingListener listener = node.bean(BlockingListener.class);
		try {
			CompletableFuture<Lease> held = node.request("blocked");
			listener.blocked.await();
			Lease lease = node.lock("orders").acquire();
			Timing.sleep(TTL.plusMillis(200));
			assertThat(node.locks().leases()).extracting(LeaseDescription::key)
				.containsExactlyInAnyOrder("blocked", "orders");
			lease.close();
			forceRelease("blocked");
			this.applications.awaitEvent("node", EventType.LOST, "blocked");
			listener.mayContinue.countDown();
			assertThat(await(held).isValid()).isFalse();
		}
		finally {
			listener.mayContinue.countDown();
		}
	}

	/** Force-releases a lock, as an operator would. */
	private void forceRelease(String key) {
		Operator.revoke(this.other.locks(), key);
	}

	/** Single-threaded application executors. */
	@Configuration(proxyBeanMethods = false)
	static class BusyThreads {

		private final CountDownLatch proceed = new CountDownLatch(1);

		private final List<ForkJoinTask<?>> inCommonPool = new ArrayList<>();

		@Bean
		ThreadPoolTaskExecutor applicationTaskExecutor() {
			ThreadPoolTaskExecutor executor = new ThreadPoolTaskExecutor();
			executor.setMaxPoolSize(1);
			return executor;
		}

		@Bean
		ThreadPoolTaskScheduler taskScheduler() {
			return new ThreadPoolTaskScheduler();
		}

		void fill(TestApplication node) {
			node.bean(ThreadPoolTaskExecutor.class).execute(this::block);
			node.bean(ThreadPoolTaskScheduler.class).execute(this::block);
			for (int i = 0; i < ForkJoinPool.getCommonPoolParallelism(); i++) {
				this.inCommonPool.add(ForkJoinPool.commonPool().submit(this::block));
			}
		}

		private void block() {
			try {
				this.proceed.await();
			}
			catch (InterruptedException ex) {
				Thread.currentThread().interrupt();
			}
		}

		void empty() {
			this.proceed.countDown();
			this.inCommonPool.forEach(ForkJoinTask::join);
		}

	}

	static class ThrowingListener {

		@EventListener
		void fail(LockEvent event) {
			throw new IllegalStateException("This listener fails");
		}

	}

	static class BlockingListener {

		private final CountDownLatch blocked = new CountDownLatch(1);

		private final CountDownLatch mayContinue = new CountDownLatch(1);

		@EventListener(condition = "#event.key == 'blocked'")
		void block(LockAcquiredEvent event) throws InterruptedException {
			this.blocked.countDown();
			this.mayContinue.await();
		}

	}

}
