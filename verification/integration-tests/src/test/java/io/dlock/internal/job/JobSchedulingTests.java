package io.dlock.internal.job;

import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;

import io.dlock.Lease;
import io.dlock.LockOptions;
import io.dlock.LockRegistry;
import io.dlock.LockRegistryClosedException;
import io.dlock.annotation.SingletonJob;
import io.dlock.internal.core.DefaultLockRegistry;
import io.dlock.internal.job.history.ExecutionRecord;
import io.dlock.internal.job.operations.JobOperations;
import io.dlock.internal.job.operations.JobReport;
import io.dlock.internal.job.scheduling.JobSchedulingConfigurer;
import io.dlock.internal.job.scheduling.JobTask;
import io.dlock.testing.Timing;
import io.dlock.testing.application.TestApplication;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.EnableAsync;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.annotation.SchedulingConfigurer;
import org.springframework.scheduling.concurrent.SimpleAsyncTaskScheduler;
import org.springframework.scheduling.config.ScheduledTaskRegistrar;
import org.springframework.scheduling.support.ScheduledMethodRunnable;
import org.springframework.security.access.AccessDeniedException;
import org.springframework.security.access.prepost.PreAuthorize;
import org.springframework.security.config.annotation.method.configuration.EnableMethodSecurity;
import org.springframework.util.ReflectionUtils;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;

/**
 * Tests that each execution of a {@link Scheduled} job runs once across instances.
 */
@ExtendWith(OutputCaptureExtension.class)
@Tag("database")
@Tag("slow")
class JobSchedulingTests extends MultiInstanceTestSupport {

	private final ManualStoreClock storeClock = new ManualStoreClock(hour(0));

	@Test
	void cronJobRunsOncePerScheduledTimeDespiteClockSkew() {
		for (int skewMillis : new int[] { -400, -150, 100, 400 }) {
			start(Duration.ofMillis(skewMillis), CronJob.class);
		}
		awaitExecutions("job", 7);
		closeNodes();
		assertEachTimeRanOnce();
	}

	/** Clock skew makes the triggers fire before or after the scheduled time. */
	@ParameterizedTest
	@ValueSource(classes = { HourlyCronJob.class, HourlyRateJob.class })
	void noScheduledTimeIsSkippedOrRepeated(Class<?> job) {
		startTwoWithManualClock(job);
		for (int hour = 1; hour <= 6; hour++) {
			fireTriggersAt(hour(hour).minusSeconds(60));
			assertThat(this.executions.of("job")).hasSize(hour);
			fireTriggersAt(hour(hour).minusMillis(400));
			awaitExecutionFor(hour);
			fireTriggersAt(hour(hour));
			fireTriggersAt(hour(hour).plusSeconds(60));
		}
		closeNodes();
		assertEachHourRanOnceThrough(6);
		long events = this.nodes.stream()
			.flatMap((node) -> node.events().events().stream())
			.filter((event) -> event.getKey().equals("job"))
			.count();
		assertThat(events).as("lock events, which instances that skip must not publish")
			.isLessThan(3L * this.executions.scheduledMillis("job").size());
	}

	@ParameterizedTest
	@ValueSource(classes = { AsyncJob.class, InterfaceJob.class, ThreadPerRunJob.class })
	void asyncAndProxiedJobsRunOncePerScheduledTime(Class<?> job) {
		for (int i = 0; i < 2; i++) {
			start(Duration.ZERO, ThreadPerRun.class, job);
		}
		awaitExecutions("job", 2);
		closeNodes();
		assertEachTimeRanOnce();
	}

	@Test
	void jobWithTwoSchedulesRunsOnceForEach() {
		for (int i = 0; i < 2; i++) {
			start(Duration.ZERO, TwoSchedules.class);
		}
		for (boolean fullSecond : List.of(true, false)) {
			await().until(() -> this.executions.scheduledMillis("job")
				.stream()
				.anyMatch((time) -> (time % 1000 == 0) == fullSecond));
		}
		closeNodes();
		assertEachTimeRanOnce();
	}

	/** Spring accepts such a period, although the store works in milliseconds. */
	@Test
	void subMillisecondPeriodDoesNotRetainLock() {
		start(Duration.ZERO, MicrosecondsJob.class);
		awaitExecutions("job", 2);
	}

	@Test
	void fixedRateAppliesAcrossInstances() {
		for (int i = 0; i < 3; i++) {
			start(Duration.ZERO, RateJob.class);
		}
		awaitExecutions("job", 5);
		closeNodes();
		assertEachTimeRanOnce();
		assertScheduledIntervalsAreAtLeast(Duration.ofSeconds(1));
	}

	@Test
	void fixedDelayCountsFromEndOfExecutionOnAnyInstance() {
		for (int i = 0; i < 3; i++) {
			start(Duration.ZERO, DelayJob.class);
		}
		awaitExecutions("job", 5);
		// Latest first. By the store's clock, the bound holds regardless of latency.
		List<ExecutionRecord> history = this.nodes.get(0).bean(JobOperations.class).describe().get(0).executions();
		closeNodes();
		assertEachTimeRanOnce();
		assertThat(history).hasSizeGreaterThanOrEqualTo(5);
		for (int i = 1; i < history.size(); i++) {
			ExecutionRecord previous = history.get(i);
			assertThat(previous.duration()).as("the work").isGreaterThanOrEqualTo(Duration.ofMillis(200));
			assertThat(Duration.between(previous.endedAt(), history.get(i - 1).startedAt()))
				.as("a 500 ms delay, less 10% tolerance")
				.isGreaterThanOrEqualTo(Duration.ofMillis(450));
		}
		assertScheduledIntervalsAreAtLeast(Duration.ofMillis(200 + 450));
	}

	@Test
	void customTriggerAppliesAcrossInstances() {
		for (int i = 0; i < 2; i++) {
			start(Duration.ZERO, CustomTrigger.class, Callee.class);
		}
		awaitExecutions("job", 3);
		closeNodes();
		assertEachTimeRanOnce();
		assertThat(this.executions.scheduledMillis("job")).allMatch((time) -> time % 1000 == 500);
	}

	/** Applications rely on the delay to finish their initialization first. */
	@Test
	void initialDelayAppliesAfterEachStartup() {
		start(Duration.ZERO, DelayedJob.class);
		awaitExecutions("job", 1);
		closeNodes();
		long start = System.nanoTime();
		start(Duration.ZERO, DelayedJob.class);
		awaitExecutions("job", 2);
		assertThat(this.executions.of("job").get(1).startNanos() - start).isGreaterThan(TimeUnit.SECONDS.toNanos(4));
	}

	/** Each instance remembers the history that it has read. */
	@Test
	void scheduledTimeDoesNotRunAgainAfterRedisLosesData() {
		for (int i = 0; i < 2; i++) {
			start(Duration.ZERO, RareJob.class);
		}
		awaitExecutions("job", 1);
		await().until(() -> System.currentTimeMillis() % 10_000 > 7000);
		server.cli("FLUSHALL");
		awaitExecutions("job", 2);
		assertThat(this.executions.countByScheduledTime("job").values()).containsOnly(1L);
	}

	@Test
	void infinitePeriodRunsOnceAfterEachStartup() {
		for (int starts = 1; starts <= 2; starts++) {
			TestApplication node = start(Duration.ZERO, OnceJob.class);
			awaitExecutions("delay", starts);
			awaitExecutions("rate", starts);
			assertThat(node.bean(JobOperations.class).describe()).isNotEmpty();
			closeNodes();
		}
		assertThat(this.executions.countByScheduledTime("delay")).containsOnlyKeys("null");
		assertThat(this.executions.countByScheduledTime("rate")).containsOnlyKeys("null");
	}

	@Test
	void pausedJobDoesNotRunAfterStartup() {
		TestApplication node = start(Duration.ZERO, OnceJob.class);
		awaitExecutions("delay", 1);
		assertThat(node.bean(JobOperations.class).setPaused("delay", true, "ann")).isTrue();
		closeNodes();
		start(Duration.ZERO, OnceJob.class);
		awaitExecutions("rate", 2);
		closeNodes();
		assertThat(this.executions.of("delay")).hasSize(1);
	}

	/** A call with arguments is a direct call, so it is authorized before the lock. */
	@Test
	void deniedCallWithArgumentsFromScheduledMethodDoesNotAcquireLock() {
		TestApplication node = start(Duration.ZERO, ForbiddenLoop.class, ForbiddenTenants.class);
		await().until(node.bean(ForbiddenLoop.class)::isDenied);
		assertThat(node.events().events()).isEmpty();
	}

	/** Unlike a denied direct call, it must appear in the history for operators. */
	@Test
	void deniedExecutionIsRecordedAsFailure() {
		JobOperations jobs = start(Duration.ZERO, ForbiddenJob.class).bean(JobOperations.class);
		await().untilAsserted(() -> assertThat(jobs.describe()).flatMap(JobReport::executions)
			.extracting(ExecutionRecord::detail)
			.contains("org.springframework.security.authorization.AuthorizationDeniedException: Access Denied"));
	}

	@Test
	void directCallRunsWheneverLockIsFree() {
		CronJob job = start(Duration.ZERO, CronJob.class).bean(CronJob.class);
		awaitExecutions("job", 1);
		await().until(() -> {
			job.job();
			return this.executions.countByScheduledTime("job").getOrDefault("null", 0L) >= 2;
		});
	}

	@Test
	void executionIsSkippedDuringShutdown(CapturedOutput output) {
		TestApplication node = start(Duration.ZERO, CronJob.class);
		awaitExecutions("job", 1);
		node.bean(DefaultLockRegistry.class).stop(Duration.ZERO, Duration.ofSeconds(1));
		Timing.sleep(Duration.ofSeconds(2));
		assertThatExceptionOfType(LockRegistryClosedException.class).isThrownBy(node.bean(CronJob.class)::job);
		node.close();
		assertThat(output).doesNotContain("LockRegistryClosedException");
	}

	@Test
	void minHoldRetainsLockAfterShutdown() {
		TestApplication node = start(Duration.ZERO, MinHoldJob.class);
		node.bean(MinHoldJob.class).minHold();
		node.close();
		assertThat(server.lockTtl("min hold")).isGreaterThan(20_000);
	}

	@Test
	void jobRunsWhenConnectionIsLostJustBeforeScheduledTime(CapturedOutput output) {
		startTwoWithManualClock(HourlyCronJob.class);
		for (int hour = 1; hour <= 3; hour++) {
			killConnections();
			fireTriggersAt(hour(hour));
			awaitExecutionFor(hour);
		}
		closeNodes();
		assertEachHourRanOnceThrough(3);
		assertThat(output).doesNotContain("LockStoreUnavailableException");
	}

	@Test
	@Timeout(value = 1, unit = TimeUnit.DAYS)
	void locksAndJobsSurviveContinuousConnectionLoss(CapturedOutput output) {
		server.cli("PING"); // Skips the test unless the locks are in Redis.
		// The default. Calls fail after an outage of one TTL, and on a busy machine, the
		// probe that ends an outage can miss the connection for two seconds.
		this.properties.add("dlock.ttl=10s");
		startTwoWithManualClock(HourlyCronJob.class);
		LockRegistry locks = this.nodes.get(1).locks();
		Lease held = locks.obtain("held", LockOptions.defaults().withTtl(Duration.ofSeconds(2)))
			.tryAcquire()
			.orElseThrow();
		ScheduledExecutorService killer = Executors.newSingleThreadScheduledExecutor();
		ScheduledFuture<?> killing = killer.scheduleWithFixedDelay(() -> {
			// On a busy machine, reconnecting can take longer than the delay.
			await().until(() -> server.cli("CLIENT", "LIST", "TYPE", "pubsub").lines().count() == 2);
			Timing.sleep(Duration.ofMillis(50));
			killConnections();
		}, 0, 50, TimeUnit.MILLISECONDS);
		this.applications.closeAfterTest(killer::shutdownNow);
		// Each scheduled hour takes about one second.
		int hours = (int) Duration.parse(System.getProperty("soak", "PT1M")).toSeconds();
		for (int hour = 1; hour <= hours; hour++) {
			long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(1);
			fireTriggersAt(hour(hour));
			for (int calls = 0; calls < 2 || System.nanoTime() < end; calls++) {
				assertThat(locks.holder("held")).isPresent();
				// The lock is unavailable while the previous release is being retried.
				await().pollInSameThread().until(() -> locks.obtain("other").tryCall(() -> true).isPresent());
			}
			awaitExecutionFor(hour);
		}
		assertThat(killing.isDone()).as("connections are killed until the end").isFalse();
		killer.shutdownNow();
		assertThat(held.isValid()).isTrue();
		closeNodes();
		assertEachHourRanOnceThrough(hours);
		assertThat(output).doesNotContain("LockStoreUnavailableException");
	}

	/** Starts two instances, and runs the job for hour 0. */
	private void startTwoWithManualClock(Class<?> job) {
		this.applications.registerBean(this.storeClock);
		for (int i = 0; i < 2; i++) {
			start(Duration.ZERO, job).awaitConnected();
		}
		fireTriggersAt(hour(0));
		awaitExecutionFor(0);
	}

	private void fireTriggersAt(Instant storeTime) {
		this.storeClock.set(storeTime);
		for (TestApplication node : this.nodes) {
			node.bean(JobSchedulingConfigurer.class).tasks().forEach(JobTask::run);
		}
	}

	/**
	 * Waits until the execution has ended, and lets the other instance fire first next.
	 */
	private void awaitExecutionFor(int hour) {
		awaitExecutions("job", hour + 1);
		await().until(() -> this.nodes.get(0).locks().holder("job").isEmpty());
		Collections.rotate(this.nodes, 1);
	}

	/** Returns an hour that is far ahead of the schedulers' real clocks. */
	private static Instant hour(int hour) {
		return Instant.parse("2100-01-01T00:00:00Z").plus(Duration.ofHours(hour));
	}

	/** Synchronized with the recorder, whose own connection must not be killed. */
	private void killConnections() {
		synchronized (this.executions) {
			server.cli("CLIENT", "KILL", "TYPE", "normal");
		}
	}

	private void assertEachHourRanOnceThrough(int lastHour) {
		assertEachTimeRanOnce();
		assertThat(this.executions.scheduledMillis("job")).map(Instant::ofEpochMilli)
			.isEqualTo(IntStream.rangeClosed(0, lastHour).mapToObj(JobSchedulingTests::hour).toList());
	}

	private void assertScheduledIntervalsAreAtLeast(Duration minimum) {
		List<Long> times = this.executions.scheduledMillis("job");
		for (int i = 1; i < times.size(); i++) {
			assertThat(Duration.ofMillis(times.get(i) - times.get(i - 1))).isGreaterThanOrEqualTo(minimum);
		}
	}

	private void assertEachTimeRanOnce() {
		assertThat(this.executions.countByScheduledTime("job")).doesNotContainKey("null")
			.allSatisfy((time, count) -> assertThat(count).isOne());
	}

	static class HourlyCronJob extends RecordedJob {

		@SingletonJob(key = "job")
		@Scheduled(cron = "@hourly", zone = "UTC")
		void job() {
			this.executions.record("job");
		}

	}

	static class HourlyRateJob extends RecordedJob {

		@SingletonJob(key = "job")
		@Scheduled(fixedRate = 1, timeUnit = TimeUnit.HOURS)
		void job() {
			this.executions.record("job");
		}

	}

	@EnableMethodSecurity
	static class ForbiddenJob {

		@PreAuthorize("denyAll()")
		@SingletonJob
		@Scheduled(fixedRate = 3_600_000)
		void job() {
		}

	}

	static class ForbiddenLoop {

		@Autowired
		ForbiddenTenants tenants;

		private volatile boolean denied;

		boolean isDenied() {
			return this.denied;
		}

		@Scheduled(fixedRate = 3_600_000)
		void loop() {
			assertThatExceptionOfType(AccessDeniedException.class).isThrownBy(() -> this.tenants.work("ann"));
			this.denied = true;
		}

	}

	@EnableMethodSecurity
	static class ForbiddenTenants {

		@PreAuthorize("denyAll()")
		@SingletonJob(key = "#{#tenant}")
		void work(String tenant) {
		}

	}

	static class CronJob extends RecordedJob {

		@SingletonJob(key = "job")
		@Scheduled(cron = "* * * * * *")
		void job() {
			this.executions.record("job");
		}

	}

	static class RateJob extends RecordedJob {

		@SingletonJob(key = "job")
		@Scheduled(fixedRate = 1000)
		void job() {
			this.executions.record("job");
		}

	}

	static class MicrosecondsJob extends RecordedJob {

		@SingletonJob(key = "job")
		@Scheduled(fixedDelay = 500, timeUnit = TimeUnit.MICROSECONDS)
		void job() {
			this.executions.record("job");
		}

	}

	static class DelayJob extends RecordedJob {

		@SingletonJob(key = "job")
		@Scheduled(fixedDelay = 500)
		void job() throws InterruptedException {
			this.executions.record("job");
			new CountDownLatch(1).await(200, TimeUnit.MILLISECONDS);
		}

	}

	static class OnceJob extends RecordedJob {

		@SingletonJob(key = "delay")
		@Scheduled(fixedDelay = Long.MAX_VALUE)
		void delay() {
			this.executions.record("delay");
		}

		@SingletonJob(key = "rate")
		@Scheduled(fixedRate = Long.MAX_VALUE)
		void rate() {
			this.executions.record("rate");
		}

	}

	static class DelayedJob extends RecordedJob {

		@SingletonJob(key = "job")
		@Scheduled(fixedRate = 500, initialDelay = 4000)
		void job() {
			this.executions.record("job");
		}

	}

	static class RareJob extends RecordedJob {

		@SingletonJob(key = "job")
		@Scheduled(cron = "*/10 * * * * *")
		void job() {
			this.executions.record("job");
		}

	}

	/** Fires 500 ms after each full second. */
	@Configuration(proxyBeanMethods = false)
	static class CustomTrigger implements SchedulingConfigurer {

		@Autowired
		ObjectProvider<Callee> jobs;

		@Override
		public void configureTasks(ScheduledTaskRegistrar tasks) {
			Callee job = this.jobs.getObject();
			tasks.addTriggerTask(new ScheduledMethodRunnable(job, ReflectionUtils.findMethod(Callee.class, "job")),
					(context) -> context.getClock()
						.instant()
						.minusMillis(500)
						.truncatedTo(ChronoUnit.SECONDS)
						.plusMillis(1500));
		}

	}

	static class Callee extends RecordedJob {

		@SingletonJob(key = "job")
		void job() {
			this.executions.record("job");
		}

	}

	static class AsyncJob extends RecordedJob {

		@Async("newThread")
		@SingletonJob(key = "job")
		@Scheduled(cron = "* * * * * *")
		void job() {
			assertThat(Thread.currentThread().getName()).isEqualTo("new thread");
			this.executions.record("job");
		}

	}

	interface Job {

		void job();

	}

	static class InterfaceJob extends RecordedJob implements Job {

		@Override
		@SingletonJob(key = "job")
		@Scheduled(cron = "* * * * * *")
		public void job() {
			this.executions.record("job");
		}

	}

	static class ThreadPerRunJob extends RecordedJob {

		@SingletonJob(key = "job")
		@Scheduled(cron = "* * * * * *", scheduler = "threadPerRun", zone = "Asia/Tokyo")
		void job() {
			this.executions.record("job");
		}

	}

	@Configuration(proxyBeanMethods = false)
	@EnableAsync(proxyTargetClass = true)
	static class ThreadPerRun {

		@Bean
		Executor newThread() {
			return (task) -> new Thread(task, "new thread").start();
		}

		@Bean
		SimpleAsyncTaskScheduler threadPerRun() {
			return new SimpleAsyncTaskScheduler();
		}

	}

	static class TwoSchedules extends RecordedJob {

		@SingletonJob(key = "job")
		@Scheduled(cron = "* * * * * *")
		@Scheduled(fixedRate = 700)
		void job() {
			this.executions.record("job");
		}

	}

	static class MinHoldJob {

		@SingletonJob(key = "min hold", minHold = "30s")
		void minHold() {
		}

	}

}
