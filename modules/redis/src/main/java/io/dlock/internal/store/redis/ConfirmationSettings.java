package io.dlock.internal.store.redis;

import io.dlock.internal.store.redis.client.ConnectionFactories;

import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

/**
 * How grants and renewals are confirmed, according to {@code dlock.replicas}.
 *
 * @param enabled whether they are confirmed at all
 * @param minAcks the number of replicas that are required even if they are down
 * @param waitMillis the timeout of {@code WAIT}
 */
record ConfirmationSettings(boolean enabled, int minAcks, long waitMillis) {

	static ConfirmationSettings of(RedisStoreSettings settings, LettuceConnectionFactory factory) {
		Integer minAcks = settings.minAcks();
		long ackMillis = settings.ackTimeout().toMillis();
		if (minAcks != null) {
			return new ConfirmationSettings(minAcks > 0, minAcks, ackMillis);
		}
		// The client's timeout would discard the response, and 0 would wait forever.
		long limitMillis = ConnectionFactories.replicationTimeout(factory).toMillis() / 2;
		return new ConfirmationSettings(factory.isRedisSentinelAware() || factory.isClusterAware(), 0,
				Math.max(1, Math.min(ackMillis, limitMillis)));
	}

}
