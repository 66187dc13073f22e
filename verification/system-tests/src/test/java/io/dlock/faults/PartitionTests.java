package io.dlock.faults;

import java.time.Duration;

import io.dlock.faults.RecordedWork.Kind;
import io.dlock.faults.RecordedWork.State;
import io.dlock.faults.RecordedWork.Work;
import io.dlock.testing.PrivateNetwork;
import io.dlock.testing.PrivateNetwork.Scenario;
import io.dlock.testing.RedisServer;
import io.dlock.testing.Timing;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for a network partition that cuts off a Sentinel master together with its
 * sentinel and an instance. They check the work of the application, not its leases, and
 * print what they have measured.
 *
 * @see Zones
 */
@Tag("slow")
class PartitionTests {

	private static final String WITHOUT_CONFIRMATION = "dlock.replicas.min-acks=0";

	@Test
	@Tag("weekly")
	void workDoesNotOverlapWithRecommendedSettings() throws Exception {
		PrivateNetwork.run(RecommendedSettings.class);
	}

	@Test
	@Tag("valkey")
	@Tag("oldest")
	void workDoesNotOverlapWithRedisDefaultsAndSpringDataAddress() throws Exception {
		PrivateNetwork.run(RedisDefaults.class);
	}

	@Test
	@Tag("weekly")
	void callsOverlapWithoutConfirmationDespiteMinReplicas() throws Exception {
		PrivateNetwork.run(MinReplicasWithoutConfirmation.class);
	}

	@Test
	@Tag("weekly")
	void allWorkOverlapsWithoutConfirmationWithRedisDefaults() throws Exception {
		PrivateNetwork.run(RedisDefaultsWithoutConfirmation.class);
	}

	@Test
	void heldLocksSurviveShortPartition() throws Exception {
		PrivateNetwork.run(ShortPartition.class);
	}

	/** A documented exception to the guarantee. */
	@Test
	void callsOverlapForLessThanOneTtlInTwoStepPartition() throws Exception {
		PrivateNetwork.run(TwoSteps.class);
	}

	@Test
	@Tag("weekly")
	void workDoesNotOverlapInTwoStepPartitionWithMinAcks() throws Exception {
		PrivateNetwork.run(TwoStepsWithMinAcks.class);
	}

	/** Disconnects the replicas, and returns the current {@link System#nanoTime()}. */
	private static long stopReplication(RedisServer master) {
		master.cli("ACL", "SETUSER", "default", "-psync", "-sync");
		master.cli("CLIENT", "KILL", "TYPE", "replica");
		return System.nanoTime();
	}

	/**
	 * Partitions the network until the majority has completed a call on a new master, has
	 * run the job and has a leader.
	 */
	private static void partitionUntilMajorityWorks(Zones zones) throws Exception {
		RedisServer former = zones.redis().currentMaster();
		long cut = zones.partition(Duration.ofHours(1));
		// Skips the grants that were in flight when the network was cut.
		long settled = cut + Duration.ofSeconds(1).toNanos();
		Work call = zones.majority()
			.awaitWork(Kind.CALL, (work) -> work.startedAfter(settled) && work.state() == State.COMPLETED);
		Work term = zones.majority().awaitWork(Kind.TERM, (work) -> work.startedAfter(settled));
		zones.majority().awaitWork(Kind.EXECUTION, (work) -> work.startedAfter(settled));
		assertThat(zones.redis().currentMaster()).isNotSameAs(former);
		System.out.printf(
				"The majority started a call after %s ms and led after %s ms. In %s ms, calls overlapped for up to %s ms"
						+ " and leaders for %s ms, and %s executions ran twice%n",
				Duration.ofNanos(call.start() - cut).toMillis(), Duration.ofNanos(term.start() - cut).toMillis(),
				Timing.millisSince(cut), zones.longestOverlap(Kind.CALL).toMillis(),
				zones.longestOverlap(Kind.TERM).toMillis(), zones.duplicateExecutions().size());
	}

	private static void assertOnlyMajorityWorksDuringPartition(Zones zones) throws Exception {
		partitionUntilMajorityWorks(zones);
		long healed = zones.heal();
		zones.minority().awaitWork(Kind.CALL, (call) -> call.startedAfter(healed));
		long rejoined = System.nanoTime();
		zones.majority().awaitWork(Kind.TERM, (term) -> term.end() - rejoined > Duration.ofSeconds(2).toNanos());
		assertNothingOverlaps(zones);
		assertNoCallFailed(zones.majority());
	}

	private static void assertNothingOverlaps(Zones zones) {
		assertThat(zones.longestOverlap(Kind.CALL)).as("overlap of calls").isZero();
		assertThat(zones.longestOverlap(Kind.TERM)).as("overlap of leaders").isZero();
		assertThat(zones.duplicateExecutions()).as("duplicate executions").isEmpty();
	}

	private static void assertNoCallFailed(Zones.Instance instance) {
		assertThat(instance.work(Kind.CALL)).as("failed calls in %s", instance.process())
			.filteredOn((call) -> call.state() == State.FAILED)
			.isEmpty();
		assertThat(instance.work(Kind.REJECTION)).as("rejected calls in %s", instance.process()).isEmpty();
	}

	static class RecommendedSettings implements Scenario {

		@Override
		public void run(PrivateNetwork network) throws Exception {
			try (Zones zones = new Zones(network)) {
				zones.startInstances();
				assertOnlyMajorityWorksDuringPartition(zones);
			}
		}

	}

	static class RedisDefaults implements Scenario {

		@Override
		public void run(PrivateNetwork network) throws Exception {
			try (Zones zones = new Zones(network)) {
				zones.redis().useRedisDefaults();
				zones.startInstances("spring.data.redis", ApplicationRedis.class);
				assertOnlyMajorityWorksDuringPartition(zones);
			}
		}

	}

	/** The master grants locks until {@code min-replicas-max-lag} has passed. */
	static class MinReplicasWithoutConfirmation implements Scenario {

		@Override
		public void run(PrivateNetwork network) throws Exception {
			try (Zones zones = new Zones(network)) {
				zones.redis().requireReplicaForWrites();
				zones.startInstances(WITHOUT_CONFIRMATION);
				partitionUntilMajorityWorks(zones);
				assertThat(zones.longestOverlap(Kind.CALL)).as("overlap of calls").isPositive();
			}
		}

	}

	/** The master grants and renews locks until the partition heals. */
	static class RedisDefaultsWithoutConfirmation implements Scenario {

		@Override
		public void run(PrivateNetwork network) throws Exception {
			try (Zones zones = new Zones(network)) {
				zones.redis().useRedisDefaults();
				zones.startInstances(WITHOUT_CONFIRMATION);
				partitionUntilMajorityWorks(zones);
				assertThat(zones.longestOverlap(Kind.CALL)).as("overlap of calls").isPositive();
				assertThat(zones.longestOverlap(Kind.TERM)).as("overlap of leaders").isPositive();
				assertThat(zones.duplicateExecutions()).as("duplicate executions").isNotEmpty();
			}
		}

	}

	/** The partition is long enough for a failover, but shorter than any lease. */
	static class ShortPartition implements Scenario {

		@Override
		public void run(PrivateNetwork network) throws Exception {
			try (Zones zones = new Zones(network)) {
				zones.startInstances();
				long cut = zones.partition(Duration.ofMillis(4500));
				// Any lease that has not been renewed since the cut has expired by then.
				long expired = cut + Zones.TTL.toNanos();
				zones.majority().awaitWork(Kind.CALL, (call) -> call.startedAfter(expired));
				assertNoCallFailed(zones.minority());
				assertNoCallFailed(zones.majority());
				assertThat(zones.minority().work(Kind.TERM)).as("terms")
					.singleElement()
					.matches((term) -> term.end() - cut > Duration.ofMillis(9500).toNanos(),
							"was renewed after the cut");
				assertNothingOverlaps(zones);
			}
		}

	}

	/** The replicas are excused, and are then promoted without the latest locks. */
	static class TwoSteps implements Scenario {

		@Override
		public void run(PrivateNetwork network) throws Exception {
			try (Zones zones = new Zones(network)) {
				zones.redis().useRedisDefaults();
				zones.startInstances();
				long stopped = stopReplication(zones.redis().currentMaster());
				long settled = stopped + Duration.ofSeconds(1).toNanos();
				zones.minority().awaitWork(Kind.CALL, (call) -> call.startedAfter(settled));
				partitionUntilMajorityWorks(zones);
				assertThat(zones.longestOverlap(Kind.CALL)).as("overlap of calls").isPositive().isLessThan(Zones.TTL);
				assertThat(zones.minority().work(Kind.CALL)).noneMatch((call) -> call.state() == State.RUNNING);
			}
		}

	}

	static class TwoStepsWithMinAcks implements Scenario {

		@Override
		public void run(PrivateNetwork network) throws Exception {
			try (Zones zones = new Zones(network)) {
				zones.redis().useRedisDefaults();
				zones.startInstances("dlock.replicas.min-acks=1");
				stopReplication(zones.redis().currentMaster());
				Timing.sleep(Duration.ofSeconds(2));
				partitionUntilMajorityWorks(zones);
				assertNothingOverlaps(zones);
			}
		}

	}

	@ImportAutoConfiguration(DataRedisAutoConfiguration.class)
	static class ApplicationRedis {

	}

}
