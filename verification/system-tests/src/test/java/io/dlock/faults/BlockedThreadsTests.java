package io.dlock.faults;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.TimeUnit;

import io.dlock.testing.RedisCluster;
import io.dlock.testing.application.TestApplicationProcess;
import io.dlock.testing.application.TestApplications;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

import static io.dlock.testing.Timing.await;
import static io.dlock.testing.Timing.millisSince;
import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that dlock follows a Redis Cluster failover while the application blocks the
 * JDK's shared threads.
 */
@Tag("slow")
class BlockedThreadsTests {

	/**
	 * Simulates four cores. With a parallelism of one, the JDK bypasses the common pool.
	 */
	private static final int POOL_SIZE = 3;

	@RegisterExtension
	final TestApplications applications = new TestApplications(Duration.ofSeconds(3), Duration.ofSeconds(2));

	private final RedisCluster redis = this.applications.use(RedisCluster.start(Duration.ofSeconds(5)));

	private final TestApplicationProcess process = this.applications.process("process",
			List.of("-Djava.util.concurrent.ForkJoinPool.common.parallelism=" + POOL_SIZE),
			TestApplications.storeProperties(this.redis));

	@Test
	void failoverSucceedsWhenCommonPoolIsBlocked() throws Exception {
		this.process.call((node) -> {
			CountDownLatch blocked = new CountDownLatch(POOL_SIZE);
			for (int i = 0; i < POOL_SIZE; i++) {
				ForkJoinPool.commonPool().execute(() -> block(blocked));
			}
			return blocked.await(10, TimeUnit.SECONDS);
		});
		assertLocksFollowNewMaster();
	}

	@Test
	@Tag("isolated")
	void failoverSucceedsWhenJdkDelaySchedulerIsBlocked() throws Exception {
		this.process.call((node) -> {
			CountDownLatch blocked = new CountDownLatch(1);
			CompletableFuture.delayedExecutor(1, TimeUnit.MILLISECONDS, Runnable::run).execute(() -> block(blocked));
			return blocked.await(10, TimeUnit.SECONDS);
		});
		assertLocksFollowNewMaster();
	}

	private static void block(CountDownLatch blocked) {
		blocked.countDown();
		try {
			new CountDownLatch(1).await();
		}
		catch (InterruptedException ex) {
			Thread.currentThread().interrupt();
		}
	}

	/**
	 * Keeps locking for long enough that the client must have detected the new master.
	 */
	private void assertLocksFollowNewMaster() throws Exception {
		this.redis.failOver("dlock:{orders}");
		long longest = await(this.process.start((node) -> {
			long startedAt = System.nanoTime();
			long slowest = 0;
			while (millisSince(startedAt) < 3000) {
				long requestedAt = System.nanoTime();
				node.lock("orders").acquire().close();
				slowest = Math.max(slowest, millisSince(requestedAt));
			}
			return slowest;
		}));
		System.out.printf("The next lock took up to %d ms%n", longest);
		assertThat(longest).isLessThan(5000);
	}

}
