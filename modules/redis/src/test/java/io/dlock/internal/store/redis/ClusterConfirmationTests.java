package io.dlock.internal.store.redis;

import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;

import io.dlock.internal.store.AcquireResult;
import io.dlock.internal.store.LockStore.RenewRequest;
import io.dlock.internal.store.RenewResult;
import io.dlock.internal.store.StoreClient;
import io.dlock.testing.RedisCluster;
import io.dlock.testing.RedisServer;
import io.dlock.testing.TestConnectionFactories;
import io.lettuce.core.cluster.SlotHash;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.extension.ExtendWith;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.data.redis.connection.RedisClusterConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

/**
 * Tests for {@link WitnessedBarrier} with a {@link ClusterMaster}. Pausing the other
 * nodes cuts the master off, and the node timeout is too long for it to notice.
 */
@EnabledIf(value = "io.dlock.testing.RedisServer#isInstalled", disabledReason = RedisServer.NOT_INSTALLED)
@ExtendWith(OutputCaptureExtension.class)
@Tag("valkey")
@Tag("slow")
class ClusterConfirmationTests {

	private static final Duration TTL = Duration.ofMinutes(1);

	private static final RenewResult FULLY_RENEWED = new RenewResult.Renewed();

	@AutoClose
	private final RedisCluster cluster = RedisCluster.start(Duration.ofMinutes(1));

	private final RedisServer master = this.cluster.masters().get(0);

	private final List<RedisServer> otherMasters = this.cluster.masters().subList(1, 3);

	private final RedisServer replica = this.cluster.replicaOf(this.master);

	private final List<String> keys = IntStream.range(0, 100)
		.mapToObj((i) -> "lock-" + i)
		.filter((key) -> SlotHash.getSlot(key) < SlotHash.SLOT_COUNT / 3)
		.toList();

	private final LettuceConnectionFactory factory = TestConnectionFactories
		.to(new RedisClusterConfiguration(this.cluster.nodes()), Duration.ofSeconds(2));

	private StoreClient client;

	@AfterEach
	void disconnect() {
		this.client.close();
		this.factory.destroy();
	}

	@Test
	void isolatedMasterGrantsAndRenewsNothingUntilPartitionHeals() {
		awaitKnownReplica();
		RenewRequest renewal = connectAndAcquire();
		this.otherMasters.forEach(RedisServer::pause);
		// As behind a firewall that resets connections, the master sees its replica
		// leave.
		this.replica.kill();
		assertThatThrownBy(() -> acquire(1)).rootCause().hasMessageContaining("cut off");
		assertThatThrownBy(() -> this.client.renew(renewal)).rootCause().hasMessageContaining("cut off");
		this.otherMasters.get(0).resume();
		await().ignoreExceptions().until(() -> this.client.renew(renewal).equals(FULLY_RENEWED));
	}

	@Test
	void hangingReplicaIsExcusedAndAwaitedAgainOnceItIsBack(CapturedOutput output) {
		awaitKnownReplica();
		RenewRequest renewal = connectAndAcquire();
		assertThat(this.replica.cli("DBSIZE")).as("the lock and its fence").isEqualTo("2");
		this.replica.pause();
		await().ignoreExceptions().untilAsserted(() -> acquire(1));
		assertThat(this.client.renew(renewal)).isEqualTo(FULLY_RENEWED);
		this.replica.resume();
		await().until(() -> output.getOut().contains("is confirming locks again"));
		this.replica.pause();
		this.otherMasters.forEach(RedisServer::pause);
		assertThatThrownBy(() -> acquire(2)).rootCause().hasMessageContaining("cut off");
	}

	/** The replica is running, so only the other masters can tell who is cut off. */
	@Test
	void disconnectedReplicaIsExcusedOnceOtherMastersHaveHeardMaster() {
		awaitKnownReplica();
		connectAndAcquire();
		this.master.cli("ACL", "SETUSER", "default", "-psync", "-sync");
		this.master.cli("CLIENT", "KILL", "TYPE", "replica");
		await().ignoreExceptions().untilAsserted(() -> acquire(1));
	}

	@Test
	void renewalIsConfirmedWhileMemoryIsFull() {
		RenewRequest renewal = connectAndAcquire();
		this.master.cli("CONFIG", "SET", "maxmemory", "1");
		assertThat(this.client.renew(renewal)).isEqualTo(FULLY_RENEWED);
	}

	@Test
	void masterWithoutReplicaNeedsNoConfirmation() {
		this.cluster.remove(this.replica);
		await().until(() -> this.master.cli("INFO", "replication").contains("connected_slaves:0"));
		connectAndAcquire();
		this.otherMasters.forEach(RedisServer::pause);
		acquire(1);
		assertThat(this.master.cli("INFO", "commandstats")).doesNotContain("cmdstat_wait");
	}

	@Test
	void deniedWaitIsLoggedOnce(CapturedOutput output) {
		this.cluster.servers().forEach((server) -> server.cli("ACL", "SETUSER", "default", "-wait"));
		connectAndAcquire();
		acquire(1);
		await().untilAsserted(() -> assertThat(output).containsOnlyOnce("cannot confirm locks"));
	}

	/** The client may take its first topology from any node. */
	private void awaitKnownReplica() {
		String masterId = this.master.cli("CLUSTER", "MYID");
		for (RedisServer node : this.cluster.servers()) {
			await().ignoreExceptions().until(() -> !node.cli("CLUSTER", "REPLICAS", masterId).isEmpty());
		}
	}

	private RenewRequest connectAndAcquire() {
		this.client = StoreClient.start("a", new RedisLockStore(this.factory,
				RedisStoreFixture.settings().subscriptionTestInterval(Duration.ofSeconds(10)).build()));
		AcquireResult.Granted granted = await().ignoreExceptions().until(() -> acquire(0), Objects::nonNull);
		RenewRequest renewal = this.client.renewal(this.keys.get(0), 1, granted, TTL);
		await().ignoreExceptions().until(() -> this.client.renew(renewal).equals(FULLY_RENEWED));
		return renewal;
	}

	private AcquireResult.Granted acquire(int index) {
		return this.client.acquire(this.keys.get(index), index + 1, TTL);
	}

}
