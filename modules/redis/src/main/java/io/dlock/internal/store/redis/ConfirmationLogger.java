package io.dlock.internal.store.redis;

import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;

import io.dlock.internal.store.StoreListener;
import io.dlock.internal.store.redis.client.RedisErrors;
import io.dlock.internal.store.redis.sentinel.MasterConfiguration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs why a {@link ConfirmationBarrier} has to wait for the sentinels. It outlives the
 * barrier, so that a reconnect does not repeat a warning. This class is thread-safe.
 */
final class ConfirmationLogger {

	private static final Logger logger = LoggerFactory.getLogger(ConfirmationLogger.class);

	private final RedisStoreSettings settings;

	private final StoreListener listener;

	private final AtomicBoolean missingReplicaLogged = new AtomicBoolean();

	private final AtomicBoolean denialLogged = new AtomicBoolean();

	ConfirmationLogger(RedisStoreSettings settings, StoreListener listener) {
		this.settings = settings;
		this.listener = listener;
	}

	void onAcknowledged() {
		if (this.missingReplicaLogged.compareAndSet(true, false)) {
			this.listener
				.log(() -> logger.info("A replica of {} is confirming locks again", this.settings.description()));
		}
	}

	void onNotAcknowledged(MasterConfiguration master, Duration timeout) {
		if (this.missingReplicaLogged.compareAndSet(false, true)) {
			this.listener.log(() -> logger
				.warn("No replica of the master at {} acknowledged a write within {} ms. Until a replica is in sync, "
						+ "each lock has to be confirmed by the sentinels, which adds about 10 ms to an acquisition",
						master.address(), timeout.toMillis()));
		}
	}

	/** Other failures also affect the scripts, and are reported as an outage. */
	void onWaitFailed(Throwable failure) {
		String error = RedisErrors.describe(failure);
		boolean denied = RedisErrors.isAccessDenied(failure) || error.contains("unknown command");
		if (denied && this.denialLogged.compareAndSet(false, true)) {
			this.listener.log(() -> logger.warn(
					"The replicas of {} cannot confirm locks ({}), so the sentinels confirm each lock, which adds about "
							+ "10 ms to an acquisition. Grant the Redis user the permissions +wait, +publish and &{}",
					this.settings.description(), error, this.settings.keys().channel("*")));
		}
	}

}
