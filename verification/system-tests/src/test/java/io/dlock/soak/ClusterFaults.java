package io.dlock.soak;

import java.time.Duration;
import java.util.List;
import java.util.Random;

import io.dlock.testing.RedisCluster;
import io.dlock.testing.RedisServer;
import io.dlock.testing.TcpProxy;
import io.dlock.testing.Timing;
import io.lettuce.core.cluster.SlotHash;
import org.awaitility.Awaitility;

/**
 * Injects faults into a Redis Cluster. Each fault affects the master of one of the locks,
 * and ends when the cluster has recovered.
 */
final class ClusterFaults {

	private final RedisCluster redis;

	private final Random random;

	/** The proxy in front of one of the masters. */
	private final TcpProxy proxy;

	ClusterFaults(RedisCluster redis, long seed) {
		this.redis = redis;
		this.random = new Random(seed);
		this.proxy = redis.putBehindProxy(randomMaster());
	}

	private String randomKey() {
		return "dlock:{" + LockingThread.KEYS.get(this.random.nextInt(LockingThread.KEYS.size())) + "}";
	}

	RedisServer randomMaster() {
		return this.redis.masterOf(randomKey());
	}

	void inject(Fault fault, Duration duration) {
		String key = randomKey();
		int slot = SlotHash.getSlot(key);
		RedisServer master = this.redis.masterOf(key);
		RedisServer other = this.redis.masters().stream().filter((each) -> each != master).findAny().orElseThrow();
		switch (fault) {
			case CLUSTER_MASTER_KILLED -> {
				RedisServer replica = this.redis.replicaOf(master);
				master.kill();
				awaitPromotion(replica);
				master.restart(); // Rejoins as a replica.
			}
			case CLUSTER_MASTER_HANGS -> {
				RedisServer replica = this.redis.replicaOf(master);
				master.pause();
				awaitPromotion(replica);
				Timing.sleep(RandomFaults.TTL);
				master.resume();
			}
			case CLUSTER_FAILOVER -> this.redis.failOver(key);
			case CLUSTER_SLOTS_MOVED -> moveAllLocksTo(other);
			case CLUSTER_SLOT_LEFT_OPEN -> {
				RedisCluster.openSlot(slot, master, other);
				Timing.sleep(duration);
				// On a busy machine, either master may have failed over.
				RedisCluster.closeSlot(slot, this.redis.masters().toArray(RedisServer[]::new));
			}
			case CLUSTER_NODE_UNREACHABLE -> {
				this.proxy.pause();
				Timing.sleep(duration);
				this.proxy.resume();
			}
			case CLUSTER_NODE_ADDED_AND_REMOVED -> {
				RedisServer added = this.redis.addMaster();
				moveAllLocksTo(added);
				Timing.sleep(RandomFaults.TTL);
				moveAllLocksTo(other);
				this.redis.remove(added);
			}
			default -> throw new IllegalArgumentException(fault + " is not a Redis Cluster fault");
		}
		this.redis.awaitReady();
	}

	private void awaitPromotion(RedisServer replica) {
		Awaitility.await("the replica is promoted").until(() -> this.redis.masters().contains(replica));
	}

	private void moveAllLocksTo(RedisServer target) {
		List<Integer> slots = LockingThread.KEYS.stream()
			.map((key) -> SlotHash.getSlot("dlock:{" + key + "}"))
			.toList();
		slots.forEach((slot) -> this.redis.moveSlot(slot, target));
	}

}
