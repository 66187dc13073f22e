package io.dlock.internal.job;

import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Future;

import io.dlock.annotation.SingletonJob;
import io.dlock.autoconfigure.DlockAutoConfiguration;
import io.dlock.context.CurrentJob;
import io.dlock.history.ForwardingStore;
import io.dlock.internal.core.InternalRegistry;
import io.dlock.internal.store.AcquireResult;
import io.dlock.internal.store.LockStore;
import io.dlock.internal.store.LockStore.LockStatus;
import io.dlock.internal.store.memory.InMemoryLockStore;
import io.dlock.testing.ThreadPerTask;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import reactor.core.publisher.Mono;

import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.core.task.SimpleAsyncTaskExecutor;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.EnableAsync;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.concurrent.SimpleAsyncTaskScheduler;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests for a context that closes while it is claiming an execution.
 */
class ClaimShutdownTests {

	private static final String JOB = "export";

	private final InMemoryLockStore memory = new InMemoryLockStore(System::nanoTime);

	private final SlowStore store = new SlowStore(this.memory);

	private final Journal journal = new Journal(new ConcurrentLinkedQueue<>());

	private final ApplicationContextRunner runner = new ApplicationContextRunner()
		.withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class))
		.withPropertyValues("dlock.ttl=1h", "dlock.command-timeout=1m",
				"spring.lifecycle.timeout-per-shutdown-phase=1h")
		.withPropertyValues("dlock.store=redis") // Backs off for the following bean.
		.withBean(LockStore.class, () -> this.store)
		.withBean(Journal.class, () -> this.journal)
		.withBean("taskExecutor", SimpleAsyncTaskExecutor.class)
		.withUserConfiguration(Scheduling.class);

	static List<Arguments> schedulersAndJobs() {
		return List.of(Arguments.of(SimpleAsyncTaskScheduler.class, BlockingJob.class),
				Arguments.of(SimpleAsyncTaskScheduler.class, AsyncJob.class),
				Arguments.of(SimpleAsyncTaskScheduler.class, ReactiveJob.class),
				Arguments.of(ThreadPoolTaskScheduler.class, BlockingJob.class),
				Arguments.of(ThreadPoolTaskScheduler.class, AsyncJob.class),
				Arguments.of(ThreadPoolTaskScheduler.class, ReactiveJob.class));
	}

	@ParameterizedTest
	@MethodSource("schedulersAndJobs")
	void recordedClaimRuns(Class<?> scheduler, Class<?> job) {
		boolean awaitedBySpring = scheduler == ThreadPoolTaskScheduler.class && job != AsyncJob.class;
		this.store.readResponse.complete(null);
		this.runner.withBean(scheduler).withBean(job).run((context) -> {
			InternalRegistry registry = context.getBean(InternalRegistry.class);
			this.store.claimRecorded.get();
			Future<?> otherWaiter = registry.obtain(JOB).acquireAsync();
			Future<?> shutdown = CompletableFuture.runAsync(context::close, ThreadPerTask.EXECUTOR);
			await().until(() -> awaitedBySpring ? registry.isStopping() : otherWaiter.isDone());
			otherWaiter.cancel(false);
			this.store.claimResponse.complete(null);
			shutdown.get();
		});
		assertThat(this.journal.entries()).containsExactly("attempt 1", "destroyed");
		assertThat(storedLock().metadata().get(JOB + " runs")).contains("SUCCEEDED");
		assertThat(storedLock().holder()).isNull();
	}

	/** Without another instance, the execution would be missed. */
	@Test
	void firingThatSpringAwaitsCanStillClaim() {
		this.store.claimResponse.complete(null);
		this.runner.withBean(ThreadPoolTaskScheduler.class).withBean(BlockingJob.class).run((context) -> {
			InternalRegistry registry = context.getBean(InternalRegistry.class);
			await().until(this.store.reader::isDone);
			Future<?> shutdown = CompletableFuture.runAsync(context::close, ThreadPerTask.EXECUTOR);
			await().until(registry::isStopping);
			this.store.readResponse.complete(null);
			shutdown.get();
		});
		assertThat(this.journal.entries()).containsExactly("attempt 1", "destroyed");
	}

	/** Locks are available to destruction callbacks, but the job's beans may be gone. */
	@Test
	void firingThatResumesDuringDestructionClaimsNothing() {
		this.store.claimResponse.complete(null);
		DisposableBean resumer = () -> {
			this.store.readResponse.complete(null);
			this.store.reader.get().join();
		};
		this.runner.withBean(SimpleAsyncTaskScheduler.class)
			.withBean(BlockingJob.class)
			.withBean(DisposableBean.class, () -> resumer, (definition) -> definition.setDependsOn("dlockRegistry"))
			.run((context) -> await().until(this.store.reader::isDone));
		assertThat(this.journal.entries()).containsExactly("destroyed");
		assertThat(storedLock().metadata()).isEmpty();
	}

	@Test
	void claimWithoutResponseDoesNotUseUpGracePeriod() {
		this.store.readResponse.complete(null);
		this.runner.withPropertyValues("dlock.command-timeout=200ms")
			.withBean(SimpleAsyncTaskScheduler.class)
			.withBean(BlockingJob.class)
			.run((context) -> await().until(this.store.claimRecorded::isDone));
		assertThat(this.journal.entries()).containsExactly("destroyed");
	}

	private LockStatus storedLock() {
		InMemoryLockStore observer = this.memory.forAnotherInstance();
		observer.start("observer", (id) -> {
		});
		return observer.describe(JOB).toCompletableFuture().join();
	}

	/** Executes commands immediately, but responds only when the test allows it. */
	private static final class SlowStore extends ForwardingStore {

		private final CompletableFuture<Thread> reader = new CompletableFuture<>();

		private final CompletableFuture<Void> readResponse = new CompletableFuture<>();

		private final CompletableFuture<Void> claimRecorded = new CompletableFuture<>();

		private final CompletableFuture<Void> claimResponse = new CompletableFuture<>();

		SlowStore(LockStore store) {
			super(store);
		}

		@Override
		public CompletionStage<LockStatus> describe(String key) {
			CompletionStage<LockStatus> status = super.describe(key);
			this.reader.complete(Thread.currentThread());
			return this.readResponse.thenCompose((allowed) -> status);
		}

		@Override
		public CompletionStage<AcquireResult> acquire(AcquireRequest request) {
			CompletionStage<AcquireResult> result = super.acquire(request);
			this.claimRecorded.complete(null);
			return this.claimResponse.thenCompose((allowed) -> result);
		}

	}

	record Journal(Queue<String> entries) {
	}

	@EnableAsync(proxyTargetClass = true)
	@EnableScheduling
	static class Scheduling {

	}

	abstract static class Job implements DisposableBean {

		@Autowired
		Journal journal;

		@Override
		public void destroy() {
			this.journal.entries().add("destroyed");
		}

	}

	static class BlockingJob extends Job {

		@SingletonJob(name = JOB)
		@Scheduled(fixedRateString = "24h")
		void run() {
			this.journal.entries().add("attempt " + CurrentJob.attempt());
		}

	}

	static class AsyncJob extends Job {

		@Async
		@SingletonJob(name = JOB)
		@Scheduled(fixedRateString = "24h")
		void run() {
			this.journal.entries().add("attempt " + CurrentJob.attempt());
		}

	}

	static class ReactiveJob extends Job {

		@SingletonJob(name = JOB)
		@Scheduled(fixedRateString = "24h")
		Mono<?> run() {
			String entry = "attempt " + CurrentJob.attempt();
			return Mono.delay(Duration.ofMillis(10)).doOnNext((tick) -> this.journal.entries().add(entry));
		}

	}

}
