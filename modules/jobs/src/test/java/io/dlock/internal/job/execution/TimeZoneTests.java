package io.dlock.internal.job.execution;

import java.time.Duration;
import java.time.ZoneOffset;
import java.util.Optional;

import io.dlock.internal.job.history.ExecutionRecord.State;
import io.dlock.internal.job.scheduling.JobTask;
import io.dlock.internal.job.scheduling.TestTasks;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

import org.springframework.scheduling.support.CronTrigger;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for cron expressions without a zone on instances in different time zones.
 */
class TimeZoneTests {

	private static final String AT_NOON = "0 0 12 * * *";

	@RegisterExtension
	final TestFleet fleet = new TestFleet();

	@ParameterizedTest
	@CsvSource({ "Asia/Tokyo, 3, UTC, 12", "GMT+01:00, 11, GMT-05:00, 17", "GMT+11:00, 1, GMT-11:00, 23" })
	void dailyJobRunsOncePerDay(String eastZone, int eastHour, String westZone, int westHour) {
		TestInstance east = start(AT_NOON, eastZone);
		TestInstance west = start(AT_NOON, westZone);
		assertThat(runsAt(east, eastHour)).isTrue();
		assertThat(runsAt(west, westHour)).isFalse();
		assertThat(runsAt(west, 24 + westHour)).as("the eastern instance has stopped").isTrue();
		assertThat(runsAt(east, 48 + eastHour)).isTrue();
		assertThat(runsAt(west, 48 + westHour)).isFalse();
	}

	@Test
	void deploymentThatChangesZoneDoesNotRepeatExecutionEvenIfStoreCrashes() {
		assertThat(runsAt(start(AT_NOON, "Asia/Tokyo"), 3)).isTrue();
		TestInstance moved = start(AT_NOON, "UTC");
		this.fleet.crash();
		moved.poll(moved.task());
		assertThat(runsAt(moved, 12)).isFalse();
		assertThat(moved.poll().firstDueTime(moved.task())).as("not overdue").isEqualTo(this.fleet.time("PT36H"));
		assertThat(runsAt(moved, 36)).isTrue();
	}

	/** Noon has passed in Tokyo at 03:00 UTC, and in the former zone at 12:00. */
	@ParameterizedTest
	@CsvSource({ "Asia/Tokyo, PT8H, PT3H", "Asia/Tokyo, PT12H9M, PT3H", "Etc/UTC, PT12H9M, PT12H",
			"Asia/Tokyo, PT13H," })
	void newZoneTakesOverExecutionOfFormerZone(String zone, String deployment, @Nullable String expected) {
		TestInstance former = start(AT_NOON, "UTC");
		this.fleet.setTime(deployment);
		TestInstance moved = start(AT_NOON, zone);
		assertThat(moved.run()).isEqualTo(Optional.ofNullable(expected).map(this.fleet::time));
		assertThat(moved.run()).isEmpty();
		if (deployment.equals("PT8H")) {
			assertThat(runsAt(former, 12)).isFalse();
		}
	}

	@Test
	void formerZoneDoesNotProlongCatchUpOnLaterDays() {
		start(AT_NOON, "UTC");
		assertThat(runsAt(start(AT_NOON, "Asia/Tokyo"), 3)).isTrue();
		this.fleet.setTime("PT32H");
		assertThat(start(AT_NOON, "Asia/Tokyo").run()).isEmpty();
	}

	@Test
	void manualExecutionsDoNotDisplaceScheduledOne() {
		TestInstance east = start(AT_NOON, "Asia/Tokyo");
		assertThat(runsAt(east, 3)).isTrue();
		for (int i = 0; i < 20; i++) {
			this.fleet.advance(Duration.ofMinutes(1));
			ExecutionClaim manual = east.claim("ann").orElseThrow();
			manual.end(State.SUCCEEDED, "");
			manual.lease().close();
		}
		assertThat(runsAt(start(AT_NOON, "UTC"), 12)).isFalse();
	}

	@Test
	void frequentJobIsNotSuspendedByChangeOfZone() {
		assertThat(runsAt(start("0 0 */2 * * *", "Asia/Tokyo"), 3)).isTrue();
		assertThat(runsAt(start("0 0 */2 * * *", "UTC"), 4)).isTrue();
	}

	@Test
	void explicitZoneIsIndependent() {
		assertThat(runsAt(start(AT_NOON, "Asia/Tokyo"), 3)).isTrue();
		assertThat(runsAt(this.fleet.start(TestTasks.triggeredBy(new CronTrigger(AT_NOON, ZoneOffset.UTC))), 12))
			.isTrue();
	}

	/** The other schedule fires at noon in Tokyo, where the job once ran. */
	@Test
	void otherScheduleOfJobIsNotMistakenForOtherZone() {
		start(AT_NOON, "Asia/Tokyo");
		TestInstance instance = start("0 0 3 * * *", "UTC");
		JobTask early = instance.task();
		assertThat(runsAt(instance, 3)).isTrue();
		instance.schedule = TestFleet.cron(AT_NOON, "UTC");
		instance.poll(early, instance.task());
		assertThat(runsAt(instance, 12)).isTrue();
	}

	private TestInstance start(String expression, String zone) {
		return this.fleet.start(TestFleet.cron(expression, zone));
	}

	/** Fires a trigger slightly early, which is within the tolerance. */
	private boolean runsAt(TestInstance instance, int hour) {
		this.fleet.setTime("PT" + hour + "H-0.5S");
		return instance.run().filter(this.fleet.time("PT" + hour + "H")::equals).isPresent();
	}

}
