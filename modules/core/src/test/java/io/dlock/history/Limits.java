package io.dlock.history;

import java.time.Duration;

/**
 * The tolerances for checking a history, in nanoseconds.
 *
 * @param lossDelay how long a holder may take to detect its loss after the store has lost
 * writes, or zero if the store is durable
 * @param slack the allowance for scheduling delays on a busy machine
 */
public record Limits(long ttl, long lossDelay, long slack) {

	/** Returns the limits for a store that never loses writes. */
	public static Limits strict(Duration ttl, Duration slack) {
		return new Limits(ttl.toNanos(), 0, slack.toNanos());
	}

	/**
	 * Returns the limits for a store that may lose writes. A holder that has lost its
	 * lock in this way is valid for at most a TTL, because it cannot renew it.
	 */
	public static Limits losingWrites(Duration ttl, Duration slack) {
		return new Limits(ttl.toNanos(), ttl.toNanos(), slack.toNanos());
	}

}
