package io.dlock.benchmarks;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

import org.redisson.config.Config;

/**
 * A master with two replicas and three sentinels. The network delay applies between the
 * clients and the master, between the clients and the sentinels, and to replication.
 */
final class SentinelDeployment implements RedisDeployment {

	private static final String MASTER_NAME = "mymaster";

	private static final int REPLICAS = 2;

	private static final int SENTINELS = 3;

	private final RedisServer master;

	private final List<RedisServer> replicas = new ArrayList<>();

	private final List<RedisServer> sentinels = new ArrayList<>();

	/**
	 * Starts the servers, and waits until they know of each other.
	 * @param delayMicros the time to add to each round trip, or 0 to connect directly
	 * @param options further command-line arguments of the master
	 */
	SentinelDeployment(int delayMicros, String... options) throws Exception {
		this.master = new RedisServer(delayMicros, options);
		this.master.execute("CONFIG", "SET", "repl-diskless-sync-delay", "0");
		while (this.replicas.size() < REPLICAS) {
			RedisServer replica = new RedisServer(0, "--replicaof", "127.0.0.1", Integer.toString(this.master.port()));
			this.replicas.add(replica);
			await("a replica to synchronize", () -> replica.execute("INFO").contains("master_link_status:up"));
		}
		while (this.sentinels.size() < SENTINELS) {
			this.sentinels.add(this.master.startSentinel(MASTER_NAME));
		}
		for (RedisServer sentinel : this.sentinels) {
			await("a sentinel to discover the other servers",
					() -> sentinel.execute("INFO").contains("slaves=" + REPLICAS + ",sentinels=" + SENTINELS));
		}
	}

	/** Starts a deployment with the settings of the Sentinel guide and no delay. */
	static SentinelDeployment withRecommendedSettings() throws Exception {
		SentinelDeployment deployment = new SentinelDeployment(0);
		List<RedisServer> servers = new ArrayList<>(deployment.replicas);
		servers.add(deployment.master);
		for (RedisServer server : servers) {
			server.execute("CONFIG", "SET", "repl-diskless-sync-delay", "0");
		}
		for (RedisServer sentinel : deployment.sentinels) {
			sentinel.execute("SENTINEL", "SET", MASTER_NAME, "down-after-milliseconds", "2000", "failover-timeout",
					"3000");
		}
		return deployment;
	}

	static void await(String description, Callable<Boolean> condition) throws Exception {
		long deadline = System.nanoTime() + TimeUnit.MINUTES.toNanos(1);
		while (!condition.call()) {
			if (System.nanoTime() - deadline > 0) {
				throw new IllegalStateException("Timed out waiting for " + description);
			}
			TimeUnit.MILLISECONDS.sleep(100);
		}
	}

	@Override
	public List<RedisServer> masters() {
		return List.of(this.master);
	}

	@Override
	public int replicas() {
		return REPLICAS;
	}

	RedisServer firstSentinel() {
		return this.sentinels.get(0);
	}

	@Override
	public Map<String, Object> properties() {
		return Map.of("dlock.store", "redis", "dlock.sentinel.master", MASTER_NAME, "dlock.sentinel.nodes",
				String.join(",", sentinelAddresses()));
	}

	@Override
	public Map<String, Supplier<LockClient>> peers() {
		Map<String, Supplier<LockClient>> peers = RedisDeployment.super.peers();
		peers.put("dlock, one sentinel listed",
				() -> connectDlock(Map.of("dlock.sentinel.nodes", sentinelAddresses().get(0))));
		return peers;
	}

	@Override
	public void configure(Config redisson) {
		redisson.useSentinelServers()
			.setMasterName(MASTER_NAME)
			.setSentinelAddresses(sentinelAddresses().stream().map((address) -> "redis://" + address).toList());
	}

	private List<String> sentinelAddresses() {
		return this.sentinels.stream().map((sentinel) -> "127.0.0.1:" + sentinel.port()).toList();
	}

	@Override
	public void setDelayEnabled(boolean enabled) {
		this.master.setDelayEnabled(enabled);
		this.sentinels.forEach((sentinel) -> sentinel.setDelayEnabled(enabled));
	}

	/** Starts a planned failover, and waits until a sentinel reports the new master. */
	void failOver() throws Exception {
		Callable<String> address = () -> firstSentinel().execute("SENTINEL", "GET-MASTER-ADDR-BY-NAME", MASTER_NAME);
		String formerAddress = address.call();
		firstSentinel().execute("SENTINEL", "FAILOVER", MASTER_NAME);
		await("a new master", () -> !address.call().equals(formerAddress));
	}

	void killReplicas() {
		this.replicas.forEach(RedisServer::close);
	}

	@Override
	public void close() {
		this.sentinels.forEach(RedisServer::close);
		killReplicas();
		this.master.close();
	}

}
