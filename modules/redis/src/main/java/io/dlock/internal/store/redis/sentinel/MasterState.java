package io.dlock.internal.store.redis.sentinel;

import java.time.Duration;
import java.util.Map;

/**
 * What one sentinel knows about the master, according to {@code SENTINEL MASTER}.
 *
 * @param address the server that this state describes, which may still be the former
 * master during a failover
 * @param sentinels the number of known sentinels, reachable or not, including the one
 * that reports
 * @param replicas the number of known replicas, reachable or not
 * @param quorum the number of sentinels that must consider the master down before a
 * failover
 * @param downAfter how long the master must be unresponsive to be considered down
 * @param downTime how long the sentinel has considered the master down, or zero
 */
record MasterState(String address, int sentinels, int replicas, int quorum, Duration downAfter, Duration downTime) {

	/** Parses a reply. A missing number counts as zero. */
	static MasterState parse(Map<String, String> reply) {
		return new MasterState(reply.get("ip") + ":" + reply.get("port"), 1 + count(reply, "num-other-sentinels"),
				count(reply, "num-slaves"), count(reply, "quorum"), millis(reply, "down-after-milliseconds"),
				millis(reply, "s-down-time"));
	}

	private static int count(Map<String, String> reply, String field) {
		return Integer.parseInt(reply.getOrDefault(field, "0"));
	}

	private static Duration millis(Map<String, String> reply, String field) {
		return Duration.ofMillis(Long.parseLong(reply.getOrDefault(field, "0")));
	}

}
