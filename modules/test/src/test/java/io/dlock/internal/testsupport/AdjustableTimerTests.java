package io.dlock.internal.testsupport;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;

import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests for {@link AdjustableTimer}.
 */
class AdjustableTimerTests {

	/**
	 * If the clock jumped before a renewal had scheduled its successor, the lease would
	 * expire.
	 */
	@Test
	void advanceWaitsForTaskRunningOnAnotherThread() throws Exception {
		long hour = Duration.ofHours(1).toNanos();
		try (AdjustableTimer timer = new AdjustableTimer((key) -> false)) {
			Semaphore proceed = new Semaphore(0);
			CompletableFuture<Long> taskEndedAt = new CompletableFuture<>();
			timer.schedule(0, () -> {
				proceed.acquireUninterruptibly();
				taskEndedAt.complete(timer.nanoTime());
			});
			await().until(proceed::hasQueuedThreads);
			Thread advancing = new Thread(() -> timer.advance(hour));
			advancing.start();
			await().until(() -> advancing.getState() != Thread.State.RUNNABLE);
			proceed.release();
			advancing.join();
			assertThat(taskEndedAt.join()).isLessThan(hour);
			assertThat(timer.nanoTime()).isGreaterThanOrEqualTo(hour);
		}
	}

}
