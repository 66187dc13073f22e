package io.dlock.internal.store.redis;

import java.time.Duration;

import io.dlock.internal.store.StoreListener;
import io.dlock.internal.store.StoreTimer;

/**
 * What the parts of a {@link RedisLockStore} share between its start and its stop. Unlike
 * a {@link ConnectionSet}, it outlives a reconnect.
 */
record RedisStoreContext(RedisStoreSettings settings, RedisKeys keys, String instanceId, StoreListener listener,
		StoreTimer timer, Duration commandTimeout, ConfirmationSettings confirmation,
		ConfirmationLogger confirmationLogger) {

}
