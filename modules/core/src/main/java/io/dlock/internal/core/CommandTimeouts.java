package io.dlock.internal.core;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Tells how much longer a caller waits for a response from the store. This class is
 * thread-safe.
 */
final class CommandTimeouts {

	private final StoreClient store;

	private final RegistrySettings settings;

	private final Timer timer;

	private final InitialConnect initialConnect;

	private final OutageTracker outageTracker;

	/** When each server last responded while commands were waiting for their turn. */
	private final Map<String, Long> backlogResponses = new ConcurrentHashMap<>();

	CommandTimeouts(StoreClient store, RegistrySettings settings, Timer timer, InitialConnect initialConnect,
			OutageTracker outageTracker) {
		this.store = store;
		this.settings = settings;
		this.timer = timer;
		this.initialConnect = initialConnect;
		this.outageTracker = outageTracker;
	}

	/**
	 * Records that a server has responded while commands wait in the
	 * {@link CommandQueue}. A response during an outage does not count, because a server
	 * may accept releases while it rejects acquisitions.
	 */
	void recordBacklogResponse(String server) {
		if (!this.outageTracker.hasOutage(server)) {
			this.backlogResponses.put(server, this.timer.nanoTime());
		}
	}

	/**
	 * Returns what remains of the command timeout since the given time, which may be
	 * negative. The first connection attempt does not count, because a slow machine can
	 * need seconds to load the client.
	 */
	long untilCommandTimeoutNanos(long since) {
		long now = this.timer.nanoTime();
		long waitedNanos = Math.max(0, Math.min(now - since, now - this.initialConnect.endedAt()));
		return this.settings.commandTimeout().toNanos() - waitedNanos;
	}

	/**
	 * Returns what remains of the command timeout since the server of a key last worked
	 * on a backlog. While this is positive, the lack of a response is not an outage.
	 */
	long untilBacklogTimeoutNanos(String key) {
		Long respondedAt = this.backlogResponses.get(this.store.server(key));
		return (respondedAt != null) ? untilCommandTimeoutNanos(respondedAt) : 0;
	}

	/** Returns whether the server of a key is available and working on a backlog. */
	boolean isBusy(String key) {
		return untilBacklogTimeoutNanos(key) > 0 && !this.outageTracker.isUnavailable(key);
	}

}
