package io.dlock.internal.job;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;

import io.dlock.annotation.SingletonJob;
import io.dlock.context.CurrentJob;
import io.dlock.context.CurrentLock;
import io.dlock.internal.job.history.ExecutionRecord;
import io.dlock.internal.job.history.ExecutionRecord.State;
import io.dlock.internal.job.operations.JobOperations;
import io.dlock.testing.RedisServer;
import io.dlock.testing.TcpProxy;
import io.dlock.testing.Timing;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplications;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.extension.RegisterExtension;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.context.annotation.Configuration;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests a job whose {@code ttl} is longer than {@code dlock.ttl}.
 */
@Tag("slow")
@EnabledIf(value = "io.dlock.testing.RedisServer#isAvailable", disabledReason = RedisServer.NOT_AVAILABLE)
class JobTtlTests {

	private static final Duration DEFAULT_TTL = Duration.ofSeconds(2);

	@RegisterExtension
	final TestApplications applications = new TestApplications(DEFAULT_TTL, Duration.ofSeconds(1));

	private final Work work = this.applications.registerBean(new Work());

	/** The observer stays connected, and declares no TTL for the job. */
	@Test
	void jobOutlastsOutageAndRunsNowhereElse() {
		RedisServer redis = this.applications.closeAfterTest(RedisServer.start());
		TcpProxy proxy = this.applications.closeAfterTest(TcpProxy.to(redis.port()));
		JobOperations observer;
		try {
			start("runner", proxy.port(), "10m");
			await().until(() -> !this.work.steps.isEmpty());
			observer = start("observer", redis.port(), "").bean(JobOperations.class);
			proxy.rejectConnections();
			Timing.sleep(DEFAULT_TTL.multipliedBy(3));
			assertThat(states(observer)).containsExactly(State.RUNNING);
			proxy.resume();
		}
		finally {
			this.work.finish.countDown();
		}
		await().untilAsserted(() -> assertThat(states(observer)).containsExactly(State.SUCCEEDED));
		assertThat(this.work.steps).containsExactly("began attempt 1", "completed");
	}

	private static List<State> states(JobOperations operations) {
		List<ExecutionRecord> executions = operations.describe().getFirst().executions();
		return (executions != null) ? executions.stream().map(ExecutionRecord::state).toList() : List.of();
	}

	private TestApplication start(String name, int port, String ttl) {
		List<String> properties = new ArrayList<>(TestApplications.storeProperties(port));
		properties.add("import.ttl=" + ttl);
		return this.applications.start(name, properties, Jobs.class);
	}

	static class Work {

		final List<String> steps = new CopyOnWriteArrayList<>();

		final CountDownLatch finish = new CountDownLatch(1);

	}

	@Configuration(proxyBeanMethods = false)
	@EnableScheduling
	static class Jobs {

		@Autowired
		private Work work;

		@SingletonJob(name = "import", ttl = "${import.ttl}", maxRetries = 3, retryDelay = "0s")
		@Scheduled(fixedDelayString = "1h")
		void run() throws InterruptedException {
			this.work.steps.add("began attempt " + CurrentJob.attempt());
			this.work.finish.await();
			CurrentLock.assertHeld();
			this.work.steps.add("completed");
		}

	}

}
