package io.dlock.faults;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

import io.dlock.testing.RedisServer;
import io.dlock.testing.SentinelSet;
import io.dlock.testing.ThreadPerTask;
import io.dlock.testing.Timing;
import io.dlock.testing.application.TestApplications;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests for failovers under load in which the former master stays writable. An instance
 * starts during each failover. Use {@code -Dfailovers=20} to run more than one. Each test
 * prints the longest pause in acquisitions for each failover.
 */
@Tag("slow")
@Timeout(value = 1, unit = TimeUnit.HOURS)
class PlannedFailoverTests {

	private static final int FAILOVERS = Integer.getInteger("failovers", 1);

	@Test
	void guaranteesHoldWithRecommendedSettings() throws Exception {
		try (SentinelSet set = SentinelSet.start()) {
			assertGuaranteesHold(set, Duration.ofSeconds(10), SentinelSet::replaceMaster);
		}
	}

	/** The Redis guide offers this setting to limit data loss. */
	@Test
	@Tag("weekly")
	void guaranteesHoldWithMinAcks() throws Exception {
		try (SentinelSet set = SentinelSet.start()) {
			assertGuaranteesHold(set, Duration.ofSeconds(10), SentinelSet::replaceMaster, "dlock.replicas.min-acks=1");
		}
	}

	/** The new master rejects writes for five seconds, until a replica is in sync. */
	@Test
	@Tag("weekly")
	void guaranteesHoldWithDefaultSyncDelay() throws Exception {
		try (SentinelSet set = SentinelSet.start()) {
			set.useRedisDefaults();
			set.requireReplicaForWrites();
			assertGuaranteesHold(set, Duration.ofSeconds(15), SentinelSet::replaceMaster);
		}
	}

	/** The new master has no replica for five seconds, so the sentinels must confirm. */
	@Test
	void guaranteesHoldWithRedisDefaults() throws Exception {
		try (SentinelSet set = SentinelSet.start()) {
			set.useRedisDefaults();
			assertGuaranteesHold(set, Duration.ofSeconds(10), SentinelSet::replaceMaster);
		}
	}

	@Test
	@Tag("weekly")
	void guaranteesHoldDuringRollingRestart() throws Exception {
		try (SentinelSet set = SentinelSet.start()) {
			assertGuaranteesHold(set, Duration.ofSeconds(10), (servers) -> {
				servers.sentinels().forEach((sentinel) -> restart(sentinel, servers));
				servers.replicas().forEach((replica) -> restart(replica, servers));
				servers.replaceMaster().restart();
			});
		}
	}

	private static void restart(RedisServer server, SentinelSet set) {
		server.restart();
		set.awaitFailoverPossible();
	}

	/** The setup of the tutorial, in which both masters accept writes throughout. */
	@Test
	@Tag("weekly")
	void guaranteesHoldWithOneReplicaThatIsNotRequired() throws Exception {
		try (SentinelSet set = SentinelSet.start(1)) {
			assertGuaranteesHold(set, Duration.ofSeconds(10), SentinelSet::replaceMaster);
		}
	}

	/** As the shutdown hook in {@code docs/operations/kubernetes.md} does. */
	@Test
	@Tag("weekly")
	void guaranteesHoldWhenWritesArePausedFirst() throws Exception {
		try (SentinelSet set = SentinelSet.start()) {
			assertGuaranteesHold(set, Duration.ofSeconds(10), (servers) -> {
				RedisServer former = servers.currentMaster();
				former.cli("CLIENT", "PAUSE", "30000", "WRITE");
				servers.replaceMaster();
				former.restart();
			});
		}
	}

	/**
	 * A master that rejects {@code PING} is down for the sentinels, but not for dlock.
	 */
	@Test
	@Tag("weekly")
	void guaranteesHoldWhenOnlySentinelsCannotReachMaster() throws Exception {
		try (SentinelSet set = SentinelSet.start()) {
			assertGuaranteesHold(set, Duration.ofSeconds(10), (servers) -> {
				RedisServer former = servers.currentMaster();
				former.cli("ACL", "SETUSER", "default", "-ping");
				await().until(() -> servers.currentMaster() != former);
				former.cli("ACL", "SETUSER", "default", "+ping");
			});
		}
	}

	private void assertGuaranteesHold(SentinelSet set, Duration ttl, Consumer<SentinelSet> failover,
			String... additionalProperties) throws Exception {
		set.delayDemotion();
		List<String> properties = new ArrayList<>(List.of(additionalProperties));
		properties.addAll(TestApplications.storeProperties(set.masterName(), set.nodes().toArray(String[]::new)));
		FailoverLoad load = new FailoverLoad(properties, ttl);
		List<Long> pauses = new ArrayList<>();
		try (load) {
			await().until(load.start()::isWorking);
			await().until(load.start()::isWorking);
			for (int i = 0; i < FAILOVERS; i++) {
				load.takeLongestPauseMillis();
				CompletableFuture<Void> replaced = CompletableFuture.runAsync(() -> failover.accept(set),
						ThreadPerTask.EXECUTOR);
				Timing.sleep(Duration.ofMillis(ThreadLocalRandom.current().nextInt(1200)));
				try (FailoverLoad.Instance newcomer = load.start()) {
					Timing.await(replaced);
					await().until(newcomer::isWorking);
					load.awaitLongLocks();
					set.awaitFailoverPossible();
				}
				pauses.add(load.takeLongestPauseMillis());
			}
		}
		System.out.printf("%d failovers: %s, pauses of %s ms%n", FAILOVERS, load, pauses);
		assertThat(load.violations).isEmpty();
		assertThat(load.executions).hasSizeGreaterThan(FAILOVERS);
	}

}
