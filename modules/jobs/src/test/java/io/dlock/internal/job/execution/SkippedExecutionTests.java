package io.dlock.internal.job.execution;

import java.time.Duration;
import java.util.concurrent.TimeUnit;

import io.dlock.annotation.MisfirePolicy;
import io.dlock.internal.job.definition.TestPolicies;
import io.dlock.internal.job.history.ExecutionRecord;
import io.dlock.internal.job.history.ExecutionRecord.State;
import io.dlock.internal.job.history.JobCancellation;
import io.dlock.internal.job.scheduling.Schedule;
import io.dlock.internal.job.scheduling.TestTasks;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests the count of the scheduled times that are skipped during one long execution. The
 * instance that runs it never polls, so it sees none of the operator's actions.
 */
class SkippedExecutionTests {

	private static final Schedule EVERY_MINUTE = TestFleet.cron("0 * * * * *", "UTC");

	@RegisterExtension
	final TestFleet fleet = new TestFleet();

	private TestInstance runner;

	private TestInstance operator;

	private ExecutionClaim claim;

	@ParameterizedTest
	@CsvSource({ "true, 2.5 11.5 14.5, 5", "true, 10.6 14.6, 13", "true, 0.2 0.4 1.5 2.5 3.5 4.5 5.5 6.5, 14",
			"false, 2.5 11.5 14.5, 5", "false, 10.6 14.6, 13" })
	void timesInAnyPauseAreNotCounted(boolean cron, String changes, int skipped) {
		start(cron);
		boolean paused = false;
		for (String minute : changes.split(" ", -1)) {
			setMinute(Double.parseDouble(minute));
			paused = !paused;
			this.operator.pause(paused);
		}
		endAt(17.1, State.SUCCEEDED);
		assertEnded(State.SUCCEEDED, skipped);
	}

	/** The last time that passes during the cleanup still runs. */
	@ParameterizedTest
	@CsvSource({ "true, 5.6, 4", "true, 9.5, 7", "false, 5.6, 4" })
	void cancelledExecutionIsCounted(boolean cron, double end, int skipped) {
		this.fleet.policy = TestPolicies.of(3, MisfirePolicy.RUN_ONCE);
		start(cron);
		pauseBetween(1.5, 2.5);
		setMinute(5.5);
		assertThat(JobCancellation.cancel(this.operator.claimer.repository(), this.operator.job, "ann")).isTrue();
		endAt(end, State.FAILED);
		assertEnded(State.CANCELLED, skipped);
	}

	@Test
	void storeKeepsOnlyPausesOfLatestExecution() {
		start(true);
		pauseBetween(1.5, 2.5);
		endAt(3.5, State.SUCCEEDED);
		setMinute(4);
		this.claim = this.runner.claim(null).orElseThrow();
		pauseBetween(4.5, 5);
		pauseBetween(6, 7);
		assertThat(this.fleet.metadata()).containsEntry("job pauses", "%s %s-%s\n%s-%s".formatted(millis("PT8M"),
				millis("PT5M30S"), millis("PT6M"), millis("PT7M"), millis("PT8M")));
	}

	private long millis(String sinceMidnight) {
		return this.fleet.time(sinceMidnight).toEpochMilli();
	}

	private void start(boolean cron) {
		Schedule schedule = cron ? EVERY_MINUTE : TestTasks.fixedRate(Duration.ofMinutes(1));
		this.fleet.ttl = Duration.ofHours(1);
		this.runner = this.fleet.start(schedule);
		this.operator = this.fleet.start(schedule);
		setMinute(0);
		this.claim = this.runner.claim(null).orElseThrow();
	}

	private void pauseBetween(double start, double end) {
		setMinute(start);
		this.operator.pause(true);
		setMinute(end);
		this.operator.pause(false);
	}

	/** Sets the store's clock, relative to the first execution at 00:01. */
	private void setMinute(double minute) {
		this.fleet.setTime(Duration.ofSeconds(Math.round(minute * 60)).plusMinutes(1).toString());
	}

	private void endAt(double minute, State state) {
		setMinute(minute);
		long startNanos = System.nanoTime() - TimeUnit.SECONDS.toNanos(Math.round(minute * 60));
		new ExecutionClaim(this.claim.repository(), this.claim.job(), this.claim.task(), this.claim.lease(),
				this.claim.history(), startNanos)
			.end(state, "");
		this.claim.lease().close();
	}

	private void assertEnded(State state, int skipped) {
		await().untilAsserted(() -> {
			assertThat(this.runner.claimer.repository().skippedCount("job")).isEqualTo(skipped);
			assertThat(this.operator.poll().history().executions()).singleElement()
				.returns(state, ExecutionRecord::state)
				.returns(skipped, ExecutionRecord::skipped);
		});
	}

}
