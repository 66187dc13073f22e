package io.dlock.internal.store.redis.sentinel;

import java.util.List;
import java.util.Map;

/**
 * What a sentinel says about itself and the other sentinels.
 *
 * @param id the result of {@code SENTINEL MYID}
 * @param peers the other sentinels that it remembers, whether or not they still exist
 */
record SentinelIdentity(String id, List<Peer> peers) {

	/**
	 * An entry of {@code SENTINEL SENTINELS}.
	 *
	 * @param heard whether the reporting sentinel is in contact with this one
	 */
	record Peer(String id, String host, int port, boolean heard) {

		/** Sentinels ping each other once per second. */
		private static final long MAX_SILENCE_MILLIS = 1500;

		static Peer parse(Map<String, String> reply) {
			return new Peer(reply.getOrDefault("runid", ""), reply.getOrDefault("ip", ""),
					Integer.parseInt(reply.getOrDefault("port", "0")),
					Long.parseLong(reply.getOrDefault("last-ok-ping-reply", "0")) < MAX_SILENCE_MILLIS);
		}

		/** The port is 0 once another sentinel has taken over the address. */
		boolean hasAddress() {
			return !this.host.isBlank() && this.port > 0 && this.port <= 0xFFFF;
		}

		String address() {
			return this.host + ":" + this.port;
		}

	}

}
