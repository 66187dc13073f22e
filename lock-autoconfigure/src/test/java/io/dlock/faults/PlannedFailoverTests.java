package io.dlock.faults;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

import io.dlock.testing.RedisServer;
import io.dlock.testing.SentinelSet;
import io.dlock.testing.TestApplications;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests for failovers under load in which the former master stays writable. An instance
 * starts during each failover. Use {@code -Dfailovers=20} to run more than one.
 */
@Tag("slow")
@Timeout(value = 1, unit = TimeUnit.HOURS)
class PlannedFailoverTests {

	private static final int FAILOVERS = Integer.getInteger("failovers", 1);

	@Test
	void guaranteesHoldInPlannedFailoversWithOneReplica() throws Exception {
		assertGuaranteesHold(1, SentinelSet::replaceMaster);
	}

	@Test
	void guaranteesHoldInPlannedFailoversWithTwoReplicas() throws Exception {
		assertGuaranteesHold(2, SentinelSet::replaceMaster);
	}

	/**
	 * A master that rejects {@code PING} is down for the sentinels, but not for dlock.
	 */
	@Test
	void guaranteesHoldWhenOnlySentinelsCannotReachMaster() throws Exception {
		assertGuaranteesHold(1, (set) -> {
			RedisServer former = set.currentMaster();
			former.cli("ACL", "SETUSER", "default", "-ping");
			await().atMost(Duration.ofMinutes(1)).until(() -> set.currentMaster() != former);
			former.cli("ACL", "SETUSER", "default", "+ping");
		});
	}

	private void assertGuaranteesHold(int replicas, Consumer<SentinelSet> failover) throws Exception {
		try (SentinelSet set = SentinelSet.start(replicas)) {
			set.delayDemotion();
			List<String> properties = TestApplications.storeProperties(set.masterName(),
					set.nodes().toArray(String[]::new));
			FailoverLoad load = new FailoverLoad(properties);
			try (load) {
				await().until(load.start()::isWorking);
				await().until(load.start()::isWorking);
				for (int i = 0; i < FAILOVERS; i++) {
					CompletableFuture<Void> replaced = CompletableFuture.runAsync(() -> failover.accept(set));
					TestApplications.sleep(Duration.ofMillis(ThreadLocalRandom.current().nextInt(1200)));
					try (FailoverLoad.Instance newcomer = load.start()) {
						TestApplications.await(replaced);
						await().until(newcomer::isWorking);
						set.awaitFailoverPossible();
					}
				}
			}
			System.out.printf("%d failovers with %d replicas: %s%n", FAILOVERS, replicas, load);
			assertThat(load.violations).isEmpty();
			assertThat(load.executions).hasSizeGreaterThan(FAILOVERS);
		}
	}

}
