package io.dlock.internal.store.redis;

import java.time.Duration;
import java.util.function.Supplier;

import io.dlock.internal.store.StoreListener;
import io.dlock.internal.store.StoreTimer;
import io.lettuce.core.RedisURI;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

/**
 * Moves this instance to the new master in a Sentinel failover. The package documentation
 * describes the algorithm.
 * <p>
 * A {@link SentinelPoller} thread starts the move by calling
 * {@link #disconnectIfMasterReplaced()}. That wakes the thread of the
 * {@link RedisConnector}, which calls {@link #awaitMaster()}, connects, and calls
 * {@link #prepare} before the new connections are used.
 */
final class FailoverCoordinator {

	private static final Logger logger = LoggerFactory.getLogger(FailoverCoordinator.class);

	private final SentinelMonitor monitor;

	private final FailoverRecovery recovery;

	private final String description;

	private final StoreListener listener;

	private final StoreTimer timer;

	private final Supplier<@Nullable ConnectionSet> currentConnections;

	/**
	 * The master of the most recently prepared connections. Before the first connection,
	 * it is the first master that was selected, so that its successor gets a grace period
	 * even if this instance never reached it.
	 */
	private volatile @Nullable MasterConfiguration master;

	/**
	 * The latest grace period, which continues after a reconnect to the same master.
	 * Confined to the connector thread.
	 */
	private GracePeriod gracePeriod = GracePeriod.NONE;

	FailoverCoordinator(LettuceConnectionFactory factory, RedisStoreSettings settings, String instanceId,
			StoreListener listener, StoreTimer timer, Supplier<@Nullable ConnectionSet> currentConnections) {
		this.recovery = new FailoverRecovery(settings.keys(), instanceId);
		this.description = settings.description();
		this.listener = listener;
		this.timer = timer;
		this.currentConnections = currentConnections;
		this.monitor = new SentinelMonitor(factory, this::disconnectIfMasterReplaced);
	}

	void start() {
		this.monitor.start();
	}

	void stop(Duration timeout) throws InterruptedException {
		this.monitor.stop(timeout);
	}

	/** Abandons the current connections if the sentinels have replaced their server. */
	void disconnectIfMasterReplaced() {
		// The connector thread writes these two values in the opposite order, so new
		// connections are never mistaken for those to the former master.
		ConnectionSet connections = this.currentConnections.get();
		MasterConfiguration connected = this.master;
		if (connections != null && connected != null && !this.monitor.isMaster(connected)) {
			connections.abandon("the sentinels replaced the master at " + connected.address());
		}
	}

	/** Waits until the sentinels report a master, and returns it. */
	MasterConfiguration awaitMaster() throws InterruptedException {
		MasterConfiguration selected = this.monitor.awaitMaster();
		if (this.master == null) {
			this.master = selected;
		}
		return selected;
	}

	RedisURI uri(MasterConfiguration selected) {
		return this.monitor.uri(selected);
	}

	/**
	 * Prepares new connections for use. After a failover, this replays recent writes,
	 * starts the grace period and schedules the cleanup.
	 */
	void prepare(MasterConfiguration selected, ConnectionSet connections) {
		if (hasFailedOverTo(selected)) {
			this.recovery.replayWrites(connections);
			this.gracePeriod = GracePeriod.startingNow();
			this.timer.delayedExecutor(GracePeriod.LENGTH.toNanos()).execute(() -> cleanUp(connections));
			logger.info("Following the Sentinel failover of {} to the master at {}", this.description,
					selected.address());
		}
		connections.setGracePeriod(this.gracePeriod);
		this.master = selected;
	}

	/** The same address with a greater epoch means a failover followed by a failback. */
	private boolean hasFailedOverTo(MasterConfiguration selected) {
		MasterConfiguration former = this.master;
		return former != null && (!former.hasSameAddress(selected) || selected.epoch() > former.epoch());
	}

	private void cleanUp(ConnectionSet connections) {
		this.recovery.replayRevocations(connections);
		this.recovery.reportOwnLocks(connections, this.listener);
	}

	/** Records that the given master was unreachable or rejected writes. */
	void connectionFailed(MasterConfiguration selected) {
		this.monitor.connectionFailed(selected);
	}

	FailoverRecovery recovery() {
		return this.recovery;
	}

}
