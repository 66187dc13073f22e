package io.dlock.internal.job.operations;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

import io.dlock.annotation.SingletonJob;
import io.dlock.autoconfigure.DlockAutoConfiguration;
import io.dlock.testing.ThreadPerTask;
import io.dlock.testing.Timing;
import org.aopalliance.intercept.MethodInterceptor;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.aop.framework.Advised;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.scheduling.Trigger;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.SchedulingConfigurer;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;
import org.springframework.util.Assert;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

/**
 * Tests that polling does not keep firing a task that does not reach its job. The job's
 * first execution fails, so that a retry is always due. The tests fire the task and poll
 * themselves.
 */
@ExtendWith(OutputCaptureExtension.class)
class UnreachedJobTests {

	private static final String ESCAPE_WARNING = "hands the job to another thread";

	private static final Duration DAY = Duration.ofDays(1);

	private static final Duration RETRY_DELAY = Duration.ofMillis(1);

	private final ManualScheduler scheduler = new ManualScheduler();

	private final Report report = new Report();

	private final ApplicationContextRunner runner = new ApplicationContextRunner()
		.withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class))
		.withPropertyValues("dlock.store=memory")
		.withBean("taskScheduler", ManualScheduler.class, () -> this.scheduler)
		.withBean(Report.class, () -> this.report)
		.withUserConfiguration(ReportSchedule.class);

	@Test
	void taskThatMovesCallToAnotherThreadIsNotRepeatedAndWarnsOnce(CapturedOutput output) {
		this.runner.run((context) -> {
			failFirstExecution();
			context.getBean(ReportSchedule.class).wrapper = (
					job) -> CompletableFuture.runAsync(job, ThreadPerTask.EXECUTOR).join();
			for (int day = 0; day < 2; day++) {
				this.scheduler.task.run();
				assertThat(countChecks(context, Runnable::run)).isZero();
			}
			assertThat(this.report.calls).hasValue(3);
			assertThat(output).containsOnlyOnce(ESCAPE_WARNING).containsPattern("WARN.*Job 'report'.*@Async");
		});
	}

	@Test
	void taskThatSkipsJobIsPolledAgainOnceItHasReachedJob(CapturedOutput output) {
		this.runner.run((context) -> {
			failFirstExecution();
			context.getBean(Report.class).run();
			ReportSchedule schedule = context.getBean(ReportSchedule.class);
			schedule.wrapper = UnreachedJobTests::skip;
			this.scheduler.task.run();
			assertThat(countChecks(context, Runnable::run)).isZero();
			schedule.wrapper = Runnable::run;
			this.report.failing = true;
			this.scheduler.task.run();
			assertThat(countChecks(context, Runnable::run)).isEqualTo(3);
			assertThat(output).doesNotContain(ESCAPE_WARNING);
		});
	}

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void taskIsNotRepeatedIfAspectSkipsJobOrThrows(boolean throwing, CapturedOutput output) {
		this.runner.run((context) -> {
			failFirstExecution();
			MethodInterceptor aspect = (invocation) -> {
				Assert.state(!throwing, "Down for maintenance");
				return null;
			};
			Report bean = context.getBean(Report.class);
			// Only the advisor that marks a call as scheduled precedes an aspect.
			((Advised) bean).addAdvice(1, aspect);
			assertThat(catchThrowable(this.scheduler.task::run) != null).isEqualTo(throwing);
			((Advised) bean).removeAdvice(aspect);
			bean.run();
			assertThat(countChecks(context, Runnable::run)).isZero();
			assertThat(output).doesNotContain(ESCAPE_WARNING);
		});
	}

	/** dlock cannot see a trigger firing that the scheduler's decorator has skipped. */
	@Test
	void taskIsCheckedOnceIfDecoratorSkipsIt() {
		this.runner.run((context) -> {
			failFirstExecution();
			assertThat(countChecks(context, UnreachedJobTests::skip)).isOne();
		});
	}

	private void failFirstExecution() {
		this.report.failing = true;
		this.scheduler.task.run();
		this.report.failing = false;
		assertThat(this.report.calls).hasValue(1);
	}

	/**
	 * Polls three times, and passes the resulting checks to a decorator. A check that ran
	 * before the retry was due would only schedule another check.
	 */
	private int countChecks(ApplicationContext context, Consumer<Runnable> decorator) {
		int count = 0;
		for (int i = 0; i < 3; i++) {
			Timing.sleep(RETRY_DELAY.multipliedBy(2));
			this.scheduler.checks.clear();
			context.getBean(JobPoller.class).poll();
			count += this.scheduler.checks.size();
			List.copyOf(this.scheduler.checks).forEach(decorator);
		}
		return count;
	}

	@SuppressWarnings("UnusedVariable") // Ignoring the task is the point.
	private static void skip(Runnable task) {
	}

	static class Report implements Runnable {

		private final AtomicInteger calls = new AtomicInteger();

		private volatile boolean failing;

		@Override
		@SingletonJob(name = "report", maxRetries = 100, retryDelay = "1ms")
		public void run() {
			this.calls.incrementAndGet();
			Assert.state(!this.failing, "The report failed");
		}

	}

	@EnableScheduling
	static class ReportSchedule {

		private Consumer<Runnable> wrapper = Runnable::run;

		@Bean
		SchedulingConfigurer schedule(Report report) {
			return (tasks) -> tasks.addFixedRateTask(new WrappedJob(report), DAY);
		}

		/** Has no state besides the job, so dlock takes it for the job's task. */
		class WrappedJob implements Runnable {

			private final Runnable job;

			WrappedJob(Runnable job) {
				this.job = job;
			}

			@Override
			public void run() {
				ReportSchedule.this.wrapper.accept(this.job);
			}

		}

	}

	/** Collects the task and its checks instead of running them. */
	static class ManualScheduler extends ThreadPoolTaskScheduler {

		private final List<Runnable> checks = new ArrayList<>();

		private Runnable task;

		@Override
		public ScheduledFuture<?> scheduleAtFixedRate(Runnable task, Instant startTime, Duration period) {
			this.task = task;
			return super.scheduleAtFixedRate(task, startTime.plus(DAY), period);
		}

		@Override
		public ScheduledFuture<?> schedule(Runnable check, Trigger trigger) {
			this.checks.add(check);
			return null;
		}

	}

}
