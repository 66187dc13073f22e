package io.dlock.soak;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

import io.dlock.history.HistoryEntry;
import io.dlock.history.Limits;
import io.dlock.history.Rule;
import io.dlock.history.SeededBug;
import io.dlock.history.Violation;
import io.dlock.testing.DatabaseServer;
import io.dlock.testing.RedisCluster;
import io.dlock.testing.RedisServer;
import io.dlock.testing.SentinelSet;
import io.dlock.testing.ThreadPerTask;
import io.dlock.testing.Timing;
import io.dlock.testing.application.TestApplications;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Checks the lock invariants under random faults. Set the duration with, for example,
 * {@code -Dsoak=PT10M}.
 * <p>
 * CI runs the database scenarios in isolation. If other tests saturate the CPU, a request
 * can keep losing the optimistic conflicts for its row until the call fails, which
 * violates {@link Rule#OUTAGE}.
 */
@Timeout(value = 1, unit = TimeUnit.DAYS)
@Tag("slow")
@Tag("weekly")
@Tag("isolated")
class SoakTests {

	private static final Duration DURATION = Duration.parse(System.getProperty("soak", "PT10S"));

	private static final long SEED = Long.getLong("soak.seed", new Random().nextInt(1_000_000));

	private static final Limits LOSING_WRITES = Limits.losingWrites(RandomFaults.TTL, RandomFaults.SLACK);

	@RegisterExtension
	final TestApplications applications = new TestApplications(RandomFaults.TTL, RandomFaults.COMMAND_TIMEOUT);

	@Test
	void invariantsHoldWithDurableRedis() throws Exception {
		this.applications.setLimits(Limits.strict(RandomFaults.TTL, RandomFaults.SLACK));
		RedisServer redis = this.applications.redis("--appendonly", "yes", "--appendfsync", "always");
		DatabaseServer database = this.applications.closeAfterTest(DatabaseServer.start());
		Payments.openAccount(database);
		List<String> fenced = new ArrayList<>(database.properties(false));
		fenced.add("dlock.fence.table=dlock_fence");
		assertThat(soak(redis, fenced.toArray(String[]::new)).withPaymentsAndProxies(redis.port())
			.run(DURATION,
					List.of(Fault.SHORT_NODE_PAUSE, Fault.LONG_NODE_PAUSE, Fault.NODE_KILLED, Fault.NODE_PARTITIONED,
							Fault.NODE_DISCONNECTED, Fault.REDIS_CLIENTS_PAUSED, Fault.REDIS_PROCESS_PAUSED,
							Fault.CONNECTIONS_CUT, Fault.SUBSCRIPTIONS_CUT, Fault.SCRIPTS_FLUSHED,
							Fault.REDIS_RESTARTED)))
			.isEmpty();
		Payments.assertNoneIsLost(database);
	}

	/** No node is paused here, so that the time to detect a loss is bounded. */
	@Test
	void lossesAreDetectedWhenRedisLosesData() throws Exception {
		this.applications.setLimits(LOSING_WRITES);
		assertThat(soak(this.applications.redis()).run(DURATION.dividedBy(4), List.of(Fault.DATA_FLUSHED,
				Fault.LOCKS_DELETED, Fault.REDIS_RESTARTED, Fault.CONNECTIONS_CUT, Fault.NODE_KILLED)))
			.isEmpty();
	}

	@Test
	void lossesAreDetectedWhenMastersCrash() throws Exception {
		this.applications.setLimits(LOSING_WRITES);
		SentinelSet set = this.applications.use(SentinelSet.start());
		RandomFaults soak = new RandomFaults(this.applications, set::currentMaster, SoakTests::unsupportedFault,
				TestApplications.storeProperties(set.masterName(), set.nodes().toArray(String[]::new)), SEED);
		assertThat(soak.run(DURATION.dividedBy(2), List.of(Fault.MASTER_KILLED, Fault.MASTER_KILLED,
				Fault.CONNECTIONS_CUT, Fault.SUBSCRIPTIONS_CUT, Fault.NODE_KILLED)))
			.isEmpty();
	}

	/** The former master discards writes, but no two leases may overlap. */
	@Test
	void invariantsHoldDuringPlannedFailovers() throws Exception {
		this.applications.setLimits(Limits.strict(RandomFaults.TTL, RandomFaults.SLACK));
		SentinelSet set = this.applications.use(SentinelSet.start());
		set.delayDemotion();
		RandomFaults soak = new RandomFaults(this.applications, set::currentMaster, (fault, duration) -> failOver(set),
				TestApplications.storeProperties(set.masterName(), set.nodes().toArray(String[]::new)), SEED);
		assertThat(soak.run(DURATION,
				List.of(Fault.PLANNED_FAILOVER, Fault.PLANNED_FAILOVER, Fault.NODE_KILLED, Fault.SHORT_NODE_PAUSE,
						Fault.LONG_NODE_PAUSE, Fault.CONNECTIONS_CUT, Fault.SUBSCRIPTIONS_CUT, Fault.SCRIPTS_FLUSHED)))
			.isEmpty();
	}

	/**
	 * Performs a planned failover. The replica is promoted some time after the command,
	 * and can restore a group of readers that formed in between. The switch to the new
	 * master is therefore recorded as a separate fault, which such a group predates.
	 */
	private void failOver(SentinelSet set) {
		Callable<String> announced = () -> set.sentinels()
			.get(0)
			.cli("SENTINEL", "GET-MASTER-ADDR-BY-NAME", set.masterName());
		String formerPort = "\n" + set.currentMaster().port();
		CompletableFuture<RedisServer> replaced = CompletableFuture.supplyAsync(set::replaceMaster,
				ThreadPerTask.EXECUTOR);
		await("another master").until(announced, (address) -> !address.endsWith(formerPort));
		long switchedAt = System.nanoTime();
		replaced.join();
		set.awaitFailoverPossible();
		this.applications.write(new HistoryEntry.Fault("MASTER_SWITCHED", "", switchedAt, System.nanoTime()));
	}

	/** Requires acknowledgements, or a killed master could lose the latest grant. */
	@Test
	void invariantsHoldWithRedisCluster() throws Exception {
		this.applications.setLimits(Limits.strict(RandomFaults.TTL, RandomFaults.SLACK));
		RedisCluster redis = this.applications.use(RedisCluster.start(Duration.ofSeconds(1)));
		ClusterFaults faults = new ClusterFaults(redis, SEED);
		RandomFaults soak = new RandomFaults(this.applications, faults::randomMaster, faults::inject,
				TestApplications.storeProperties(redis, "dlock.replicas.min-acks=1"), SEED);
		assertThat(soak.run(DURATION,
				Stream.concat(Stream.of(Fault.values()).filter((fault) -> fault.name().startsWith("CLUSTER_")),
						Stream.of(Fault.SHORT_NODE_PAUSE, Fault.NODE_KILLED, Fault.CONNECTIONS_CUT,
								Fault.SUBSCRIPTIONS_CUT, Fault.SCRIPTS_FLUSHED))
					.toList()))
			.isEmpty();
	}

	/** Uses PostgreSQL, or MariaDB with {@code -Ddatabase=mariadb}. */
	@Test
	void invariantsHoldWithDurableDatabase() throws Exception {
		this.applications.setLimits(Limits.strict(RandomFaults.TTL, RandomFaults.SLACK));
		DatabaseServer database = this.applications.closeAfterTest(DatabaseServer.start());
		Payments.openAccount(database);
		assertThat(
				soak(database, database::restart).withPaymentsAndProxies(database.port())
					.run(DURATION,
							List.of(Fault.SHORT_NODE_PAUSE, Fault.LONG_NODE_PAUSE, Fault.NODE_KILLED,
									Fault.NODE_PARTITIONED, Fault.NODE_DISCONNECTED, Fault.DATABASE_RESTARTED)))
			.isEmpty();
		Payments.assertNoneIsLost(database);
	}

	/** Simulates a failover to an asynchronous replica. */
	@Test
	void lossesAreDetectedWhenDatabaseLosesCommits() throws Exception {
		this.applications.setLimits(LOSING_WRITES);
		DatabaseServer database = this.applications.closeAfterTest(DatabaseServer.start());
		database.enableAsynchronousCommit();
		assertThat(soak(database, () -> {
			database.restart();
			database.enableAsynchronousCommit();
		}).run(DURATION.dividedBy(2), List.of(Fault.DATABASE_RESTARTED, Fault.DATABASE_RESTARTED, Fault.NODE_KILLED)))
			.isEmpty();
	}

	/** Proves that the other tests can fail. */
	@Test
	void seededBugIsDetectedEvenIfRedisLosesData() throws Exception {
		this.applications.setLimits(LOSING_WRITES);
		List<Violation> found = soak(this.applications.redis(), "bug=" + SeededBug.SET_WITHOUT_NX)
			.run(Duration.ofSeconds(5), List.of(Fault.LOCKS_DELETED));
		assertThat(found).extracting(Violation::rule).contains(Rule.EXCLUSION);
	}

	@ParameterizedTest
	@CsvSource({ "LIMIT_OFF_BY_ONE, LIMIT, " + LockingThread.SEMAPHORE,
			"SET_WITHOUT_NX, EXCLUSION, " + LockingThread.READ_WRITE_LOCK })
	void seededBugIsDetectedInSharedLocks(SeededBug bug, Rule rule, String key) throws Exception {
		soak(this.applications.redis(), "bug=" + bug).awaitViolation(rule, key);
	}

	private RandomFaults soak(RedisServer redis, String... properties) {
		return new RandomFaults(this.applications, () -> redis, SoakTests::unsupportedFault,
				TestApplications.storeProperties(redis.port(), properties), SEED);
	}

	private RandomFaults soak(DatabaseServer database, Runnable restart) {
		return new RandomFaults(this.applications, () -> null, (fault, duration) -> {
			database.crash();
			Timing.sleep(duration);
			restart.run();
		}, database.properties(true), SEED);
	}

	private static void unsupportedFault(Fault fault, Duration duration) {
		throw new IllegalArgumentException(fault.name());
	}

}
