package io.dlock.internal.job.execution;

import java.time.Instant;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.atomic.AtomicBoolean;

import io.dlock.annotation.SingletonJob;
import io.dlock.autoconfigure.DlockAutoConfiguration;
import io.dlock.context.CurrentJob;
import org.junit.jupiter.api.Test;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.scheduling.Trigger;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;
import org.springframework.scheduling.support.SimpleTriggerContext;
import org.springframework.util.Assert;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests for a retry that becomes due before the failed attempt has released its lock.
 */
class EarlyRetryTests {

	@Test
	void retryStartsImmediatelyAfterRelease() {
		Export export = new Export();
		new ApplicationContextRunner().withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class))
			.withPropertyValues("dlock.store=memory")
			.withBean(PreemptedScheduler.class)
			.withBean(Export.class, () -> export)
			.run((context) -> await().untilAsserted(() -> assertThat(export.attempts).containsExactly(1, 2)));
	}

	static class Export {

		private final Queue<Integer> attempts = new ConcurrentLinkedQueue<>();

		@SingletonJob(name = "export", maxRetries = 1, retryDelay = "1ms")
		@Scheduled(fixedRateString = "24h")
		void run() {
			this.attempts.add(CurrentJob.attempt());
			Assert.state(CurrentJob.attempt() > 1, "Out of paper");
		}

	}

	/**
	 * Runs the first check before its submission returns, and drops any check that would
	 * start the retry late.
	 */
	@EnableScheduling
	@SuppressWarnings("serial")
	static class PreemptedScheduler extends ThreadPoolTaskScheduler {

		private final AtomicBoolean first = new AtomicBoolean(true);

		PreemptedScheduler() {
			setPoolSize(2);
		}

		@Override
		public ScheduledFuture<?> schedule(Runnable check, Trigger trigger) {
			if (trigger.nextExecution(new SimpleTriggerContext()).isAfter(Instant.now().plusMillis(100))) {
				return null;
			}
			boolean preempted = this.first.getAndSet(false);
			ScheduledFuture<?> future = super.schedule(check, trigger);
			if (preempted) {
				await().until(future::isDone);
			}
			return future;
		}

	}

}
