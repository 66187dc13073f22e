package io.dlock.internal.job;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.function.Consumer;

import io.dlock.annotation.SingletonJob;
import io.dlock.context.CurrentJob;
import io.dlock.internal.job.history.ExecutionRecord;
import io.dlock.internal.job.history.ExecutionRecord.State;
import io.dlock.internal.job.operations.JobOperations;
import io.dlock.testing.DatabaseServer;
import io.dlock.testing.RedisServer;
import io.dlock.testing.TcpProxy;
import io.dlock.testing.ThreadPerTask;
import io.dlock.testing.Timing;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplications;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.RegisterExtension;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests the outcome of executions that end during an outage of a real store: Redis, or
 * the database that {@code -Ddatabase} selects. In each outage, one job succeeds, one
 * fails, and one hangs beyond its {@code maxHold}. {@code MissingOutcomeResolverTests}
 * covers more cases on a simulated clock.
 */
@Tag("slow")
@ExtendWith(OutputCaptureExtension.class)
class JobOutageTests {

	private static final Duration TTL = Duration.ofSeconds(4);

	private static final Duration LONG_OUTAGE = TTL.plusSeconds(2);

	/** How much later than the observers the runner can reach the store again. */
	private static final Duration RUNNER_LAG = Duration.ofMillis(1500);

	@RegisterExtension
	final TestApplications applications = new TestApplications(TTL, Duration.ofSeconds(1));

	private final Work work = this.applications.registerBean(new Work());

	private @Nullable DatabaseServer database;

	private TcpProxy runnerProxy;

	private TcpProxy observerProxy;

	private TestApplication runner;

	private JobOperations observer;

	@BeforeEach
	void startJobs() throws InterruptedException {
		this.database = DatabaseServer.isSelected() ? this.applications.closeAfterTest(DatabaseServer.start()) : null;
		int port = (this.database != null) ? this.database.port()
				: this.applications.closeAfterTest(RedisServer.start()).port();
		this.runnerProxy = this.applications.closeAfterTest(TcpProxy.to(port));
		this.observerProxy = this.applications.closeAfterTest(TcpProxy.to(port));
		this.observer = startObserver("first").bean(JobOperations.class);
		startObserver("second");
		this.runner = start("runner", this.runnerProxy, Duration.ZERO);
		await().until(() -> this.work.attempts.size() >= 3);
	}

	@AfterEach
	void endWork() {
		this.work.finish.countDown();
		this.work.hang.release();
	}

	@Test
	void outcomesSurviveSilentOutage(CapturedOutput output) {
		beginOutage(JobOutageTests::silence);
		endOutageAfter(LONG_OUTAGE);
		assertOutcomesAreKnown(output);
	}

	@Test
	void outcomesSurviveOutageShorterThanTtl(CapturedOutput output) {
		beginOutage(TcpProxy::rejectConnections);
		endOutageAfter(Duration.ofMillis(500));
		assertOutcomesAreKnown(output);
	}

	@Test
	void outcomesSurviveSecondOutageBeforeRunnerHasReconnected(CapturedOutput output) {
		beginOutage(TcpProxy::rejectConnections);
		Timing.sleep(LONG_OUTAGE);
		this.observerProxy.resume();
		await().until(() -> executions("succeeds") != null);
		silence(this.observerProxy);
		endOutageAfter(LONG_OUTAGE);
		assertOutcomesAreKnown(output);
	}

	@Test
	void outcomesSurviveInstanceThatStartsRightAfterOutage(CapturedOutput output) {
		beginOutage(TcpProxy::rejectConnections);
		Timing.sleep(LONG_OUTAGE);
		// The newcomer connects only after its startup, however long that takes.
		startObserver("newcomer");
		endOutageAfter(Duration.ZERO);
		assertOutcomesAreKnown(output);
	}

	@Test
	void outcomesSurviveShutdownRightAfterOutage(CapturedOutput output) {
		beginOutage(JobOutageTests::silence);
		Timing.sleep(LONG_OUTAGE);
		this.work.hang.release();
		endOutageAfter(Duration.ZERO);
		this.runner.close();
		assertOutcomesAreKnown(output);
	}

	/**
	 * The runner reconnects later than a shutdown waits for ordinary releases (2 s here),
	 * but while the observers still wait for its outcomes (5 s).
	 */
	@Test
	void outcomesSurviveShutdownBeforeRunnerHasReconnected(CapturedOutput output) {
		beginOutage(TcpProxy::rejectConnections);
		Timing.sleep(LONG_OUTAGE);
		this.work.hang.release();
		this.observerProxy.resume();
		CompletableFuture<Void> shutdown = CompletableFuture.runAsync(this.runner::close, ThreadPerTask.EXECUTOR);
		Timing.sleep(Duration.ofSeconds(3));
		this.runnerProxy.resume();
		shutdown.join();
		assertOutcomesAreKnown(output);
	}

	@Test
	void executionsThatAreCancelledAndPausedReachFinalState() {
		this.runnerProxy.pause();
		for (String job : List.of("succeeds", "fails")) {
			assertThat(this.observer.cancel(job, "ann")).isTrue();
			assertThat(this.observer.setPaused(job, true, "ann")).isTrue();
		}
		this.work.finish.countDown();
		this.runnerProxy.resume();
		// The interrupt of the cancellation races with the end of the work.
		await().untilAsserted(() -> {
			assertThat(states("succeeds")).singleElement().isIn(State.SUCCEEDED, State.CANCELLED);
			assertThat(states("fails")).containsExactly(State.CANCELLED);
		});
	}

	private void beginOutage(Consumer<TcpProxy> fault) {
		fault.accept(this.runnerProxy);
		fault.accept(this.observerProxy);
		this.work.finish.countDown();
	}

	private void endOutageAfter(Duration duration) {
		Timing.sleep(duration);
		this.observerProxy.resume();
		Timing.sleep(RUNNER_LAG);
		this.runnerProxy.resume();
	}

	/** Existing connections hang forever, and new ones until the outage ends. */
	private static void silence(TcpProxy proxy) {
		proxy.stall();
		proxy.pause();
	}

	private void assertOutcomesAreKnown(CapturedOutput output) {
		await().atMost(Duration.ofSeconds(30)).untilAsserted(() -> {
			assertThat(states("succeeds")).containsExactly(State.SUCCEEDED);
			assertThat(states("fails")).containsExactly(State.SUCCEEDED, State.FAILED);
			assertThat(states("hangs")).containsExactly(State.SUCCEEDED, State.FAILED);
		});
		assertThat(executions("fails").get(1).detail()).contains("Disk full");
		assertThat(executions("hangs").get(1).detail()).containsPattern("MAX_HOLD_EXCEEDED|EXPIRED");
		assertThat(this.work.attempts).containsExactlyInAnyOrder("succeeds 1", "fails 1", "fails 2", "hangs 1",
				"hangs 2");
		assertThat(output).doesNotContain("may have crashed");
	}

	private @Nullable List<State> states(String job) {
		List<ExecutionRecord> executions = executions(job);
		return (executions != null) ? executions.stream().map(ExecutionRecord::state).toList() : null;
	}

	private @Nullable List<ExecutionRecord> executions(String job) {
		return this.observer.describe()
			.stream()
			.filter((status) -> status.name().equals(job))
			.findFirst()
			.orElseThrow()
			.executions();
	}

	/** Starts an instance that retries failed executions, but starts no regular ones. */
	private TestApplication startObserver(String name) {
		return start(name, this.observerProxy, Duration.ofMinutes(30));
	}

	private TestApplication start(String name, TcpProxy proxy, Duration initialDelay) {
		List<String> properties = new ArrayList<>();
		if (this.database != null) {
			for (String property : this.database.properties()) {
				properties.add(property.replaceFirst(":" + this.database.port(), ":" + proxy.port()));
			}
		}
		else {
			properties.addAll(TestApplications.storeProperties(proxy.port()));
		}
		properties.add("initial-delay=" + initialDelay);
		return this.applications.start(name, properties, Jobs.class);
	}

	static class Work {

		final List<String> attempts = new CopyOnWriteArrayList<>();

		final CountDownLatch finish = new CountDownLatch(1);

		final Semaphore hang = new Semaphore(0);

		/** Records an attempt, and returns whether it is the first one. */
		boolean begin(String job) {
			this.attempts.add(job + " " + CurrentJob.attempt());
			return CurrentJob.attempt() == 1;
		}

	}

	@Configuration(proxyBeanMethods = false)
	@EnableScheduling
	static class Jobs {

		@Autowired
		private Work work;

		@Bean
		static ThreadPoolTaskScheduler taskScheduler() {
			ThreadPoolTaskScheduler scheduler = new ThreadPoolTaskScheduler();
			scheduler.setPoolSize(4);
			return scheduler;
		}

		@SingletonJob(name = "succeeds", maxRetries = 3, retryDelay = "0s")
		@Scheduled(fixedDelayString = "1h", initialDelayString = "${initial-delay}")
		void succeeds() throws InterruptedException {
			this.work.begin("succeeds");
			this.work.finish.await();
		}

		@SingletonJob(name = "fails", maxRetries = 3, retryDelay = "0s")
		@Scheduled(fixedDelayString = "1h", initialDelayString = "${initial-delay}")
		void fails() throws InterruptedException {
			if (this.work.begin("fails")) {
				this.work.finish.await();
				throw new IllegalStateException("Disk full");
			}
		}

		@SingletonJob(name = "hangs", maxRetries = 3, retryDelay = "0s", maxHold = "2s")
		@Scheduled(fixedDelayString = "1h", initialDelayString = "${initial-delay}")
		void hangs() {
			if (this.work.begin("hangs")) {
				this.work.hang.acquireUninterruptibly();
			}
		}

	}

}
