package io.dlock.internal.job.history;

import java.time.Duration;
import java.time.Instant;
import java.time.LocalTime;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;

import io.dlock.annotation.MisfirePolicy;
import io.dlock.internal.job.definition.JobPolicy;
import io.dlock.internal.job.definition.TestPolicies;
import io.dlock.internal.job.history.ExecutionRecord.State;
import io.dlock.internal.job.scheduling.Schedule;
import io.dlock.internal.job.scheduling.TestTasks;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.scheduling.support.CronTrigger;

import static io.dlock.internal.job.history.TestHistories.history;
import static io.dlock.internal.job.history.TestHistories.time;
import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link ExecutionPlanner}. The job runs on the hour, or with a fixed rate or
 * delay of one hour. The tables use the notation of {@link TestHistories}.
 */
class ExecutionPlannerTests {

	private static final Duration HOUR = Duration.ofHours(1);

	private static final JobPolicy RETRY_AND_CATCH_UP = TestPolicies.of(3, MisfirePolicy.RUN_ONCE);

	/**
	 * The columns are the history, the type of schedule, the start of the instance, the
	 * current time, and the results for the default policy and for three retries with
	 * catch-up.
	 */
	@ParameterizedTest(name = "{0}")
	@CsvSource(delimiter = '|',
			textBlock = """
					new job at its first time               |                                          | cron  | 11:30 | 12:00 | run 12:00  | run 12:00
					new job has missed nothing              |                                          | cron  | 12:05 | 12:10 | next 13:00 | next 13:00
					scheduled time runs once                | SUCCEEDED 1 12:00                        | cron  | 11:30 | 12:00 | next 13:00 | next 13:00
					trigger fires early                     | SUCCEEDED 1 11:00                        | cron  | 11:30 | 11:40 | next 12:00 | next 12:00
					trigger fires late                      | SUCCEEDED 1 11:00                        | cron  | 11:30 | 12:40 | run 12:00  | run 12:00
					execution started slightly early        | SUCCEEDED 1 12:00 11:59 11:59            | cron  | 11:30 | 12:00 | next 13:00 | next 13:00
					store clock is set back                 | SUCCEEDED 1 12:00                        | cron  | 11:30 | 11:59 | next 13:00 | next 13:00
					clock was hours ahead                   | SUCCEEDED 1 16:00                        | cron  | 11:30 | 12:00 | run 12:00  | run 12:00
					clock was ahead for hours               | SUCCEEDED 1 15:00; SUCCEEDED 1 14:00; SUCCEEDED 1 13:00; SUCCEEDED 1 12:00 | cron  | 11:30 | 13:00 | run 13:00  | run 13:00
					clock jumped ahead during execution     | SUCCEEDED 1 11:00 11:00 16:00            | cron  | 11:30 | 12:00 | run 12:00  | run 12:00
					clock was ahead at a failure            | FAILED 1 16:00; SUCCEEDED 1 12:00        | cron  | 12:05 | 12:10 | next 13:00 | run 16:00 #2
					clock was ahead at a retried failure    | SUCCEEDED 2 16:00 12:10 12:10; SUCCEEDED 1 12:00 | cron  | 12:05 | 13:00 | run 13:00  | run 13:00
					clock was ahead, then a time is missed  | SUCCEEDED 1 16:00; SUCCEEDED 1 12:00     | cron  | 13:30 | 13:40 | next 14:00 | run 13:00
					clock was ahead, fixed rate             | SUCCEEDED 1 16:00                        | every | 11:30 | 12:00 | run 12:00  | run 12:00
					clock was ahead, fixed delay            | SUCCEEDED 1 16:00                        | after | 11:30 | 12:00 | run 12:00  | run 12:00
					clock is set back, fixed rate           | SUCCEEDED 1 12:03                        | every | 11:30 | 12:00 | next 13:03 | next 13:03
					next time is due                        | SUCCEEDED 1 12:00                        | cron  | 12:30 | 13:00 | run 13:00  | run 13:00
					execution is still running              | RUNNING 1 12:00                          | cron  | 12:30 | 13:00 | next 14:00 | next 14:00
					time during the execution is skipped    | SUCCEEDED 1 12:00 12:00 13:10            | cron  | 11:30 | 13:30 | next 14:00 | next 14:00
					no instance was running                 | SUCCEEDED 1 12:00                        | cron  | 13:30 | 13:40 | next 14:00 | run 13:00
					store was unavailable                   | SUCCEEDED 1 12:00                        | cron  | 12:30 | 15:40 | run 15:00  | run 15:00
					execution failed                        | FAILED 1 12:00                           | cron  | 12:05 | 12:10 | next 13:00 | run 12:00 #2
					backoff after first failure             | FAILED 1 12:00 12:00 12:01               | cron  | 12:01 | 12:01 | next 13:00 | next 12:01:10
					backoff after second failure            | FAILED 2 12:00 12:01 12:02               | cron  | 12:02 | 12:02 | next 13:00 | next 12:03
					backoff is capped                       | FAILED 3 12:00 12:04 12:05               | cron  | 12:05 | 12:05 | next 13:00 | next 12:11
					retries are exhausted                   | FAILED 4 12:00                           | cron  | 12:05 | 12:30 | next 13:00 | next 13:00
					job ruled out retries                   | ABANDONED 1 12:00                        | cron  | 12:05 | 12:30 | next 13:00 | next 13:00
					next time ends the retries              | FAILED 2 12:00                           | cron  | 12:30 | 13:00 | run 13:00  | run 13:00
					next time precedes the retry            | FAILED 3 12:00 12:50 12:58               | cron  | 12:58 | 12:58 | next 13:00 | next 13:00
					failure does not cover later times      | FAILED 2 12:00 12:50 13:10               | cron  | 13:05 | 13:10 | next 14:00 | run 13:00
					execution was cancelled                 | CANCELLED 1 12:00                        | cron  | 12:05 | 12:10 | next 13:00 | next 13:00
					manual execution was cancelled          | CANCELLED 0 11:50 11:50 12:05            | cron  | 11:30 | 12:10 | next 13:00 | next 13:00
					cancelled manual execution ends retries | CANCELLED 0 12:10; FAILED 1 12:00        | cron  | 12:05 | 12:20 | next 13:00 | next 13:00
					manual failure keeps retries            | FAILED 0 12:10; FAILED 1 12:00           | cron  | 12:05 | 12:20 | next 13:00 | run 12:00 #2
					manual success ends retries             | SUCCEEDED 0 12:10; FAILED 1 12:00        | cron  | 12:05 | 12:20 | next 13:00 | next 13:00
					manual failure covers no time           | FAILED 0 12:10                           | cron  | 12:05 | 12:20 | next 13:00 | run 12:00
					execution was interrupted               | INTERRUPTED 1 12:00                      | cron  | 12:05 | 12:10 | next 13:00 | run 12:00
					next time replaces a restart            | INTERRUPTED 1 12:00                      | cron  | 12:30 | 13:00 | run 13:00  | run 13:00
					two interruptions are free              | INTERRUPTED 1 12:00; INTERRUPTED 1 12:00 | cron  | 12:00 | 12:00 | next 13:00 | run 12:00
					third interruption is a failure         | INTERRUPTED 1 12:00; INTERRUPTED 1 12:00; INTERRUPTED 1 12:00 | cron  | 12:00 | 12:00 | next 13:00 | next 12:00:10
					fourth interruption is a failure        | INTERRUPTED 2 12:00; INTERRUPTED 1 12:00; INTERRUPTED 1 12:00; INTERRUPTED 1 12:00 | cron  | 12:00 | 12:05 | next 13:00 | run 12:00 #3
					interruptions exhaust the retries       | INTERRUPTED 4 12:00; INTERRUPTED 3 12:00; INTERRUPTED 2 12:00 | cron  | 12:00 | 12:30 | next 13:00 | next 13:00
					new job with fixed rate                 |                                          | every | 12:00 | 12:10 | run 12:10  | run 12:10
					fixed rate during initial delay         | SUCCEEDED 1 11:00                        | every | 12:20 | 12:10 | next 12:20 | next 12:20
					fixed rate is not due                   | SUCCEEDED 1 12:00                        | every | 12:20 | 12:30 | next 13:00 | next 13:00
					fixed rate is still running             | RUNNING 1 12:00                          | every | 12:20 | 13:10 | next 13:00 | next 13:00
					fixed rate was interrupted              | INTERRUPTED 1 12:00                      | every | 12:20 | 12:30 | next 13:00 | run 12:00
					fixed rate is due                       | SUCCEEDED 1 12:00                        | every | 12:20 | 13:00 | run 13:00  | run 13:00
					slightly late rate keeps its cadence    | SUCCEEDED 1 12:00                        | every | 12:20 | 13:20 | run 13:00  | run 13:00
					very late rate starts a new cadence     | SUCCEEDED 1 12:00                        | every | 12:20 | 13:40 | run 13:40  | run 13:40
					fixed rate was cancelled                | CANCELLED 1 12:00 12:00 13:10            | every | 12:20 | 13:10 | next 14:10 | next 14:10
					fixed rate is cancelling                | CANCELLING 1 12:00 12:00 13:10           | every | 12:20 | 13:10 | next 14:10 | next 14:10
					fixed delay counts from the end         | SUCCEEDED 1 12:00 12:00 12:30            | after | 12:20 | 13:10 | next 13:30 | next 13:30
					fixed delay has elapsed                 | SUCCEEDED 1 12:00 12:00 12:30            | after | 12:20 | 13:30 | run 13:30  | run 13:30
					""")
	void nextFollowsHistoryAndSchedule(String name, @Nullable String executions, String schedule, String since,
			String now, String next, String nextWithRetries) {
		JobHistory history = history(executions);
		assertThat(next(history, schedule, TestPolicies.defaults(), JobPause.NONE, since, now)).isEqualTo(next);
		assertThat(next(history, schedule, RETRY_AND_CATCH_UP, JobPause.NONE, since, now)).isEqualTo(nextWithRetries);
	}

	@ParameterizedTest(name = "{0}")
	@CsvSource(delimiter = '|',
			textBlock = """
					# case                     | history                       | type  | start | now   | neither    | retries      | RUN_ONCE   | both
					missed time                | SUCCEEDED 1 12:00             | cron  | 13:30 | 13:40 | next 14:00 | next 14:00   | run 13:00  | run 13:00
					several missed times       | SUCCEEDED 1 12:00             | cron  | 15:30 | 15:40 | next 16:00 | next 16:00   | run 15:00  | run 15:00
					outage of the store        | SUCCEEDED 1 12:00             | cron  | 11:30 | 15:40 | run 15:00  | run 15:00    | run 15:00  | run 15:00
					failure                    | FAILED 1 12:00                | cron  | 12:05 | 12:10 | next 13:00 | run 12:00 #2 | next 13:00 | run 12:00 #2
					interruption               | INTERRUPTED 1 12:00           | cron  | 12:05 | 12:10 | next 13:00 | run 12:00    | next 13:00 | run 12:00
					failure, missed time       | FAILED 1 12:00                | cron  | 15:30 | 15:40 | next 16:00 | next 16:00   | run 15:00  | run 15:00
					interruption, missed time  | INTERRUPTED 1 12:00           | cron  | 13:30 | 13:40 | next 14:00 | next 14:00   | run 13:00  | run 13:00
					failure after next time    | FAILED 1 12:00 12:00 13:10    | cron  | 11:30 | 13:20 | next 14:00 | run 12:00 #2 | run 13:00  | run 13:00
					success after next time    | SUCCEEDED 1 12:00 12:00 13:10 | cron  | 11:30 | 13:20 | next 14:00 | next 14:00   | next 14:00 | next 14:00
					missed fixed rate          | SUCCEEDED 1 12:00             | every | 15:40 | 15:40 | run 15:40  | run 15:40    | run 15:40  | run 15:40
					old failure, initial delay | FAILED 1 12:00                | every | 15:50 | 15:40 | next 15:50 | next 15:50   | next 15:50 | next 15:50
					""")
	void nextAppliesRetryAndMisfirePoliciesIndependently(String name, String executions, String schedule, String since,
			String now, String neither, String retries, String runOnce, String both) {
		List<JobPolicy> policies = List.of(TestPolicies.defaults(), TestPolicies.retrying(3),
				TestPolicies.of(0, MisfirePolicy.RUN_ONCE), RETRY_AND_CATCH_UP);
		assertThat(policies).map((policy) -> next(history(executions), schedule, policy, JobPause.NONE, since, now))
			.containsExactly(neither, retries, runOnce, both);
	}

	@ParameterizedTest(name = "{0}")
	@CsvSource(delimiter = '|', textBlock = """
			not capped at a tenth of the period | FAILED 1 12:00 12:00 12:01      | PT20M | next 12:21
			same for later attempts             | FAILED 3 12:00 12:00 12:01      | PT1S  | next 12:01:01
			zero                                | FAILED 1 12:00 12:00 12:01      | PT0S  | run 12:00 #2
			beyond the next scheduled time      | FAILED 1 12:00 12:00 12:01      | PT2H  | next 13:00
			not applied to an interruption      | INTERRUPTED 1 12:00 12:00 12:01 | PT20M | run 12:00
			""")
	void nextWhenRetryDelayIsSetUsesFixedDelay(String name, String executions, Duration delay, String expected) {
		JobPolicy policy = TestPolicies.retrying(3, delay);
		assertThat(next(history(executions), "cron", policy, JobPause.NONE, "11:30", "12:01")).isEqualTo(expected);
	}

	@Test
	void nextWhenExecutionCrashedMeasuresRetryDelayFromDetection() {
		JobPolicy policy = TestPolicies.retrying(3, Duration.ofMinutes(5));
		ExecutionPlan next = new ExecutionPlanner(schedule("cron"), policy, JobPause.NONE)
			.next(history("FAILED 1 12:00 12:00 ?"), time("11:30"), time("12:31"), time("12:30"));
		assertThat(next.dueAt()).isEqualTo(time("12:35"));
	}

	/** The fourth column is the time of the resumption. */
	@ParameterizedTest(name = "{0}")
	@CsvSource(delimiter = '|',
			textBlock = """
					times during the pause are skipped      | SUCCEEDED 1 12:00               | cron  | 15:20 | 15:21 | next 16:00 | next 16:00
					next time is due                        | SUCCEEDED 1 12:00               | cron  | 15:20 | 16:00 | run 16:00  | run 16:00
					earlier failure is not retried          | FAILED 1 12:00 12:00 12:01      | cron  | 12:02 | 12:10 | next 13:00 | next 13:00
					failure after resumption, earlier start | FAILED 1 12:00 12:00 12:05      | cron  | 12:02 | 12:10 | next 13:00 | next 13:00
					later execution is retried              | FAILED 1 13:00 13:00 13:01      | cron  | 12:02 | 13:10 | next 14:00 | run 13:00 #2
					earlier interruption is not restarted   | INTERRUPTED 1 12:00 12:00 12:01 | cron  | 12:02 | 12:10 | next 13:00 | next 13:00
					execution is still running              | RUNNING 1 12:00                 | cron  | 13:20 | 13:30 | next 14:00 | next 14:00
					manual failure during the pause         | FAILED 0 14:10; FAILED 1 12:00  | cron  | 15:20 | 15:21 | next 16:00 | next 16:00
					time is missed after resumption         | SUCCEEDED 1 12:00               | cron  | 15:20 | 17:10 | next 18:00 | run 17:00
					fixed rate was due during the pause     | SUCCEEDED 1 12:00               | every | 15:20 | 15:21 | next 16:20 | next 16:20
					fixed rate is due a period later        | SUCCEEDED 1 12:00               | every | 15:20 | 16:20 | run 16:20  | run 16:20
					fixed rate was not due                  | SUCCEEDED 1 12:00               | every | 12:20 | 12:30 | next 13:00 | next 13:00
					fixed delay was due during the pause    | SUCCEEDED 1 12:00 12:00 12:30   | after | 15:20 | 15:21 | next 16:20 | next 16:20
					fixed delay was not due                 | SUCCEEDED 1 12:00 12:00 12:30   | after | 13:00 | 13:10 | next 13:30 | next 13:30
					new job with fixed rate                 |                                 | every | 15:20 | 15:21 | next 16:20 | next 16:20
					clock was hours ahead                   | SUCCEEDED 1 12:00               | cron  | 20:00 | 13:00 | run 13:00  | run 13:00
					""")
	void nextAfterResumptionSkipsEarlierTimes(String name, @Nullable String executions, String schedule, String resumed,
			String now, String next, String nextWithRetries) {
		JobHistory history = history(executions);
		JobPause pause = new JobPause(false, time(resumed), "ann");
		String instanceStart = now.equals("17:10") ? "17:05" : "11:30";
		assertThat(next(history, schedule, TestPolicies.defaults(), pause, instanceStart, now)).isEqualTo(next);
		assertThat(next(history, schedule, RETRY_AND_CATCH_UP, pause, instanceStart, now)).isEqualTo(nextWithRetries);
		JobPause paused = new JobPause(true, time(resumed), "ann");
		assertThat(new ExecutionPlanner(schedule(schedule), RETRY_AND_CATCH_UP, paused).next(history,
				time(instanceStart), time(now)))
			.isEqualTo(ExecutionPlan.NEVER);
	}

	@ParameterizedTest
	@CsvSource(delimiter = '|', textBlock = """
			                  | 12:10
			SUCCEEDED 1 12:00 | 12:10
			SUCCEEDED 1 12:15 | 12:15
			""")
	void manualExecutionDoesNotPrecedeLatestScheduledTime(@Nullable String executions, String scheduledTime) {
		assertThat(ExecutionPlanner.manual(history(executions), time("12:10")).scheduledTime())
			.isEqualTo(time(scheduledTime));
	}

	/** Each history is followed by a failed manual execution every minute. */
	@ParameterizedTest
	@ValueSource(strings = { "FAILED 1 12:00", "FAILED 1 12:00; SUCCEEDED 1 11:00", "FAILED 1 12:00 12:00 ?",
			"FAILED 4 12:00; FAILED 3 12:00", "ABANDONED 0 12:05; FAILED 1 12:00", "CANCELLED 0 12:05; FAILED 1 12:00",
			"INTERRUPTED 4 12:00 12:04; INTERRUPTED 3 12:00 12:03; INTERRUPTED 2 12:00 12:02" })
	void nextAfterManualFailuresIsUnaffectedByTrimming(String executions) {
		JobHistory trimmed = history(executions);
		List<ExecutionRecord> complete = new ArrayList<>(trimmed.executions());
		for (int minute = 10; minute < 30; minute++) {
			Instant now = time("12:" + minute);
			trimmed = execute(trimmed, ExecutionPlanner.manual(trimmed, now), now, State.FAILED);
			complete.add(0, trimmed.executions().get(0));
			assertSamePlans(trimmed, complete, JobPause.NONE, now);
		}
	}

	@Test
	void nextAfterRandomExecutionsIsUnaffectedByTrimming() {
		Random random = new Random(1);
		List<State> states = List.of(State.values());
		JobHistory trimmed = JobHistory.EMPTY;
		List<ExecutionRecord> complete = new ArrayList<>();
		JobPause pause = JobPause.NONE;
		Instant now = time("12:00");
		for (int i = 0; i < 1000; i++) {
			now = now.plusSeconds(1 + random.nextInt(180));
			ExecutionPlan plan = ExecutionPlanner.manual(trimmed, now);
			State state = State.FAILED;
			if (random.nextInt(8) == 0) {
				plan = new ExecutionPlan(now, now, random.nextInt(5));
				state = random.nextBoolean() ? State.INTERRUPTED : states.get(random.nextInt(states.size()));
			}
			if (random.nextInt(50) == 0) {
				pause = new JobPause(false, now, "ann");
			}
			trimmed = execute(trimmed, plan, now, state);
			complete.add(0, trimmed.executions().get(0));
			assertSamePlans(trimmed, complete, pause, now);
			assertThat(trimmed.executions()).hasSizeLessThanOrEqualTo(JobHistory.MAX_EXECUTIONS);
		}
	}

	private static JobHistory execute(JobHistory history, ExecutionPlan plan, Instant now, State outcome) {
		JobHistory started = history.withStarted(plan, now, "a", "");
		return started.withLatest(started.executions().get(0).with(outcome, Duration.ofSeconds(1), ""));
	}

	private static void assertSamePlans(JobHistory trimmed, List<ExecutionRecord> complete, JobPause pause,
			Instant now) {
		Instant since = time("10:30");
		for (String schedule : List.of("cron", "every", "after")) {
			for (JobPolicy policy : List.of(TestPolicies.defaults(), TestPolicies.retrying(3), RETRY_AND_CATCH_UP)) {
				ExecutionPlanner planner = new ExecutionPlanner(schedule(schedule), policy, pause);
				assertThat(planner.next(trimmed, since, now)).as("%s with %s at %s", schedule, policy, now)
					.isEqualTo(planner.next(new JobHistory(0, complete), since, now));
			}
		}
	}

	/** With catch-up, fire times count from when any instance first saw the job. */
	private static String next(JobHistory history, String schedule, JobPolicy policy, JobPause pause, String since,
			String time) {
		boolean catchesUp = policy.catchesUp() && schedule.equals("cron") && !history.executions().isEmpty();
		Instant now = time(time);
		ExecutionPlan next = new ExecutionPlanner(schedule(schedule), policy, pause).next(history,
				catchesUp ? Instant.EPOCH : time(since), now);
		return history.isDue(next, now)
				? "run " + text(next.scheduledTime()) + ((next.attempt() > 1) ? " #" + next.attempt() : "")
				: "next " + text(next.dueAt());
	}

	private static Schedule schedule(String kind) {
		return switch (kind) {
			case "cron" -> TestTasks.triggeredBy(new CronTrigger("0 0 * * * *", ZoneOffset.UTC));
			case "every" -> TestTasks.fixedRate(HOUR);
			default -> TestTasks.fixedDelay(HOUR);
		};
	}

	private static String text(Instant time) {
		return LocalTime.ofInstant(time, ZoneOffset.UTC).toString();
	}

}
