package io.dlock.internal.job.execution;

import java.time.Duration;
import java.time.Instant;
import java.util.Optional;

import io.dlock.internal.job.scheduling.Schedule;
import io.dlock.internal.store.StoreEpoch;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests which cron executions a new instance catches up on under the default policy.
 */
class MissedExecutionTests {

	private static final Schedule AT_TWO = TestFleet.cron("0 0 2 * * *", "UTC");

	@RegisterExtension
	final TestFleet fleet = new TestFleet();

	@ParameterizedTest
	@CsvSource({ "PT2H1S, true", "PT2H9M, true", "PT2H11M, false" })
	void recentExecutionRunsOnce(String deployment, boolean runs) {
		this.fleet.start(AT_TWO);
		assertThat(deployAt(deployment)).isEqualTo(runs ? Optional.of(this.fleet.time("PT2H")) : Optional.empty());
		assertThat(deployAt(deployment)).isEmpty();
	}

	@Test
	void enablingPersistenceAtRuntimeDoesNotPreventCatchUp() {
		TestInstance old = this.fleet.start(AT_TWO);
		this.fleet.setTime("PT2H30S");
		this.fleet.epoch = new StoreEpoch("first", "");
		old.poll(old.task());
		this.fleet.epoch = new StoreEpoch("second", "");
		assertThat(deployAt("PT2H1M")).contains(this.fleet.time("PT2H"));
	}

	@Test
	void firstDeploymentRunsNothing() {
		this.fleet.epoch = StoreEpoch.PERMANENT;
		assertThat(deployAt("PT2H1M")).isEmpty();
		assertThat(deployAt("PT2H2M")).isEmpty();
	}

	@Test
	void executionThatStoreMayHaveLostDoesNotRun() {
		this.fleet.start(AT_TWO);
		this.fleet.takeSnapshot();
		assertThat(deployAt("PT2H1S")).isPresent();
		this.fleet.crash();
		assertThat(deployAt("PT2H1M")).isEmpty();
		assertThat(deployAt("PT2H2M")).isEmpty();
	}

	@Test
	void restartBeforeScheduledTimeDoesNotPreventCatchUp() {
		TestInstance old = this.fleet.start(AT_TWO);
		this.fleet.setTime("PT1H59M");
		this.fleet.crash();
		old.poll(old.task());
		assertThat(deployAt("PT2H1M")).isPresent();
	}

	@ParameterizedTest
	@CsvSource({ "'', true", "former master, false", ", false" })
	void durableStoreCatchesUpUnlessItFailedOverOrIsUnknown(@Nullable String datasetId, boolean runs) {
		this.fleet.epoch = new StoreEpoch("first", "");
		this.fleet.start(AT_TWO);
		this.fleet.epoch = new StoreEpoch("second", datasetId);
		assertThat(deployAt("PT2H1M").isPresent()).isEqualTo(runs);
	}

	@Test
	void executionThatPauseSuppressedDoesNotRun() {
		TestInstance old = this.fleet.start(AT_TWO);
		old.pause(true);
		assertThat(deployAt("PT2H1M")).isEmpty();
		old.pause(false);
		assertThat(deployAt("PT2H2M")).isEmpty();
	}

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void changedScheduleRunsNothing(boolean reverted) {
		if (reverted) {
			this.fleet.start(AT_TWO);
		}
		this.fleet.setTime("PT30M");
		this.fleet.start(TestFleet.cron("0 0 1 * * *", "UTC"));
		assertThat(deployAt("PT2H1M")).isEmpty();
		assertThat(deployAt("PT2H2M")).isEmpty();
		assertThat(deployAt("PT26H1M")).contains(this.fleet.time("PT26H"));
	}

	private Optional<Instant> deployAt(String time) {
		this.fleet.setTime(time);
		TestInstance instance = this.fleet.start(AT_TWO);
		this.fleet.advance(Duration.ofSeconds(1));
		return instance.run();
	}

}
