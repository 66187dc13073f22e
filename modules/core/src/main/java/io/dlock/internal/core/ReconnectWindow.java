package io.dlock.internal.core;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;

import io.dlock.internal.store.CommandNotSentException;
import org.jspecify.annotations.Nullable;

/**
 * The time after an outage in which other instances may still be reconnecting. While the
 * window is open, a job's missing outcome does not prove that its instance has crashed.
 * <p>
 * The {@link OutageTracker} opens the window whenever the store becomes available to this
 * instance. This class is thread-safe.
 */
final class ReconnectWindow {

	/**
	 * How many command timeouts an instance may need to reconnect and write, apart from
	 * its backoff: an attempt that began during the outage has to time out first.
	 */
	private static final int TIMEOUTS_TO_RECONNECT = 5;

	private final StoreClient store;

	private final Timer timer;

	private final Duration attemptTime;

	/** The latest recovery, or null before the first connection. */
	private final AtomicReference<@Nullable Recovery> recovery = new AtomicReference<>();

	ReconnectWindow(StoreClient store, RegistrySettings settings, Timer timer) {
		this.store = store;
		this.timer = timer;
		this.attemptTime = settings.commandTimeout().multipliedBy(TIMEOUTS_TO_RECONNECT);
	}

	/** An instance that has just started cannot know whether an outage preceded it. */
	void onConnected(boolean firstConnection) {
		open(firstConnection ? this.store.maxReconnectBackoff().toNanos() : 0);
	}

	/**
	 * Allows for how far other instances may have backed off during an outage. A delay
	 * that doubles with each attempt never exceeds the time that has already passed.
	 * @param denied whether the server rejected the credentials during the outage
	 */
	void onOutageEnded(long outageNanos, boolean denied) {
		long maxBackoffNanos = this.store.maxReconnectBackoff().toNanos();
		if (denied) {
			maxBackoffNanos = Math.max(maxBackoffNanos, CommandNotSentException.MAX_DENIAL_BACKOFF.toNanos());
		}
		open(Math.min(outageNanos, maxBackoffNanos));
	}

	private void open(long backoffNanos) {
		Recovery latest = new Recovery(this.timer.nanoTime(), backoffNanos);
		this.recovery.updateAndGet((earlier) -> (earlier != null) ? earlier.followedBy(latest) : latest);
	}

	/**
	 * See {@link InternalRegistry#reconnectWindow}.
	 * @param unavailable whether the server still has an outage
	 */
	Duration remaining(boolean unavailable, Duration longestOutage) {
		Recovery last = this.recovery.get();
		if (unavailable || last == null) {
			return this.attemptTime;
		}
		long backoffNanos = Math.min(last.backoffNanos(), Math.max(0, TimeUnit.NANOSECONDS.convert(longestOutage)));
		long elapsedNanos = this.timer.nanoTime() - last.at();
		return Duration.ofNanos(Math.max(0, this.attemptTime.toNanos() + backoffNanos - elapsedNanos));
	}

	/** Returns the longest time that this instance may need to reconnect and write. */
	Duration maxReconnectTime() {
		return this.attemptTime.plus(this.store.maxReconnectBackoff());
	}

	/**
	 * The moment at which the store became available to this instance.
	 *
	 * @param backoffNanos how much later other instances may try to reconnect
	 */
	private record Recovery(long at, long backoffNanos) {

		/** A short outage does not cancel the backoff that a long one has left. */
		Recovery followedBy(Recovery next) {
			long remaining = this.backoffNanos - (next.at - this.at);
			return new Recovery(next.at, Math.max(next.backoffNanos, remaining));
		}

	}

}
