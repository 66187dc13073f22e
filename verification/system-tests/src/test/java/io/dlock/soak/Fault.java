package io.dlock.soak;

import java.time.Duration;
import java.util.Random;

/**
 * The faults that {@link RandomFaults} injects into nodes and stores. The arguments are
 * the minimum and maximum duration, as multiples of the TTL.
 */
enum Fault {

	SHORT_NODE_PAUSE(0.1, 0.8), LONG_NODE_PAUSE(1.2, 3), NODE_KILLED(0, 0),

	/** The node's traffic is delayed. */
	NODE_PARTITIONED(0.1, 3),

	/** The node's traffic is dropped, and then its connections are closed. */
	NODE_DISCONNECTED(0.1, 3),

	REDIS_CLIENTS_PAUSED(0.1, 1.5), REDIS_PROCESS_PAUSED(0.1, 2), REDIS_RESTARTED(0, 1.5), MASTER_KILLED(0, 0),

	/** {@code SENTINEL FAILOVER}, while all servers are healthy. */
	PLANNED_FAILOVER(0, 0),

	CONNECTIONS_CUT(0, 0), SUBSCRIPTIONS_CUT(0, 0),

	SCRIPTS_FLUSHED(0, 0), DATA_FLUSHED(0, 0), LOCKS_DELETED(0, 0),

	DATABASE_RESTARTED(0, 1.5),

	// Injected by ClusterFaults

	CLUSTER_MASTER_KILLED(0, 0), CLUSTER_MASTER_HANGS(0, 0), CLUSTER_FAILOVER(0, 0), CLUSTER_SLOTS_MOVED(0, 0),
	CLUSTER_SLOT_LEFT_OPEN(0.5, 2), CLUSTER_NODE_UNREACHABLE(0.5, 2), CLUSTER_NODE_ADDED_AND_REMOVED(0, 0);

	private final double minTtls;

	private final double maxTtls;

	Fault(double minTtls, double maxTtls) {
		this.minTtls = minTtls;
		this.maxTtls = maxTtls;
	}

	Duration duration(Random random) {
		double ttls = this.minTtls + random.nextDouble() * (this.maxTtls - this.minTtls);
		return Duration.ofMillis((long) (RandomFaults.TTL.toMillis() * ttls));
	}

}
