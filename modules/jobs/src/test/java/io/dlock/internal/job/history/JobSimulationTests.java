package io.dlock.internal.job.history;

import java.util.List;
import java.util.stream.LongStream;

import io.dlock.annotation.MisfirePolicy;
import io.dlock.internal.job.definition.JobPolicy;
import io.dlock.internal.job.definition.TestPolicies;
import io.dlock.internal.job.history.JobSimulation.Bug;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.EnumSource.Mode;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Checks the guarantees of scheduled jobs in random runs of the {@link JobSimulation}.
 */
class JobSimulationTests {

	private static final int SIMULATIONS = Integer.getInteger("simulations", 50);

	@ParameterizedTest
	@CsvSource({ "0, SKIP, 20, false", "3, RUN_ONCE, 20, false", "0, SKIP, 800, false", "3, RUN_ONCE, 800, false",
			"0, SKIP, 20, true", "3, RUN_ONCE, 20, true", "0, RUN_ONCE, 20, false", "3, SKIP, 20, false" })
	void guaranteesHoldInRandomSimulations(int maxRetries, MisfirePolicy misfire, int clockSkew, boolean chaotic) {
		JobPolicy policy = TestPolicies.of(maxRetries, misfire);
		int starts = 0;
		for (long seed = 0; seed < SIMULATIONS; seed++) {
			JobSimulation simulation = new JobSimulation(Bug.NONE, chaotic, policy, clockSkew, seed);
			assertThat(simulation.run()).as(() -> String.join("\n", simulation.log)).isEmpty();
			starts += simulation.starts.size();
		}
		assertThat(starts).isGreaterThan(15 * SIMULATIONS);
	}

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void seedReproducesSimulation(boolean chaotic) {
		for (long seed = 0; seed < SIMULATIONS / 5; seed++) {
			assertThat(logOf(seed, chaotic)).hasSizeGreaterThan(15).isEqualTo(logOf(seed, chaotic));
		}
	}

	private static List<String> logOf(long seed, boolean chaotic) {
		JobPolicy policy = TestPolicies.of(3, MisfirePolicy.RUN_ONCE);
		JobSimulation simulation = new JobSimulation(Bug.NONE, chaotic, policy, 20, seed);
		simulation.run();
		return simulation.log;
	}

	@ParameterizedTest
	@EnumSource(mode = Mode.EXCLUDE, names = "NONE")
	@Tag("slow")
	void simulationDetectsInjectedBug(Bug bug) {
		assertThat(LongStream.range(0, 100)
			.mapToObj((seed) -> new JobSimulation(bug, false, TestPolicies.defaults(), 20, seed).run()))
			.anyMatch((violations) -> !violations.isEmpty());
	}

}
