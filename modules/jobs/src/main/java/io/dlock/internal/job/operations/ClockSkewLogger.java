package io.dlock.internal.job.operations;

import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.concurrent.atomic.AtomicBoolean;

import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Warns once if the store's clock differs from the system clock. The scheduler's clock is
 * not compared, because an application may shift it deliberately. This class is
 * thread-safe.
 */
public final class ClockSkewLogger {

	private static final Duration MAX_SKEW = Duration.ofSeconds(2);

	private static final Logger logger = LoggerFactory.getLogger(ClockSkewLogger.class);

	private final boolean enabled;

	private final AtomicBoolean logged = new AtomicBoolean();

	/**
	 * Creates a logger.
	 * @param enabled {@code false} for the in-memory store, whose clock tests can advance
	 */
	public ClockSkewLogger(boolean enabled) {
		this.enabled = enabled;
	}

	/**
	 * Compares the store's time with the whole round trip, so that a slow response or a
	 * process pause is not mistaken for skew. For a request that was sent at 12:00:00 and
	 * took five seconds, any time from 11:59:58 to 12:00:07 is acceptable.
	 * @param requestedAt the system time before the request was sent
	 * @param storeTime the time in the store's response
	 */
	void logIfSkewed(Instant requestedAt, Instant storeTime) {
		Instant now = Instant.now();
		boolean skewed = storeTime.isBefore(requestedAt.minus(MAX_SKEW)) || storeTime.isAfter(now.plus(MAX_SKEW));
		if (this.enabled && skewed && this.logged.compareAndSet(false, true)) {
			logger.warn(
					"The lock store's clock ({}) differs from this instance's clock ({}). Cron jobs follow the store's"
							+ " clock, so they can start early or late. Synchronize the clocks, for example with NTP",
					storeTime.truncatedTo(ChronoUnit.MILLIS), now.truncatedTo(ChronoUnit.MILLIS));
		}
	}

}
