package io.dlock.test;

import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.CompletableFuture;

import io.dlock.annotation.SingletonJob;
import io.dlock.internal.job.history.ExecutionRecord.State;
import io.dlock.internal.job.operations.JobOperations;
import io.dlock.internal.job.operations.JobReport;
import io.dlock.internal.testsupport.ContextLocksResetter;
import io.dlock.testing.application.TestApplication;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests for the effect of {@link TestLocks} on scheduled jobs.
 */
class TestLocksJobTests {

	private final ConfigurableApplicationContext context = TestApplication
		.builder(TestApplication.Application.class, Scheduling.class, Report.class)
		.run("--dlock.store=memory");

	private final TestLocks locks = this.context.getBean(TestLocks.class);

	private final JobOperations jobs = this.context.getBean(JobOperations.class);

	private final Report report = this.context.getBean(Report.class);

	@AfterEach
	void close() {
		this.report.finish();
		this.context.close();
	}

	@Test
	void resetDiscardsHistoryButNotLaterExecutions() throws Exception {
		awaitEndOfExecution();
		this.locks.reset();
		assertThat(job().executions()).isEmpty();
		this.jobs.start("report", "ann");
		awaitEndOfExecution();
		assertThat(job().executions()).hasSize(1);
	}

	@Test
	void resetDiscardsExecutionThatEndsAfterwards() throws Exception {
		await().until(this.report::hasStarted);
		this.locks.reset();
		awaitEndOfExecution();
		assertThat(job().executions()).isEmpty();
	}

	@Test
	void resetBetweenTestsDiscardsPauseButNotLaterOne() throws Exception {
		awaitEndOfExecution();
		this.jobs.setPaused("report", true, "ann");
		this.context.getBean(ContextLocksResetter.class).reset();
		assertThat(job().pause().active()).isFalse();
		this.jobs.setPaused("report", true, "ann");
		assertThat(job().pause().active()).isTrue();
	}

	@Test
	void resetSkipsExecutionsThatWereDue() throws Exception {
		awaitEndOfExecution();
		this.locks.holdElsewhere("report");
		this.locks.advance(Duration.ofHours(2));
		Instant now = Instant.now().plus(Duration.ofHours(2));
		assertThat(job().nextFireTime()).isBefore(now);
		this.locks.reset();
		assertThat(job().nextFireTime()).isAfter(now.plus(Duration.ofMinutes(30)));
	}

	/** The job is due every hour. */
	@Test
	void executionThatBlocksNextOneForAnHourMakesJobOverdue() throws Exception {
		await().until(this.report::hasStarted);
		this.locks.advance(Duration.ofMinutes(110));
		assertThat(job().getProblem()).isNull();
		this.locks.advance(Duration.ofMinutes(20));
		assertThat(job().overdueSince()).isEqualTo(job().executions().getFirst().startedAt().plus(Duration.ofHours(1)));
		assertThat(job().getProblem()).contains("is overdue", "still running");
		assertThat(job().executions().getFirst().state()).isEqualTo(State.RUNNING);
		this.jobs.setPaused("report", true, "ann");
		assertThat(job().overdueSince()).isNull();
	}

	@Test
	void jobWithFixedDelayIsNotOverdueWhileItRuns() {
		try (ConfigurableApplicationContext other = TestApplication
			.builder(TestApplication.Application.class, Scheduling.class, DelayedReport.class)
			.run("--dlock.store=memory")) {
			Report delayed = other.getBean(Report.class);
			await().until(delayed::hasStarted);
			other.getBean(TestLocks.class).advance(Duration.ofMinutes(90));
			JobReport job = other.getBean(JobOperations.class).describe().getFirst();
			delayed.finish();
			assertThat(job.executions().getFirst().state()).isEqualTo(State.RUNNING);
			assertThat(job.getProblem()).isNull();
		}
	}

	@Test
	void acquiredKeysIncludeKeyOfJob() throws Exception {
		awaitEndOfExecution();
		assertThat(this.locks.acquiredKeys()).containsOnly("report");
	}

	private JobReport job() {
		return this.jobs.describe().get(0);
	}

	/** The scheduler has one thread, so another task runs only after the execution. */
	private void awaitEndOfExecution() throws Exception {
		await().until(this.report::hasStarted);
		this.report.finish();
		this.context.getBean(ThreadPoolTaskScheduler.class).submit(() -> true).get();
	}

	@EnableScheduling
	static class Scheduling {

		@Bean
		ThreadPoolTaskScheduler taskScheduler() {
			return new ThreadPoolTaskScheduler();
		}

	}

	static class DelayedReport extends Report {

		@Override
		@Scheduled(fixedDelayString = "1m")
		void write() {
			super.write();
		}

	}

	static class Report {

		private final CompletableFuture<Boolean> finished = new CompletableFuture<>();

		private volatile boolean started;

		@SingletonJob("report")
		@Scheduled(fixedRateString = "1h")
		void write() {
			this.started = true;
			this.finished.join();
		}

		boolean hasStarted() {
			return this.started;
		}

		void finish() {
			this.finished.complete(true);
		}

	}

}
