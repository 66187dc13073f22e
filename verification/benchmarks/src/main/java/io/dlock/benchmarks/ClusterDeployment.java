package io.dlock.benchmarks;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;

import io.dlock.testing.PortAllocator;
import io.lettuce.core.cluster.SlotHash;
import org.redisson.config.Config;

/**
 * A Redis Cluster of three masters with one replica each. The network delay applies
 * between the clients and the masters, and to replication.
 */
final class ClusterDeployment implements RedisDeployment {

	private static final int MASTERS = 3;

	/** The masters, followed by their replicas. */
	private final List<RedisServer> nodes = new ArrayList<>();

	/**
	 * Starts the servers, and waits until the replicas are in sync.
	 * @param delayMicros the time to add to each round trip, or 0 to connect directly
	 */
	ClusterDeployment(int delayMicros) throws Exception {
		for (int i = 0; i < 2 * MASTERS; i++) {
			String busPort = Integer.toString(PortAllocator.freePort());
			RedisServer node = new RedisServer((i < MASTERS) ? delayMicros : 0, "--cluster-enabled", "yes",
					"--cluster-port", busPort, "--repl-diskless-sync-delay", "0");
			this.nodes.add(node);
			String port = Integer.toString(node.port());
			node.execute("CONFIG", "SET", "cluster-announce-port", port, "cluster-announce-ip", "127.0.0.1");
			node.execute("CLUSTER", "SET-CONFIG-EPOCH", Integer.toString(i + 1));
			this.nodes.get(0).execute("CLUSTER", "MEET", "127.0.0.1", port, busPort);
		}
		for (int i = 0; i < MASTERS; i++) {
			assignSlots(i);
		}
		for (RedisServer node : this.nodes) {
			SentinelDeployment.await("a node to discover the cluster",
					() -> node.execute("CLUSTER", "INFO").contains("cluster_state:ok")
							&& node.execute("CLUSTER", "NODES").split("slave", -1).length > MASTERS);
		}
	}

	private void assignSlots(int shard) throws Exception {
		RedisServer master = this.nodes.get(shard);
		RedisServer replica = this.nodes.get(MASTERS + shard);
		master.execute("CLUSTER", "ADDSLOTSRANGE", Integer.toString(shard * SlotHash.SLOT_COUNT / MASTERS),
				Integer.toString((shard + 1) * SlotHash.SLOT_COUNT / MASTERS - 1));
		String id = master.execute("CLUSTER", "MYID");
		SentinelDeployment.await("a replica to discover its master",
				() -> replica.execute("CLUSTER", "NODES")
					.lines()
					.anyMatch((line) -> line.startsWith(id) && line.contains("master")));
		replica.execute("CLUSTER", "REPLICATE", id);
		SentinelDeployment.await("a replica to synchronize",
				() -> replica.execute("INFO").contains("master_link_status:up"));
	}

	@Override
	public List<RedisServer> masters() {
		return this.nodes.subList(0, MASTERS);
	}

	@Override
	public int replicas() {
		return 1;
	}

	@Override
	public Map<String, Object> properties() {
		return Map.of("dlock.store", "redis", "dlock.cluster.nodes", "127.0.0.1:" + master().port());
	}

	@Override
	public void configure(Config redisson) {
		redisson.useClusterServers().addNodeAddress("redis://127.0.0.1:" + master().port());
	}

	@Override
	public void setDelayEnabled(boolean enabled) {
		this.nodes.forEach((node) -> node.setDelayEnabled(enabled));
	}

	@Override
	public void close() {
		this.nodes.forEach(RedisServer::close);
	}

}
