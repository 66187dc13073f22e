package io.dlock.internal.store.redis;

import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;

import io.dlock.internal.store.StoreListener;
import io.dlock.internal.store.StoredText;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs the commands that Redis rejects as forbidden or unknown. They are not reported as
 * an outage, because the probe lock needs fewer commands and ends the outage immediately.
 * This class is thread-safe.
 */
final class RejectedCommandLogger {

	private static final Logger logger = LoggerFactory.getLogger(RejectedCommandLogger.class);

	/** Redis 7.0 does not name the command, so the same reply may have a new cause. */
	private static final long INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(1);

	/** Limits the output if each reply names a different key. */
	private static final int MAX_REPLIES_PER_INTERVAL = 3;

	/** The replies that were logged in the current interval. Guarded by {@code this}. */
	private final Set<String> logged = new HashSet<>();

	/** Guarded by {@code this}. */
	private long intervalEndsAt = System.nanoTime();

	void onRejected(String server, String reply, StoreListener listener) {
		if (markLogged(reply)) {
			listener.log(() -> logger.warn("{} rejected a command that dlock requires, so locks and jobs can fail ({})",
					server, StoredText.toLogLine(reply)));
		}
	}

	private synchronized boolean markLogged(String reply) {
		long now = System.nanoTime();
		if (now - this.intervalEndsAt >= 0) {
			this.intervalEndsAt = now + INTERVAL_NANOS;
			this.logged.clear();
		}
		return this.logged.size() < MAX_REPLIES_PER_INTERVAL && this.logged.add(reply);
	}

}
