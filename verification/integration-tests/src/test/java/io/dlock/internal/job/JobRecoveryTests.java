package io.dlock.internal.job;

import java.lang.reflect.Method;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;

import io.dlock.annotation.MisfirePolicy;
import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.SingletonWorker;
import io.dlock.context.CurrentJob;
import io.dlock.internal.job.history.ExecutionRecord;
import io.dlock.internal.job.operations.JobOperations;
import io.dlock.internal.job.operations.JobPoller;
import io.dlock.internal.job.operations.JobReport;
import io.dlock.testing.ThreadPerTask;
import io.dlock.testing.Timing;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestScheduling;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.ApplicationArguments;
import org.springframework.boot.ApplicationRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.SmartLifecycle;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Primary;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.EnableAsync;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.annotation.SchedulingConfigurer;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;
import org.springframework.scheduling.config.ScheduledTaskRegistrar;
import org.springframework.scheduling.support.ScheduledMethodRunnable;
import org.springframework.util.Assert;
import org.springframework.util.ReflectionUtils;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

/**
 * Tests for executions that are delayed, missed, interrupted or failed, and for how they
 * are retried and reported.
 */
@ExtendWith(OutputCaptureExtension.class)
@Tag("slow")
class JobRecoveryTests extends MultiInstanceTestSupport {

	private static final String YEARLY = "0 0 0 1 1 *";

	private static final String ZONE = " " + ZoneId.systemDefault();

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void executionIsDelayedUntilRedisRecovers(boolean hangs) {
		start(EveryFiveSeconds.class);
		start(EveryFiveSeconds.class);
		awaitExecutions("job", 1);
		int before = this.executions.of("job").size();
		long next = lastTime("job") + 5000;
		await().until(() -> System.currentTimeMillis() > next - 1000);
		if (hangs) {
			server.pause();
		}
		else {
			server.kill();
		}
		await().until(() -> System.currentTimeMillis() > next + 2000);
		if (hangs) {
			server.resume();
		}
		else {
			server.restart();
		}
		awaitExecutions("job", before + 1);
		assertThat(lastTime("job")).as("before the next scheduled time").isEqualTo(next);
	}

	@Test
	void jobsDelayedByOutageAreLoggedInOneLine(CapturedOutput output) {
		start(TwoJobs.class);
		awaitExecutions("one", 1);
		awaitExecutions("two", 1);
		server.kill();
		Timing.sleep(Duration.ofSeconds(5));
		server.restart();
		awaitExecutions("one", this.executions.of("one").size() + 1);
		await().until(() -> output.toString().contains("were late"));
		assertThat(output.toString().lines().filter((line) -> line.contains("were late"))).singleElement()
			.asString()
			.endsWith(
					"These jobs were late because the lock store was unavailable: jobRecoveryTests.TwoJobs.one, jobRecoveryTests.TwoJobs.two");
	}

	@Test
	void jobsThatShareKeyBothRunAtEachScheduledTime() {
		start(TwoJobs.class);
		start(TwoJobs.class);
		awaitExecutions("one", 4);
		awaitExecutions("two", 4);
		closeNodes();
		for (String job : List.of("one", "two")) {
			assertThat(this.executions.countByScheduledTime(job).values()).containsOnly(1L);
			// The first execution may be delayed by class loading.
			List<Long> times = this.executions.scheduledMillis(job).stream().skip(1).toList();
			assertThat(times.get(times.size() - 1) - times.get(0)).as("scheduled times, without gaps")
				.isEqualTo((times.size() - 1) * 2000L);
		}
	}

	/** The execution is either interrupted or fails because its database has closed. */
	@ParameterizedTest
	@ValueSource(classes = { BlockingMarker.class, Database.class })
	void executionInterruptedByShutdownIsRetriedByAnotherInstance(Class<?> end, CapturedOutput output) {
		recordSuccess("yearly", YEARLY);
		TestApplication first = start(YearlyJob.class, end);
		await().until(() -> first.bean(YearlyJob.class).times().size() == 1);
		TestApplication second = start(YearlyJob.class);
		first.close();
		assertThat(output).doesNotContain("will not be retried");
		await("a retry before minHold has elapsed")
			.until(() -> second.bean(YearlyJob.class).times().equals(List.of(lastNewYear())));
	}

	@Test
	void executionThatLosesLockIsRetried() {
		recordSuccess("yearly", YEARLY);
		YearlyJob job = start(YearlyJob.class, BlockingMarker.class).bean(YearlyJob.class);
		await().until(() -> job.times().size() == 1);
		server.deleteLock("yearly");
		await().until(() -> job.times().equals(List.of(lastNewYear(), lastNewYear())));
	}

	@Test
	void executionThatExceedsMaxHoldIsRetried() {
		recordSuccess("overdue", YEARLY);
		MaxHoldJob job = start(MaxHoldJob.class).bean(MaxHoldJob.class);
		await().until(() -> job.count() == 2);
	}

	@Test
	void interruptedExecutionThatReturnsNormallyIsNotSuccessful(CapturedOutput output) {
		TestApplication stopped = start(InterruptibleJob.class);
		await().until(() -> server.hasLock("interruptible"));
		await().until(() -> status(stopped).executions().size() == 1);
		stopped.close();
		assertThat(status(start(InterruptibleJob.class)).executions()).extracting(ExecutionRecord::state)
			.containsExactly(ExecutionRecord.State.INTERRUPTED);
		assertThat(output).containsOnlyOnce("will not be retried")
			.containsPattern("WARN .* Job 'interruptible' was interrupted.*maxRetries");
	}

	@Test
	void executionThatOutlastsShutdownIsLoggedAsNotRetried(CapturedOutput output) {
		TestApplication stopped = start(UninterruptibleJob.class);
		UninterruptibleJob job = stopped.bean(UninterruptibleJob.class);
		await().until(() -> job.end().hasQueuedThreads());
		try {
			stopped.close();
			assertThat(output).containsOnlyOnce("will not be retried");
		}
		finally {
			job.end().release();
		}
	}

	@Test
	void missedExecutionIsOverdueAfterStartupAndLoggedOnce(CapturedOutput output) {
		recordSuccess("once", YEARLY);
		assertThat(status(start(AtMostOnce.class)).overdueSince()).as("the first missed execution")
			.isEqualTo("1971-01-01T00:00:00Z");
		start(AtMostOnce.class);
		await().until(() -> this.nodes.stream().allMatch((node) -> node.bean(JobPoller.class).hasProblem("once")));
		assertThat(output).containsOnlyOnce("Job 'once' is overdue since 1971-01-01T00:00:00Z");
	}

	/** A catch-up execution runs as soon as a scheduler thread is free. */
	@Test
	void executionWhenSchedulerIsBusyIsReportedAndQueuedOnce(CapturedOutput output) {
		recordSuccess("yearly", YEARLY);
		TestApplication node = start(BusyScheduler.class, YearlyJob.class);
		await().until(() -> node.bean(JobPoller.class).hasProblem("yearly"));
		assertThat(node.bean(ThreadPoolTaskScheduler.class).getScheduledThreadPoolExecutor().getQueue())
			.as("the next cron firing and the catch-up execution")
			.hasSize(2);
		node.bean(BusyScheduler.class).end.countDown();
		await().until(() -> !node.bean(JobPoller.class).hasProblem("yearly"));
		assertThat(this.executions.of("yearly")).hasSize(1);
		assertThat(output).containsOnlyOnce("is overdue since 1971-01-01T00:00:00Z");
	}

	/** With the subclass's schedule, the superclass's job would appear overdue. */
	@Test
	void subclassCanOverrideSchedule() {
		TestApplication node = start(EveryFiveSeconds.class, EveryThreeSeconds.class);
		assertThat(node.bean(JobOperations.class).describe()).extracting(JobReport::schedule)
			.containsExactlyInAnyOrder("cron */5 * * * * *" + ZONE, "cron */3 * * * * *" + ZONE);
	}

	@Test
	void oneTimeJobIsNotReportedAsUnscheduled(CapturedOutput output) {
		assertThat(status(start(OneTimeJob.class)).schedule()).isNotEqualTo("-");
		assertThat(output).doesNotContain("have no task of their own");
	}

	@Test
	void eachBeanOfSameClassCatchesUpSeparately() {
		for (String bean : List.of("a", "b")) {
			recordSuccess(bean + ".job", YEARLY);
		}
		TestApplication node = start(TwoYearly.class);
		await().until(() -> Stream.of("a", "b").allMatch((bean) -> this.executions.of(bean).size() == 1));
		assertThat(node.bean(ThreadPoolTaskScheduler.class).getScheduledThreadPoolExecutor().getTaskCount())
			.as("one catch-up execution and one cron firing for each bean")
			.isEqualTo(4);
	}

	/** Behind a JDK proxy, Spring schedules the same interface method for both beans. */
	@Test
	void beansThatShareInterfaceHaveSeparateSchedules() {
		TestApplication node = this.applications.start("node",
				List.of("dlock.store=memory", "spring.aop.proxy-target-class=false"), ExportConfiguration.class,
				TestScheduling.class);
		assertThat(node.context().getBean("yearlyExport")).isNotInstanceOf(YearlyExport.class);
		assertThat(node.bean(JobOperations.class).describe()).extracting(JobReport::schedule)
			.containsExactly("cron */5 * * * * *" + ZONE, "cron " + YEARLY + ZONE);
	}

	@Test
	void jobWhoseKeyReferencesBeanHasHistory() {
		TestApplication node = start(BeanKeyJob.class);
		await().until(() -> status(node).executions().size() == 1);
		assertThat(status(node).key()).isEqualTo("region north");
	}

	@Test
	void failedExecutionIsRetriedAndOnlyLastFailureIsPropagated(CapturedOutput output) {
		TestApplication node = start(FailingJob.class);
		FailingJob job = node.bean(FailingJob.class);
		await().until(() -> job.attempts().size() == 3);
		String time = job.attempts().get(0).split(" ", -1)[0];
		assertThat(job.attempts()).containsExactly(time + " 1", time + " 2", time + " 3");
		await().until(() -> node.bean(JobPoller.class).hasProblem("failing"));
		assertThat(output.toString()
			.lines()
			.filter((line) -> line.matches(".* (WARN|ERROR) .*(Job 'failing'|Unexpected error).*"))).satisfiesExactly(
					(first) -> assertThat(first).contains("Job 'failing' finished", "Attempt 1. Retry due at 2"),
					(second) -> assertThat(second).contains("Job 'failing' finished", "Attempt 2. Retry due at 2"),
					(last) -> assertThat(last).contains("Unexpected error occurred"));
	}

	@Test
	void manualRunWhenSchedulerIsBusyIsWithdrawn(CapturedOutput output) {
		TestApplication node = start(BusyScheduler.class, ManualJob.class);
		BusyScheduler busy = node.bean(BusyScheduler.class);
		JobOperations jobs = node.bean(JobOperations.class);
		await().until(() -> busy.active.get() == 2);
		assertThatThrownBy(() -> jobs.start("manual", "user 'bob'"))
			.hasMessageContaining("spring.task.scheduling.pool.size");
		busy.end.countDown();
		assertThat(jobs.start("manual", "user 'ann'")).isPresent();
		await().until(() -> output.toString().contains("Started by user 'ann'."));
		assertThat(this.executions.of("manual")).hasSize(1);
		assertThat(output).doesNotContain("Started by user 'bob'");
	}

	/** Neither request may run later, when the executor has capacity again. */
	@Test
	void manualRunWhenAsyncExecutorIsBusyIsWithdrawn() {
		TestApplication node = start(AsyncJob.class, BusyExecutor.class);
		JobOperations jobs = node.bean(JobOperations.class);
		CompletableFuture<?> first = CompletableFuture.runAsync(() -> jobs.start("async", "user 'ann'"),
				ThreadPerTask.EXECUTOR);
		Queue<Runnable> waiting = node.bean(BusyExecutor.class).waiting;
		await().until(() -> waiting.size() == 1);
		assertThatThrownBy(() -> jobs.start("async", "user 'ann'")).hasMessageContaining("did not start within");
		assertThat(first).failsWithin(Duration.ofSeconds(10));
		assertThat(waiting).hasSize(2).allSatisfy(Runnable::run);
		assertThat(this.executions.all()).isEmpty();
	}

	@Test
	void blockingApplicationRunnerDoesNotPreventCatchUp(CapturedOutput output) {
		recordSuccess("yearly", YEARLY);
		CompletableFuture<?> start = CompletableFuture
			.runAsync(() -> start(YearlyJob.class, BlockingRunner.class, Worker.class), ThreadPerTask.EXECUTOR);
		await().atMost(Duration.ofMinutes(1)).until(() -> this.executions.of("yearly").size() == 1);
		assertThat(output).containsOnlyOnce("will not start until all application runners have completed: [feed]");
		BlockingRunner.END.countDown();
		start.join();
	}

	/** The jobs share a lock, so their histories are stored together. */
	@Test
	void historyExcludesJobWhoseNameHasSamePrefix() {
		TestApplication node = start(SimilarNames.class);
		await().until(() -> node.bean(JobOperations.class).describe(),
				(jobs) -> jobs.stream().anyMatch((job) -> !job.executions().isEmpty()));
		assertThat(status(node)).returns("report", JobReport::name).returns(List.of(), JobReport::executions);
	}

	/** All jobs are polled together, and the broken ones sort first by name. */
	@Test
	void brokenJobsDoNotAffectOtherJobs() {
		recordSuccess("yearly", YEARLY);
		TestApplication node = start(YearlyJob.class, BrokenJobs.class, FailingTrigger.class);
		awaitExecutions("yearly", 1);
		await().untilAsserted(() -> assertThat(node.bean(JobOperations.class).describe())
			.filteredOn((job) -> job.name().startsWith("a "))
			.extracting(JobReport::getProblem)
			.containsExactly("cannot run: The key of job 'a key' cannot be computed", null,
					"cannot run: its trigger has failed, so this instance needs a restart:"
							+ " java.lang.IllegalStateException: no table"));
	}

	/**
	 * The jobs would share a history, so an execution of one would count for both.
	 */
	@ParameterizedTest
	@ValueSource(classes = { SameName.class, SameNameOfTwoBeans.class })
	void startupWhenTwoJobsHaveSameNameFails(Class<?> jobs) {
		assertThatException().isThrownBy(() -> start(jobs)).withStackTraceContaining("have the same name");
	}

	@Test
	void primaryBeanTakesOverJobName(CapturedOutput output) {
		assertThat(start(PrimaryDouble.class).bean(JobOperations.class).describe()).extracting(JobReport::name)
			.containsExactly("once", "real.job");
		assertThat(output).contains("The job name 'once' applies only to the primary bean", "bean 'real'");
	}

	private static JobReport status(TestApplication node) {
		return await().until(() -> node.bean(JobOperations.class).describe().get(0), (job) -> job.executions() != null);
	}

	/** Writes the history of a job that last ran in 1970. */
	private static void recordSuccess(String job, String cron) {
		record(job, cron, "1000 1000 2000 SUCCEEDED 1 0 x ");
	}

	private static void record(String job, String cron, String run) {
		// The coverage shows that the server has not just restarted.
		String runId = server.cli("INFO", "server").replaceFirst("(?s).*run_id:(\\w+).*", "$1");
		server.cli("HSET", "dlock:{" + job + "}:job", job + " since cron " + cron + " UTC", "1000 ", job + " coverage",
				"1000 " + runId + "\ncron " + cron + " UTC", job + " runs", "1 " + run);
	}

	private static Instant lastNewYear() {
		return LocalDate.now(ZoneOffset.UTC).withDayOfYear(1).atStartOfDay(ZoneOffset.UTC).toInstant();
	}

	private long lastTime(String job) {
		List<Long> times = this.executions.scheduledMillis(job);
		return times.get(times.size() - 1);
	}

	private TestApplication start(Class<?>... components) {
		return start(Duration.ZERO, components);
	}

	/** If this bean is present, jobs block until they are interrupted. */
	static class BlockingMarker {

		private final CountDownLatch end = new CountDownLatch(1);

	}

	/** A job that blocks or fails, depending on which beans are present. */
	abstract static class LongJob extends RecordedJob {

		@Autowired(required = false)
		BlockingMarker blocking;

		@Autowired(required = false)
		Database database;

		void run(String name) throws InterruptedException {
			this.executions.record(name);
			if (this.blocking != null) {
				this.blocking.end.await();
			}
			if (this.database != null) {
				this.database.closed.await();
				throw new IllegalStateException("The database is closed");
			}
		}

	}

	static class EveryFiveSeconds extends LongJob {

		@SingletonJob(key = "job")
		@Scheduled(cron = "*/5 * * * * *")
		void job() throws InterruptedException {
			run("job");
		}

	}

	static class EveryThreeSeconds extends EveryFiveSeconds {

		@Override
		@SingletonJob(key = "job of the subclass")
		@Scheduled(cron = "*/3 * * * * *")
		void job() throws InterruptedException {
			run("subclass");
		}

	}

	static class OneTimeJob {

		@SingletonJob(key = "one-time")
		@Scheduled(initialDelay = 10)
		void job() {
		}

	}

	static class TwoJobs extends LongJob {

		@SingletonJob(key = "both")
		@Scheduled(cron = "*/2 * * * * *")
		void one() throws InterruptedException {
			run("one");
		}

		@SingletonJob(key = "both")
		@Scheduled(cron = "*/2 * * * * *")
		void two() throws InterruptedException {
			run("two");
		}

	}

	static class YearlyJob extends LongJob {

		private final List<Instant> times = new CopyOnWriteArrayList<>();

		@SingletonJob(key = "yearly", name = "yearly", maxRetries = 1, misfire = MisfirePolicy.RUN_ONCE, minHold = "5m")
		@Scheduled(cron = YEARLY, zone = "UTC")
		void job() throws InterruptedException {
			this.times.add(CurrentJob.scheduledTime());
			run("yearly");
		}

		List<Instant> times() {
			return this.times;
		}

	}

	static class AtMostOnce {

		@SingletonJob(key = "once", name = "once")
		@Scheduled(cron = YEARLY, zone = "UTC")
		void job() {
		}

	}

	static class YearlyBean extends LongJob {

		private final String name;

		YearlyBean(String name) {
			this.name = name;
		}

		@SingletonJob(misfire = MisfirePolicy.RUN_ONCE)
		@Scheduled(cron = YEARLY, zone = "UTC")
		void job() throws InterruptedException {
			run(this.name);
		}

	}

	@Configuration(proxyBeanMethods = false)
	static class TwoYearly {

		@Bean
		YearlyBean a() {
			return new YearlyBean("a");
		}

		@Bean
		YearlyBean b() {
			return new YearlyBean("b");
		}

	}

	interface Export {

		void write();

	}

	static class FrequentExport implements Export {

		@Override
		@SingletonJob
		@Scheduled(cron = "*/5 * * * * *")
		public void write() {
		}

	}

	static class YearlyExport implements Export {

		@Override
		@SingletonJob
		@Scheduled(cron = YEARLY)
		public void write() {
		}

	}

	@Configuration(proxyBeanMethods = false)
	static class ExportConfiguration {

		@Bean
		Export frequentExport() {
			return new FrequentExport();
		}

		@Bean
		Export yearlyExport() {
			return new YearlyExport();
		}

	}

	static class ManualJob extends LongJob {

		@SingletonJob(key = "manual", name = "manual")
		@Scheduled(cron = YEARLY, zone = "UTC")
		void job() throws InterruptedException {
			run("manual");
		}

	}

	@EnableAsync(proxyTargetClass = true)
	static class AsyncJob extends LongJob {

		@Async("jobRecoveryTests.BusyExecutor")
		@SingletonJob(key = "async", name = "async")
		@Scheduled(cron = YEARLY, zone = "UTC")
		void job() throws InterruptedException {
			run("async");
		}

	}

	static class BusyExecutor implements Executor {

		private final Queue<Runnable> waiting = new ConcurrentLinkedQueue<>();

		@Override
		public void execute(Runnable task) {
			this.waiting.add(task);
		}

	}

	static class BlockingRunner implements ApplicationRunner {

		private static final CountDownLatch END = new CountDownLatch(1);

		@Override
		public void run(ApplicationArguments arguments) throws InterruptedException {
			END.await();
		}

	}

	static class Worker {

		@SingletonWorker("feed")
		void read() {
		}

	}

	static class BusyScheduler {

		private final AtomicInteger active = new AtomicInteger();

		private final CountDownLatch end = new CountDownLatch(1);

		@Scheduled(initialDelay = 1)
		void one() throws InterruptedException {
			this.active.incrementAndGet();
			this.end.await();
		}

		@Scheduled(initialDelay = 1)
		void two() throws InterruptedException {
			one();
		}

	}

	static class SameName {

		@SingletonJob(name = "nightly", maxRetries = 1)
		@Scheduled(cron = YEARLY, zone = "UTC")
		void one() {
		}

		@SingletonJob(name = "nightly", maxRetries = 1)
		@Scheduled(cron = YEARLY, zone = "UTC")
		void two() {
		}

	}

	@Configuration(proxyBeanMethods = false)
	static class SameNameOfTwoBeans {

		@Bean
		AtMostOnce a() {
			return new AtMostOnce();
		}

		@Bean
		AtMostOnce b() {
			return new AtMostOnce();
		}

	}

	@Configuration(proxyBeanMethods = false)
	static class PrimaryDouble {

		@Bean
		AtMostOnce real() {
			return new AtMostOnce();
		}

		@Bean
		@Primary
		AtMostOnce fake() {
			return new AtMostOnce();
		}

	}

	static class FailingTrigger implements SchedulingConfigurer {

		@Autowired
		BrokenJobs jobs;

		@Override
		public void configureTasks(ScheduledTaskRegistrar tasks) {
			Method method = ReflectionUtils.findMethod(BrokenJobs.class, "trigger");
			tasks.addTriggerTask(new ScheduledMethodRunnable(this.jobs, method), (context) -> {
				Assert.state(context.lastCompletion() == null, "no table");
				return context.getClock().instant();
			});
		}

	}

	static class BrokenJobs {

		@SingletonJob(key = "#{T(java.util.List).of(null)}", name = "a key")
		@Scheduled(cron = YEARLY)
		void key() {
		}

		@SingletonJob(key = "#{#order.toString()}", name = "a key of an argument")
		void key(Object order) {
		}

		@SingletonJob(key = "trigger", name = "a trigger")
		void trigger() {
		}

	}

	static class SimilarNames {

		@SingletonJob(key = "reports", name = "report")
		@Scheduled(cron = YEARLY, zone = "UTC")
		void one() {
		}

		@SingletonJob(key = "reports", name = "report of sales")
		@Scheduled(fixedRate = 1, timeUnit = TimeUnit.DAYS)
		void two() {
		}

	}

	static class BeanKeyJob {

		@Bean
		String region() {
			return "north";
		}

		@SingletonJob(key = "region #{@region}")
		@Scheduled(fixedRate = 1, timeUnit = TimeUnit.DAYS)
		void job() {
		}

	}

	static class InterruptibleJob {

		@SingletonJob(key = "interruptible", name = "interruptible")
		@Scheduled(fixedRate = 1, timeUnit = TimeUnit.DAYS)
		void job() {
			try {
				new CountDownLatch(1).await();
			}
			catch (InterruptedException ex) {
				Thread.currentThread().interrupt();
			}
		}

	}

	static class UninterruptibleJob {

		private final Semaphore end = new Semaphore(0);

		@SingletonJob(name = "uninterruptible")
		@Scheduled(fixedRate = 1, timeUnit = TimeUnit.DAYS)
		void job() {
			this.end.acquireUninterruptibly();
		}

		Semaphore end() {
			return this.end;
		}

	}

	/** A resource that is closed during shutdown while a job is using it. */
	static class Database implements SmartLifecycle {

		private final CountDownLatch closed = new CountDownLatch(1);

		@Override
		public void start() {
		}

		@Override
		public void stop() {
			this.closed.countDown();
		}

		@Override
		public boolean isRunning() {
			return this.closed.getCount() > 0;
		}

	}

	static class FailingJob {

		private final List<String> attempts = new CopyOnWriteArrayList<>();

		@SingletonJob(key = "failing", name = "failing", maxRetries = 2)
		@Scheduled(cron = "*/10 * * * * *")
		void job() {
			this.attempts.add(CurrentJob.scheduledTime() + " " + CurrentJob.attempt());
			throw new IllegalStateException("The database is down");
		}

		List<String> attempts() {
			return this.attempts;
		}

	}

	static class MaxHoldJob {

		private final AtomicInteger count = new AtomicInteger();

		@SingletonJob(key = "overdue", name = "overdue", maxRetries = 1, misfire = MisfirePolicy.RUN_ONCE,
				maxHold = "300ms")
		@Scheduled(cron = YEARLY, zone = "UTC")
		void job() throws InterruptedException {
			this.count.incrementAndGet();
			new CountDownLatch(1).await(1, TimeUnit.MINUTES);
		}

		int count() {
			return this.count.get();
		}

	}

}
