package io.dlock.internal.job;

import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ScheduledFuture;
import java.util.function.Consumer;
import java.util.stream.Stream;

import io.dlock.annotation.MisfirePolicy;
import io.dlock.annotation.SingletonJob;
import io.dlock.autoconfigure.DlockAutoConfiguration;
import io.dlock.internal.job.operations.JobOperations;
import io.dlock.internal.store.LockStore;
import io.dlock.internal.store.memory.InMemoryLockStore;
import io.dlock.testing.Timing;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.core.env.Environment;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.Trigger;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.annotation.ScheduledAnnotationBeanPostProcessor;
import org.springframework.scheduling.annotation.SchedulingConfigurer;
import org.springframework.scheduling.config.ScheduledTaskRegistrar;
import org.springframework.scheduling.support.PeriodicTrigger;
import org.springframework.scheduling.support.ScheduledMethodRunnable;
import org.springframework.scheduling.support.SimpleTriggerContext;
import org.springframework.test.util.ReflectionTestUtils;
import org.springframework.util.ClassUtils;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.mockito.BDDMockito.given;
import static org.mockito.Mockito.mock;

/**
 * Tests that no kind of schedule runs too early or too late. Two parties decide when a
 * job runs: Spring's scheduler fires its task, and the job's history then determines
 * whether it is due. The tests control both clocks, and fire the tasks themselves.
 */
@Tag("slow")
class ScheduleTimingTests {

	/** Midnight UTC, when the application starts. All times in the tables are UTC. */
	private static final Instant START = Instant.parse("2100-01-01T00:00:00Z");

	/** Just exceeds the second by which an execution may start early. */
	private static final Duration TOO_EARLY = Duration.ofSeconds(2);

	private final RecordingScheduler scheduler = new RecordingScheduler();

	private final ManualStoreClock storeClock = new ManualStoreClock(START);

	private final List<String> calls = new CopyOnWriteArrayList<>();

	private final long startNanos = System.nanoTime();

	private Duration workTime = Duration.ZERO;

	/** Each execution takes ten minutes, and the scheduler's zone is UTC+05:30. */
	@ParameterizedTest
	@CsvSource(delimiter = '|', textBlock = """
			cron=@hourly                           | 00:30 01:30 02:30
			cron=@hourly zone=Asia/Kathmandu       | 00:15 01:15 02:15
			rate=PT1H                              | 00:00 01:00 02:00
			rate=PT1H initial-delay=PT20M          | 00:20 01:20 02:20
			delay=PT1H                             | 00:00 01:10 02:20
			delay=PT1H initial-delay=PT20M         | 00:20 01:30 02:40
			trigger.rate=PT1H                      | 00:00 01:00 02:00
			trigger.rate=PT1H initial-delay=PT20M  | 00:20 01:20 02:20
			trigger.delay=PT1H                     | 00:00 01:10 02:20
			trigger.delay=PT1H initial-delay=PT20M | 00:20 01:30 02:40
			initial-delay=PT0S                     | 00:00
			initial-delay=PT20M                    | 00:20
			""")
	void schedulerFiresJobsAndPlainMethodsAsDeclared(String schedule, String times) {
		application(schedule).run((context) -> {
			assertThat(this.scheduler.submissions).hasSize(2)
				.allSatisfy((submission) -> assertThat(submission.fireTimes()).isEqualTo(parse(times)));
			this.scheduler.find("plain").task().run();
			this.scheduler.find("plain").task().run();
			assertThat(this.calls).containsExactly("plain", "plain");
		});
	}

	@ParameterizedTest
	@CsvSource({ "cron=@hourly, 00:30 01:30 02:30", "cron=@hourly zone=Asia/Kathmandu, 00:15 01:15 02:15" })
	void cronJobIsDueAtEachScheduledTime(String schedule, String times) {
		application(schedule).run((context) -> {
			for (Instant time : parse(times)) {
				assertThat(runsAt(time.minus(TOO_EARLY))).as("runs before %s", time).isFalse();
				assertThat(runsAt(time)).as("runs at %s", time).isTrue();
			}
		});
	}

	/** After a late execution, a fixed rate keeps its cadence, whereas a delay shifts. */
	@ParameterizedTest
	@CsvSource({ "rate=PT1H, 03:00", "delay=PT1H, 03:10", "trigger.rate=PT1H, 03:00", "trigger.delay=PT1H, 03:10" })
	void periodicJobIsDueAfterEachPeriod(String schedule, String dueAfterLateExecution) {
		application(schedule).run((context) -> {
			assertThat(runsAt(START)).isTrue();
			assertDueAt(at("01:00"));
			assertThat(runsAt(at("02:10"))).isTrue();
			assertDueAt(at(dueAfterLateExecution));
		});
	}

	/** The delay is measured in real time, so the test cannot advance to its end. */
	@ParameterizedTest
	@ValueSource(strings = { "rate", "delay", "trigger.rate", "trigger.delay" })
	void periodicJobIsNotDueUntilInitialDelayHasPassed(String kind) {
		application(kind + "=PT1H initial-delay=PT20M").run((context) -> {
			JobOperations jobs = context.getBean(JobOperations.class);
			pollAt(START.minus(Duration.ofDays(1)), jobs); // As an earlier instance did.
			assertThat(runsAt(START)).isFalse();
			assertThat(jobs.describe().get(0).nextFireTime()).isBetween(at("00:20").minus(elapsed()).minusMillis(1),
					at("00:20"));
		});
	}

	/** After a restart, the triggers are out of step with the job's history. */
	@ParameterizedTest
	@ValueSource(strings = { "rate=PT1H", "delay=PT1H" })
	void pollStartsPeriodicJobAsSoonAsItIsOverdue(String schedule) {
		application(schedule).run((context) -> {
			JobOperations jobs = context.getBean(JobOperations.class);
			assertThat(runsAt(START)).isTrue();
			assertThat(pollAt(at("00:59"), jobs)).isEmpty();
			Instant overdue = at("01:00:02").plus(elapsed());
			// A poll also leaves the first second after startup to the trigger.
			Submission check = await().until(() -> pollAt(overdue, jobs), (checks) -> !checks.isEmpty()).get(0);
			assertThat(check.fireTimes().get(0)).isBeforeOrEqualTo(START);
			assertThat(runsAt(overdue, check)).isTrue();
		});
	}

	@Test
	void fixedDelayStartsWhenExecutionEnds() {
		this.workTime = Duration.ofMillis(500);
		application("delay=PT1H").run((context) -> {
			Duration before = elapsed();
			assertThat(runsAt(START)).isTrue();
			Duration firingTime = elapsed().minus(before);
			assertThat(context.getBean(JobOperations.class).describe().get(0).nextFireTime())
				.isBetween(at("01:00").plus(this.workTime), at("01:00").plus(firingTime).plusMillis(1));
		});
	}

	@ParameterizedTest
	@CsvSource({ "PT0S, 00:00", "PT20M, 00:20" })
	void oneTimeJobRunsWhenItsTaskFires(String initialDelay, String time) {
		application("initial-delay=" + initialDelay).run((context) -> assertThat(runsAt(at(time))).isTrue());
	}

	/**
	 * Asserts that a premature firing does not run the job, but schedules a check that
	 * does so on time. With several instances, most executions of a delay start this way.
	 */
	private void assertDueAt(Instant time) {
		// A delay counts from the end of the previous execution, which took real time.
		Duration slack = elapsed();
		int submitted = this.scheduler.submissions.size();
		assertThat(runsAt(time.minus(TOO_EARLY))).as("runs before %s", time).isFalse();
		assertThat(this.scheduler.submissions).as("a check for %s", time).hasSize(submitted + 1);
		Submission check = this.scheduler.submissions.get(submitted);
		// The scheduler's clock does not advance.
		Duration checkDelay = Duration.between(START, check.fireTimes().get(0));
		assertThat(checkDelay).isLessThanOrEqualTo(TOO_EARLY.plus(slack));
		assertThat(runsAt(time.plus(slack), check)).as("runs at %s", time).isTrue();
	}

	/** Polls the job, and returns the checks that the poll has scheduled. */
	private List<Submission> pollAt(Instant storeTime, JobOperations jobs) {
		int submitted = this.scheduler.submissions.size();
		this.storeClock.set(storeTime);
		ReflectionTestUtils.invokeMethod(jobs, "poll");
		return this.scheduler.submissions.stream().skip(submitted).toList();
	}

	private boolean runsAt(Instant storeTime) {
		return runsAt(storeTime, this.scheduler.find("job"));
	}

	private boolean runsAt(Instant storeTime, Submission submission) {
		this.calls.clear();
		this.storeClock.set(storeTime);
		submission.task().run();
		return this.calls.contains("job");
	}

	private Duration elapsed() {
		return Duration.ofNanos(System.nanoTime() - this.startNanos);
	}

	/** The application never becomes ready, so only the test polls its jobs. */
	private ApplicationContextRunner application(String schedule) {
		ApplicationContextRunner runner = new ApplicationContextRunner()
			.withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class))
			// Unlike "memory" with the test module, this backs off for a LockStore bean.
			.withPropertyValues("dlock.store=redis")
			.withPropertyValues(Stream.of(schedule.split(" ")).map("schedule."::concat).toArray(String[]::new))
			.withBean(LockStore.class, () -> new InMemoryLockStore(System::nanoTime))
			.withBean(ManualStoreClock.class, () -> this.storeClock)
			.withBean(ScheduledAnnotationBeanPostProcessor.class, this::enableScheduling);
		Consumer<String> work = (method) -> {
			this.calls.add(method);
			Timing.sleep(this.workTime);
		};
		return schedule.startsWith("trigger.")
				? runner.withBean(TriggeredMethods.class, work).withUserConfiguration(PeriodicTriggers.class)
				: runner.withBean(ScheduledMethods.class, work);
	}

	/** With {@code @EnableScheduling}, Spring would use the system clock for delays. */
	private ScheduledAnnotationBeanPostProcessor enableScheduling() {
		ScheduledAnnotationBeanPostProcessor processor = new ScheduledAnnotationBeanPostProcessor();
		processor.setScheduler(this.scheduler);
		return processor;
	}

	private static List<Instant> parse(String times) {
		return Stream.of(times.split(" ")).map(ScheduleTimingTests::at).toList();
	}

	private static Instant at(String time) {
		return START.plusSeconds(LocalTime.parse(time).toSecondOfDay());
	}

	/** Records each submission as a trigger, and runs nothing. */
	static class RecordingScheduler implements TaskScheduler {

		static final ZoneId ZONE = ZoneOffset.of("+05:30");

		final List<Submission> submissions = new CopyOnWriteArrayList<>();

		Submission find(String method) {
			return this.submissions.stream()
				.filter((submission) -> submission.task().toString().endsWith("." + method))
				.findFirst()
				.orElseThrow();
		}

		@Override
		public Clock getClock() {
			return Clock.fixed(START, ZONE);
		}

		@Override
		public ScheduledFuture<?> schedule(Runnable task, Trigger trigger) {
			this.submissions.add(new Submission(task, simulate(trigger)));
			ScheduledFuture<?> future = mock();
			given(future.isDone()).willReturn(true);
			return future;
		}

		@Override
		public ScheduledFuture<?> schedule(Runnable task, Instant startTime) {
			return schedule(task, (context) -> (context.lastCompletion() == null) ? startTime : null);
		}

		@Override
		public ScheduledFuture<?> scheduleAtFixedRate(Runnable task, Instant startTime, Duration period) {
			return schedule(task, periodicTrigger(Duration.between(START, startTime), period, true));
		}

		@Override
		public ScheduledFuture<?> scheduleAtFixedRate(Runnable task, Duration period) {
			return scheduleAtFixedRate(task, START, period);
		}

		@Override
		public ScheduledFuture<?> scheduleWithFixedDelay(Runnable task, Instant startTime, Duration delay) {
			return schedule(task, periodicTrigger(Duration.between(START, startTime), delay, false));
		}

		@Override
		public ScheduledFuture<?> scheduleWithFixedDelay(Runnable task, Duration delay) {
			return scheduleWithFixedDelay(task, START, delay);
		}

		/** Returns up to three fire times, given that an execution takes ten minutes. */
		private List<Instant> simulate(Trigger trigger) {
			SimpleTriggerContext context = new SimpleTriggerContext(getClock());
			List<Instant> times = new ArrayList<>();
			Instant next = trigger.nextExecution(context);
			while (next != null && times.size() < 3) {
				times.add(next);
				context.update(next, next, next.plus(Duration.ofMinutes(10)));
				next = trigger.nextExecution(context);
			}
			return times;
		}

	}

	private static Trigger periodicTrigger(@Nullable Duration initialDelay, Duration period, boolean fixedRate) {
		PeriodicTrigger trigger = new PeriodicTrigger(period);
		trigger.setFixedRate(fixedRate);
		if (initialDelay != null) {
			trigger.setInitialDelay(initialDelay);
		}
		return trigger;
	}

	record Submission(Runnable task, List<Instant> fireTimes) {
	}

	@Retention(RetentionPolicy.RUNTIME)
	@Scheduled(cron = "${schedule.cron:}", zone = "${schedule.zone:}", fixedRateString = "${schedule.rate:}",
			fixedDelayString = "${schedule.delay:}", initialDelayString = "${schedule.initial-delay:}")
	@interface ScheduledByProperties {

	}

	static class ScheduledMethods {

		private final Consumer<String> work;

		ScheduledMethods(Consumer<String> work) {
			this.work = work;
		}

		@SingletonJob("job")
		@ScheduledByProperties
		public void job() {
			this.work.accept("job");
		}

		@ScheduledByProperties
		public void plain() {
			this.work.accept("plain");
		}

	}

	static class TriggeredMethods {

		private final Consumer<String> work;

		TriggeredMethods(Consumer<String> work) {
			this.work = work;
		}

		/** The misfire policy must not affect a fixed rate or delay. */
		@SingletonJob(name = "job", misfire = MisfirePolicy.RUN_ONCE)
		public void job() {
			this.work.accept("job");
		}

		public void plain() {
			this.work.accept("plain");
		}

	}

	static class PeriodicTriggers implements SchedulingConfigurer {

		@Autowired
		TriggeredMethods methods;

		@Autowired
		Environment environment;

		@Override
		public void configureTasks(ScheduledTaskRegistrar tasks) {
			boolean fixedRate = this.environment.containsProperty("schedule.trigger.rate");
			Duration period = duration(fixedRate ? "trigger.rate" : "trigger.delay");
			for (String name : List.of("job", "plain")) {
				tasks.addTriggerTask(
						new ScheduledMethodRunnable(this.methods, ClassUtils.getMethod(TriggeredMethods.class, name)),
						periodicTrigger(duration("initial-delay"), period, fixedRate));
			}
		}

		private @Nullable Duration duration(String property) {
			String value = this.environment.getProperty("schedule." + property);
			return (value != null) ? Duration.parse(value) : null;
		}

	}

}
