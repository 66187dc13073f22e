package io.dlock.internal.store.redis;

import org.jspecify.annotations.Nullable;

import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

/**
 * How a grant or renewal is confirmed.
 */
enum ConfirmationMode {

	/** The master's response is sufficient. */
	NONE,

	/** One replica or half of the sentinels. See {@link ConfirmationBarrier}. */
	REPLICA_OR_SENTINELS,

	/** The configured number of replicas. See {@link ReplicationBarrier}. */
	REPLICAS;

	/** Returns the mode that a value of {@code dlock.replicas.min-acks} selects. */
	static ConfirmationMode of(@Nullable Integer minAcks, LettuceConnectionFactory factory) {
		if (minAcks != null) {
			return (minAcks > 0) ? REPLICAS : NONE;
		}
		// A single listed sentinel may be one of many, so it cannot rule out a failover.
		RedisSentinelConfiguration sentinel = factory.getSentinelConfiguration();
		boolean severalSentinels = sentinel != null && sentinel.getSentinels().size() > 1;
		return severalSentinels ? REPLICA_OR_SENTINELS : NONE;
	}

	/** Returns whether this mode sends {@code WAIT}, which blocks its connection. */
	boolean needsBarrierConnection() {
		return this != NONE;
	}

}
