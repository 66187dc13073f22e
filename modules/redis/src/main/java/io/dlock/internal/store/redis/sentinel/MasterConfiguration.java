package io.dlock.internal.store.redis.sentinel;

import java.time.Duration;

/**
 * The master as reported by a sentinel.
 *
 * @param host the host name or IP address that the sentinel announces
 * @param port the port of the master
 * @param epoch the configuration epoch, which increases with each failover, or
 * {@link #UNKNOWN_EPOCH} if the sentinel does not disclose it
 */
public record MasterConfiguration(String host, int port, long epoch) {

	/**
	 * An upper bound for how long a former master accepts writes. The sentinels demote it
	 * after about 10 seconds.
	 */
	public static final Duration DEMOTION_TIME = Duration.ofSeconds(15);

	static final long UNKNOWN_EPOCH = -1;

	MasterConfiguration withEpoch(long epoch) {
		return new MasterConfiguration(this.host, this.port, epoch);
	}

	boolean hasEpoch() {
		return this.epoch != UNKNOWN_EPOCH;
	}

	/** Epoch 0 comes from a configuration file. Only a failover raises it. */
	boolean resultsFromFailover() {
		return this.epoch > 0;
	}

	/** Returns whether the epochs prove that a failover has replaced the other master. */
	boolean supersedes(MasterConfiguration other) {
		return resultsFromFailover() && this.epoch > other.epoch;
	}

	public boolean hasSameAddress(MasterConfiguration other) {
		return this.host.equals(other.host) && this.port == other.port;
	}

	/**
	 * Returns whether this master has replaced another. The same address with a greater
	 * epoch means a failover followed by a failback.
	 */
	public boolean isFailoverFrom(MasterConfiguration former) {
		return !former.hasSameAddress(this) || this.epoch > former.epoch;
	}

	public String address() {
		return this.host + ":" + this.port;
	}

}
