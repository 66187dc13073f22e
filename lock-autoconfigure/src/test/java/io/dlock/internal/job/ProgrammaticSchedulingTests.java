package io.dlock.internal.job;

import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.temporal.ChronoUnit;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.IntStream;

import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.WithLock;
import io.dlock.context.CurrentJob;
import io.dlock.internal.job.operations.JobOperations;
import io.dlock.internal.job.operations.JobReport;
import io.dlock.testing.application.TestApplication;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.context.event.ApplicationStartedEvent;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.annotation.Lazy;
import org.springframework.context.event.EventListener;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.EnableAsync;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.annotation.SchedulingConfigurer;
import org.springframework.scheduling.concurrent.SimpleAsyncTaskScheduler;
import org.springframework.scheduling.config.ScheduledTaskRegistrar;
import org.springframework.scheduling.support.CronTrigger;
import org.springframework.scheduling.support.PeriodicTrigger;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests for jobs that are not {@link Scheduled} themselves, but called by a scheduled
 * task.
 */
@ExtendWith(OutputCaptureExtension.class)
class ProgrammaticSchedulingTests extends MultiInstanceTestSupport {

	private static final String EACH_SECOND = "* * * * * *";

	/** The first fire time of {@link RetryTask}, shared by all instances. */
	private static final AtomicReference<Instant> firstFireTime = new AtomicReference<>();

	@BeforeEach
	void resetFirstFireTime() {
		firstFireTime.set(Instant.MAX);
	}

	@Test
	void jobCalledByScheduledMethodRunsOncePerScheduledTime(CapturedOutput output) {
		assertRunsOncePerScheduledTime(ScheduledCaller.class, output);
	}

	@ParameterizedTest
	@ValueSource(classes = { CronTask.class, CancellableTask.class, TriggerTask.class, AsyncTask.class,
			AsyncScheduledCaller.class, TwoCalls.class })
	@Tag("slow")
	void jobCalledByRegisteredTaskRunsOncePerScheduledTime(Class<?> caller, CapturedOutput output) {
		assertRunsOncePerScheduledTime(caller, output);
	}

	private void assertRunsOncePerScheduledTime(Class<?> caller, CapturedOutput output) {
		startTwo(caller);
		awaitExecutions("job", 3);
		closeNodes();
		assertEachTimeRanOnce("job");
		assertThat(this.executions.countByScheduledTime("job").getOrDefault("null", 0L))
			.as("additional calls within one execution")
			.isEqualTo((caller == TwoCalls.class) ? this.executions.of("job").size() / 2 : 0);
		assertThat(output).doesNotContain("directly rather than by a schedule");
	}

	/** On its own, the trigger would count from each instance's startup. */
	@Test
	@Tag("slow")
	void periodicTriggerAppliesAcrossInstances() {
		startTwo(PeriodicTask.class);
		awaitExecutions("job", 5);
		closeNodes();
		this.executions.assertOnePerSecond();
	}

	@Test
	@Tag("slow")
	void taskThatCallsTwoJobsRunsEachOnce() {
		startTwo(TwoJobsTask.class);
		awaitExecutions("job", 3);
		awaitExecutions("other", 3);
		closeNodes();
		assertEachTimeRanOnce("job");
		assertEachTimeRanOnce("other");
	}

	/**
	 * The inner job claims no scheduled time, so a retry of the outer job runs it too.
	 */
	@ParameterizedTest
	@ValueSource(classes = { NestedTask.class, NestedThroughLockTask.class })
	@Tag("slow")
	void nestedJobIsPartOfEnclosingExecution(Class<?> caller) {
		startTwo(caller);
		awaitExecutions("job", 3);
		closeNodes();
		assertThat(this.executions.countByScheduledTime("job")).containsOnlyKeys("null");
		assertThat(this.executions.of("job")).hasSameSizeAs(this.executions.of("outer"));
		assertEachTimeRanOnce("outer");
	}

	/** After a restart, the new instance retries a job that its task has never called. */
	@ParameterizedTest
	@ValueSource(classes = { Jobs.class, RetryTask.class, YearlyTask.class })
	@Tag("slow")
	void retryInvokesJobWithoutCallingTask(Class<?> next) {
		TestApplication node = start(Duration.ZERO, Jobs.class, RetryTask.class);
		awaitExecutions("retry", 1);
		boolean afterRestart = next != Jobs.class;
		if (afterRestart) {
			closeNodes();
			node = start(Duration.ZERO, Jobs.class, next);
		}
		awaitExecutions("retry", 2);
		assertThat(this.executions.countByScheduledTime("retry")).containsValue(2L);
		assertThat(node.bean(RetryTask.class).calls).hasValue(afterRestart ? 0 : 1);
	}

	@Test
	@Tag("slow")
	void taskCanCallJobConditionally() {
		startTwo(ConditionalTask.class);
		awaitExecutions("job", 3);
		closeNodes();
		assertEachTimeRanOnce("job");
		assertThat(this.executions.scheduledMillis("job")).allMatch((time) -> time % 3000 == 0);
	}

	@Test
	void statusIncludesScheduleAfterFirstCall() {
		TestApplication node = start(Duration.ZERO, Jobs.class, CronTask.class);
		awaitExecutions("job", 1);
		JobReport job = status(node, "job");
		assertThat(job.schedule()).isEqualTo("cron " + EACH_SECOND + " " + ZoneId.systemDefault());
		assertThat(job.nextFireTime()).isNotNull();
		assertThat(job.executions()).isNotEmpty();
		assertThat(node.bean(JobOperations.class).unprotectedTasks()).isEmpty();
	}

	@Test
	@Tag("slow")
	void manualExecutionInvokesJobWithoutCallingTask() {
		TestApplication node = start(Duration.ZERO, Jobs.class, RetryTask.class);
		awaitExecutions("retry", 2);
		await().until(() -> this.executions.of("retry").size() == 2);
		await("lock release").until(() -> node.locks().holder("retry").isEmpty());
		int calls = node.bean(RetryTask.class).calls.get();
		assertThat(node.bean(JobOperations.class).start("retry", "ann")).isPresent();
		awaitExecutions("retry", 3);
		assertThat(node.bean(RetryTask.class).calls).hasValue(calls);
	}

	@Test
	void callsFromApplicationThreadAreLoggedOnce(CapturedOutput output) {
		assertUnknownScheduleIsLoggedOnce(ApplicationThread.class, output);
	}

	@ParameterizedTest
	@ValueSource(classes = { DirectSchedulerUse.class, ThreadPerRun.class })
	@Tag("slow")
	void callsFromUnmanagedSchedulerAreLoggedOnce(Class<?> caller, CapturedOutput output) {
		assertUnknownScheduleIsLoggedOnce(caller, output);
	}

	private void assertUnknownScheduleIsLoggedOnce(Class<?> caller, CapturedOutput output) {
		start(Duration.ZERO, Jobs.class, caller);
		awaitExecutions("job", 3);
		assertThat(output.toString().lines().filter((line) -> line.contains("directly rather than by a schedule")))
			.hasSize(1)
			.first()
			.asString()
			.contains("Job 'job' ")
			.contains("call it without arguments from a @Scheduled method");
	}

	private void startTwo(Class<?> caller) {
		for (int i = 0; i < 2; i++) {
			start(Duration.ZERO, Jobs.class, caller);
		}
	}

	private static JobReport status(TestApplication node, String job) {
		return node.bean(JobOperations.class)
			.describe()
			.stream()
			.filter((each) -> each.name().endsWith(job))
			.findFirst()
			.orElseThrow();
	}

	private void assertEachTimeRanOnce(String job) {
		assertThat(times(job)).isNotEmpty().allSatisfy((time, count) -> assertThat(count).isOne());
	}

	/** Counts executions by scheduled time, excluding direct calls. */
	private Map<String, Long> times(String job) {
		Map<String, Long> times = new TreeMap<>(this.executions.countByScheduledTime(job));
		times.remove("null");
		return times;
	}

	@EnableAsync(proxyTargetClass = true)
	static class Jobs extends RecordedJob {

		@Autowired
		@Lazy
		Jobs self;

		private final AtomicInteger attempts = new AtomicInteger();

		@SingletonJob(key = "job")
		void job() {
			this.executions.record("job");
		}

		@SingletonJob(key = "other")
		void other() {
			this.executions.record("other");
		}

		@SingletonJob(key = "outer")
		void outer() {
			this.executions.record("outer");
			this.self.job();
		}

		@SingletonJob(key = "outer", name = "through-lock")
		void outerThroughLock() {
			this.executions.record("outer");
			this.self.between();
		}

		@WithLock("between")
		void between() {
			this.self.job();
		}

		@Async
		@SingletonJob(key = "job", name = "async")
		void async() {
			this.executions.record("job");
		}

		@SingletonJob(key = "retry", name = "retry", maxRetries = 1)
		void retry() {
			this.executions.record("retry");
			if (CurrentJob.attempt() == 1 && this.attempts.getAndIncrement() == 0) {
				throw new IllegalStateException("first attempt");
			}
		}

	}

	abstract static class Caller implements SchedulingConfigurer {

		@Autowired
		Jobs jobs;

		@Override
		public void configureTasks(ScheduledTaskRegistrar tasks) {
			tasks.addCronTask(this::call, EACH_SECOND);
		}

		abstract void call();

	}

	static class CronTask extends Caller {

		@Override
		public void configureTasks(ScheduledTaskRegistrar tasks) {
			tasks.addCronTask(this.jobs::job, EACH_SECOND);
		}

		@Override
		void call() {
		}

	}

	/** Schedules immediately, as applications do to obtain a handle for cancellation. */
	static class CancellableTask extends Caller {

		@Override
		public void configureTasks(ScheduledTaskRegistrar tasks) {
			tasks.scheduleCronTask(new org.springframework.scheduling.config.CronTask(this::call, EACH_SECOND));
		}

		@Override
		void call() {
			this.jobs.job();
		}

	}

	/** Simulates a cron expression that is loaded from a database. */
	static class TriggerTask extends Caller {

		@Override
		public void configureTasks(ScheduledTaskRegistrar tasks) {
			tasks.addTriggerTask(this::call, (context) -> new CronTrigger(EACH_SECOND).nextExecution(context));
		}

		@Override
		void call() {
			this.jobs.job();
		}

	}

	static class PeriodicTask extends Caller {

		@Override
		public void configureTasks(ScheduledTaskRegistrar tasks) {
			PeriodicTrigger trigger = new PeriodicTrigger(Duration.ofSeconds(1));
			trigger.setFixedRate(true);
			tasks.addTriggerTask(this::call, trigger);
		}

		@Override
		void call() {
			this.jobs.job();
		}

	}

	static class ScheduledCaller {

		@Autowired
		Jobs jobs;

		@Scheduled(cron = EACH_SECOND)
		void call() {
			this.jobs.job();
		}

	}

	static class AsyncScheduledCaller {

		@Autowired
		Jobs jobs;

		@Async
		@Scheduled(cron = EACH_SECOND)
		void call() {
			this.jobs.job();
		}

	}

	static class AsyncTask extends Caller {

		@Override
		void call() {
			this.jobs.async();
		}

	}

	static class TwoCalls extends Caller {

		@Override
		void call() {
			this.jobs.job();
			this.jobs.job();
		}

	}

	static class TwoJobsTask extends Caller {

		@Override
		void call() {
			this.jobs.job();
			this.jobs.other();
		}

	}

	static class NestedTask extends Caller {

		@Override
		void call() {
			this.jobs.outer();
		}

	}

	static class NestedThroughLockTask extends Caller {

		@Override
		void call() {
			this.jobs.outerThroughLock();
		}

	}

	static class ConditionalTask extends Caller {

		@Override
		void call() {
			if (Instant.now().plusMillis(100).getEpochSecond() % 3 == 0) {
				this.jobs.job();
			}
		}

	}

	/** Fires within two seconds, and again an hour later. */
	static class RetryTask extends Caller {

		private final AtomicInteger calls = new AtomicInteger();

		@Override
		public void configureTasks(ScheduledTaskRegistrar tasks) {
			firstFireTime.compareAndSet(Instant.MAX, Instant.now().truncatedTo(ChronoUnit.SECONDS).plusSeconds(2));
			tasks.addTriggerTask(this::call, (context) -> {
				Instant first = firstFireTime.get();
				return context.getClock().instant().isBefore(first) ? first : first.plusSeconds(3600);
			});
		}

		@Override
		void call() {
			this.calls.incrementAndGet();
			this.jobs.retry();
		}

	}

	static class YearlyTask extends RetryTask {

		@Override
		public void configureTasks(ScheduledTaskRegistrar tasks) {
			tasks.addCronTask(this::call, "0 0 0 29 2 *");
		}

	}

	/** Uses the kind of scheduler that Spring Boot configures for virtual threads. */
	static class ThreadPerRun implements AutoCloseable {

		private final SimpleAsyncTaskScheduler scheduler = new SimpleAsyncTaskScheduler();

		@Autowired
		void schedule(Jobs jobs) {
			Future<?> unused = this.scheduler.schedule(jobs::job, new CronTrigger(EACH_SECOND));
		}

		@Override
		public void close() {
			this.scheduler.close();
		}

	}

	static class ApplicationThread {

		@Autowired
		Jobs jobs;

		@EventListener(ApplicationStartedEvent.class)
		void schedule() {
			new Thread(() -> IntStream.range(0, 3).forEach((i) -> this.jobs.job())).start();
		}

	}

	static class DirectSchedulerUse {

		@Autowired
		void schedule(TaskScheduler scheduler, Jobs jobs) {
			Future<?> unused = scheduler.schedule(jobs::job, new CronTrigger(EACH_SECOND));
		}

	}

}
