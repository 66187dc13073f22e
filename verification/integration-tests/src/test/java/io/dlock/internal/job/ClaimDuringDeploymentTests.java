package io.dlock.internal.job;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;

import io.dlock.annotation.SingletonJob;
import io.dlock.history.ForwardingStore;
import io.dlock.internal.core.InternalRegistry;
import io.dlock.internal.store.AcquireResult;
import io.dlock.internal.store.LockStore;
import io.dlock.internal.store.LockStore.LockStatus;
import io.dlock.testing.ThreadPerTask;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplications;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.context.annotation.Import;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.concurrent.SimpleAsyncTaskScheduler;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests for an instance that is replaced while it is claiming an execution in Redis or,
 * with {@code -Ddatabase}, in a database. {@link ClaimShutdownTests} covers the other
 * schedulers and job types.
 */
@Tag("slow")
@Tag("database")
class ClaimDuringDeploymentTests {

	private static final String JOB = "export";

	@RegisterExtension
	private final TestApplications applications = new TestApplications(Duration.ofMinutes(5), Duration.ofMinutes(1));

	private final AtomicInteger runs = this.applications.registerBean(new AtomicInteger());

	@Test
	void recordedClaimRunsOnce() throws Exception {
		List<String> store = this.applications.storeProperties(this.applications.redis());
		TestApplication outgoing = this.applications.start("outgoing", store, Export.class, DelayedClaim.class);
		DelayedClaim claim = outgoing.bean(DelayedClaim.class);
		await().until(claim.recorded::isDone);
		TestApplication incoming = this.applications.start("incoming", store, Export.class);

		// Respond only after the shutdown has rejected ordinary waiters.
		Future<?> waiter = outgoing.request(JOB);
		Future<?> shutdown = CompletableFuture.runAsync(outgoing::close, ThreadPerTask.EXECUTOR);
		await().until(waiter::isDone);
		claim.response.complete(null);
		shutdown.get();

		LockStatus lock = incoming.bean(InternalRegistry.class).describe(JOB);
		incoming.close();
		assertThat(this.runs).hasValue(1);
		assertThat(lock.metadata().get(JOB + " runs")).contains("SUCCEEDED").doesNotContain("incoming");
		assertThat(lock.holder()).isNull();
	}

	/** Withholds the store's response to a claim. */
	static class DelayedClaim implements BeanPostProcessor {

		private final CompletableFuture<Void> recorded = new CompletableFuture<>();

		private final CompletableFuture<Void> response = new CompletableFuture<>();

		@Override
		public Object postProcessAfterInitialization(Object bean, String beanName) {
			if (!(bean instanceof LockStore store)) {
				return bean;
			}
			return new ForwardingStore(store) {

				@Override
				public CompletionStage<AcquireResult> acquire(AcquireRequest request) {
					return super.acquire(request).thenCompose(DelayedClaim.this::withhold);
				}

			};
		}

		private CompletionStage<AcquireResult> withhold(AcquireResult result) {
			if (!(result instanceof AcquireResult.Granted)) {
				return CompletableFuture.completedFuture(result);
			}
			this.recorded.complete(null);
			return this.response.thenApply((allowed) -> result);
		}

	}

	@EnableScheduling
	@Import(SimpleAsyncTaskScheduler.class)
	static class Export {

		@Autowired
		private AtomicInteger runs;

		@SingletonJob(name = JOB)
		@Scheduled(fixedRateString = "24h")
		void run() {
			this.runs.incrementAndGet();
		}

	}

}
