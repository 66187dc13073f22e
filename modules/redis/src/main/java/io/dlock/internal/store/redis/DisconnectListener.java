package io.dlock.internal.store.redis;

import java.util.function.Consumer;

import io.lettuce.core.RedisChannelHandler;
import io.lettuce.core.RedisConnectionStateListener;

/**
 * Passes a connection to an action whenever it is disconnected.
 */
record DisconnectListener(Consumer<RedisChannelHandler<?, ?>> action) implements RedisConnectionStateListener {

	@Override
	public void onRedisDisconnected(RedisChannelHandler<?, ?> connection) {
		this.action.accept(connection);
	}

}
