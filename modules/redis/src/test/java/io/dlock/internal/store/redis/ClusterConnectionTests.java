package io.dlock.internal.store.redis;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

import io.dlock.internal.store.AcquireResult;
import io.dlock.internal.store.CommandNotSentException;
import io.dlock.internal.store.RecordingListener;
import io.dlock.internal.store.RenewResult;
import io.dlock.internal.store.StoreClient;
import io.dlock.testing.PortAllocator;
import io.dlock.testing.RedisCluster;
import io.dlock.testing.RedisDocumentation;
import io.dlock.testing.RedisServer;
import io.dlock.testing.TestConnectionFactories;
import io.lettuce.core.cluster.SlotHash;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;

import org.springframework.data.redis.connection.RedisClusterConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

/**
 * Tests for the connections to a Redis Cluster: addresses, permissions and failures.
 */
@EnabledIf(value = "io.dlock.testing.RedisServer#isInstalled", disabledReason = RedisServer.NOT_INSTALLED)
class ClusterConnectionTests {

	private static final RedisStoreSettings SETTINGS = RedisStoreFixture.settings().build();

	@AutoClose
	private static final RedisCluster cluster = RedisCluster.start(Duration.ofSeconds(15));

	@Test
	void clusterNodeConfiguredAsStandaloneReportsRemedy() {
		RedisServer node = cluster.masterOf("dlock:{one}");
		LettuceConnectionFactory factory = TestConnectionFactories.to(node);
		try (StoreClient one = StoreClient.start("one", new RedisLockStore(factory, SETTINGS))) {
			assertThatThrownBy(() -> {
				for (int i = 0; i < 100; i++) {
					one.holder("lock-" + i);
				}
			}).rootCause().hasMessageContaining("the server is a cluster node. Set dlock.cluster.nodes");
		}
		factory.destroy();
	}

	/** During a migration, Redis runs a script only if all of its keys exist. */
	@Test
	void renewSucceedsWhileSlotIsMigrating() {
		Duration ttl = Duration.ofMinutes(1);
		RedisServer master = cluster.masterOf("dlock:{moving}");
		RedisServer next = cluster.masters().stream().filter((other) -> other != master).findAny().orElseThrow();
		int slot = SlotHash.getSlot("dlock:{moving}");
		LettuceConnectionFactory factory = TestConnectionFactories.to(cluster);
		try (StoreClient one = StoreClient.start("one", new RedisLockStore(factory, SETTINGS))) {
			AcquireResult.Granted granted = one.acquire("moving", 1, ttl);
			RedisCluster.openSlot(slot, master, next);
			assertThat(one.renew(one.renewal("moving", 1, granted, ttl))).isEqualTo(new RenewResult.Renewed());
		}
		finally {
			RedisCluster.closeSlot(slot, master, next);
			factory.destroy();
		}
	}

	/** Lettuce would keep every command in memory until the master responds. */
	@Test
	@Tag("slow")
	void commandsAreNotSentWhileMasterHangs() {
		RedisServer master = cluster.masterOf("dlock:{hanging}");
		String other = IntStream.range(0, 100)
			.mapToObj((i) -> "other-" + i)
			.filter((key) -> cluster.masterOf("dlock:{" + key + "}") != master)
			.findFirst()
			.orElseThrow();
		LettuceConnectionFactory factory = TestConnectionFactories.to(new RedisClusterConfiguration(cluster.nodes()),
				TestConnectionFactories.SHORT_TIMEOUT);
		try (StoreClient one = StoreClient.start("one", new RedisLockStore(factory, SETTINGS))) {
			one.describe("hanging");
			one.describe(other);
			master.pause();
			try {
				assertThatThrownBy(() -> one.describe("hanging")).hasStackTraceContaining("is unreachable");
				List<CompletableFuture<?>> commands = new ArrayList<>();
				for (int i = 0; i < 100; i++) {
					commands.add(one.store().describe("hanging").toCompletableFuture());
					commands.add(one.store().listLocks(1).toCompletableFuture());
				}
				assertThat(commands).map((command) -> command.handle((result, failure) -> failure).join())
					.filteredOn((failure) -> !(failure.getCause() instanceof CommandNotSentException))
					.hasSizeBetween(1, 10);
				assertThat(one.holder(other)).isEmpty();
			}
			finally {
				master.resume();
			}
			Awaitility.await().ignoreExceptions().untilAsserted(() -> {
				for (int i = 0; i < 10; i++) {
					one.describe("hanging");
				}
			});
		}
		finally {
			factory.destroy();
		}
	}

	/** The keys of such a lock would be in different slots. */
	@Test
	void listingIgnoresKeyWithoutHashTag() {
		RedisServer master = cluster.masterOf("dlock:{}");
		master.cli("SET", "dlock:{}", "foreign");
		LettuceConnectionFactory factory = TestConnectionFactories.to(cluster);
		try (StoreClient one = StoreClient.start("one", new RedisLockStore(factory, SETTINGS))) {
			assertThat(one.listLocks(100).complete()).isTrue();
		}
		finally {
			master.cli("DEL", "dlock:{}");
			factory.destroy();
		}
	}

	@Test
	@Tag("slow")
	void unreachableAnnouncedAddressesAreReported() {
		String unused = Integer.toString(PortAllocator.freePort());
		cluster.servers().forEach((server) -> server.cli("CONFIG", "SET", "cluster-announce-port", unused));
		Awaitility.await()
			.until(() -> cluster.servers()
				.stream()
				.noneMatch(
						(server) -> server.cli("CLUSTER", "NODES").lines().anyMatch((line) -> !line.contains(unused))));
		LettuceConnectionFactory factory = TestConnectionFactories.to(cluster);
		RedisLockStore store = new RedisLockStore(factory, SETTINGS);
		RecordingListener listener = new RecordingListener();
		store.start("one", listener);
		Awaitility.await()
			.untilAsserted(() -> assertThat(listener.causes()).anySatisfy((cause) -> assertThat(cause)
				.hasMessageContainingAll("127.0.0.1:" + unused, "cluster-announce-ip")));
		cluster.servers().forEach((server) -> server.cli("CONFIG", "SET", "cluster-announce-port", "0"));
		Awaitility.await().until(() -> listener.connections().contains("connected"));
		store.stop();
		factory.destroy();
		// The other tests share the cluster, and need every node to be reachable again.
		Awaitility.await()
			.until(() -> cluster.servers()
				.stream()
				.noneMatch((server) -> server.cli("CLUSTER", "NODES").contains(":" + unused + "@")));
	}

	/** Also verifies that no command is redirected. */
	@Test
	void documentedPermissionsAreSufficient() throws IOException {
		List<String> command = new ArrayList<>(List.of("ACL", "SETUSER"));
		command.addAll(RedisDocumentation.user("<!-- conf: rights -->"));
		command.addAll(List.of("+cluster|nodes", "+cluster|myid", "+info", "+asking"));
		cluster.servers().forEach((server) -> {
			server.cli(command.toArray(String[]::new));
			server.cli("CONFIG", "RESETSTAT");
		});
		LettuceConnectionFactory factory = TestConnectionFactories.to(cluster, "dlock", "secret");
		try (StoreClient one = StoreClient.start("one", new RedisLockStore(factory, SETTINGS));
				StoreClient two = StoreClient.start("two", new RedisLockStore(factory, SETTINGS))) {
			Duration ttl = Duration.ofMinutes(1);
			for (int i = 0; i < 30; i++) {
				String key = "lock-" + i;
				AcquireResult.Granted granted = one.acquire(key, 1, ttl);
				assertThat(two.queue(key, 1, ttl).notified()).isTrue();
				one.renew(one.renewal(key, 1, granted, ttl));
				one.release(key, 1);
				two.awaitNotification(key, 1);
				two.release(key, 1);
			}
		}
		factory.destroy();
		assertThat(cluster.servers()).allSatisfy((server) -> {
			assertThat(deniedCommands(server)).isEmpty();
			assertThat(server.cli("INFO", "errorstats")).doesNotContain("MOVED");
		});
	}

	/** Ignores the denied {@code CLIENT} commands, which Lettuce does not need. */
	private static List<String> deniedCommands(RedisServer server) {
		return server.cli("ACL", "LOG")
			.lines()
			.filter((line) -> line.matches("[a-z]+(\\|[a-z]+)?"))
			.filter((word) -> word.startsWith("cluster") || word.startsWith("info") || word.startsWith("eval")
					|| word.startsWith("publish"))
			.toList();
	}

}
