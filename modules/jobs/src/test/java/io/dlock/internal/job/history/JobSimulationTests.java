package io.dlock.internal.job.history;

import java.util.List;
import java.util.stream.LongStream;

import io.dlock.annotation.MisfirePolicy;
import io.dlock.internal.job.definition.JobPolicy;
import io.dlock.internal.job.definition.TestPolicies;
import io.dlock.internal.job.history.JobSimulation.Bug;
import io.dlock.internal.job.history.JobSimulation.Faults;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.EnumSource.Mode;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Checks the guarantees of scheduled jobs in random runs of the {@link JobSimulation}.
 */
class JobSimulationTests {

	private static final int SIMULATIONS = Integer.getInteger("simulations", 50);

	@ParameterizedTest
	@CsvSource({ "0, SKIP, 20, INSTANCES", "3, RUN_ONCE, 20, INSTANCES", "0, SKIP, 800, INSTANCES",
			"3, RUN_ONCE, 800, INSTANCES", "0, SKIP, 20, CHAOS", "3, RUN_ONCE, 20, CHAOS", "0, RUN_ONCE, 20, INSTANCES",
			"3, SKIP, 20, INSTANCES", "0, SKIP, 20, RESTARTS", "0, RUN_ONCE, 20, RESTARTS", "3, SKIP, 20, RESTARTS" })
	void guaranteesHoldInRandomSimulations(int maxRetries, MisfirePolicy misfire, int clockSkew, Faults faults) {
		JobPolicy policy = TestPolicies.of(maxRetries, misfire);
		int starts = 0;
		int caughtUp = 0;
		for (long seed = 0; seed < SIMULATIONS; seed++) {
			JobSimulation simulation = new JobSimulation(Bug.NONE, faults, policy, clockSkew, seed);
			assertThat(simulation.run()).as(() -> String.join("\n", simulation.log)).isEmpty();
			starts += simulation.starts.size();
			caughtUp += simulation.caughtUp;
		}
		assertThat(starts).isGreaterThan(15 * SIMULATIONS);
		if (faults == Faults.RESTARTS) {
			assertThat(caughtUp).as("executions that a deployment would have lost").isGreaterThan(SIMULATIONS / 2);
		}
	}

	@ParameterizedTest
	@EnumSource
	void seedReproducesSimulation(Faults faults) {
		for (long seed = 0; seed < SIMULATIONS / 5; seed++) {
			assertThat(logOf(seed, faults)).hasSizeGreaterThan(15).isEqualTo(logOf(seed, faults));
		}
	}

	private static List<String> logOf(long seed, Faults faults) {
		JobPolicy policy = TestPolicies.of(3, MisfirePolicy.RUN_ONCE);
		JobSimulation simulation = new JobSimulation(Bug.NONE, faults, policy, 20, seed);
		simulation.run();
		return simulation.log;
	}

	@ParameterizedTest
	@EnumSource(mode = Mode.EXCLUDE, names = "NONE")
	@Tag("slow")
	void simulationDetectsInjectedBug(Bug bug) {
		assertThat(LongStream.range(0, 100)
			.mapToObj((seed) -> new JobSimulation(bug, Faults.RESTARTS, TestPolicies.defaults(), 20, seed).run()))
			.anyMatch((violations) -> !violations.isEmpty());
	}

}
