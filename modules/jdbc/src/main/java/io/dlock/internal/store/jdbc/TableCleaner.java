package io.dlock.internal.store.jdbc;

import java.sql.SQLException;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;

import io.dlock.internal.store.StoreListener;
import io.dlock.internal.store.StoredText;
import io.dlock.internal.store.jdbc.ExpiredRows.Range;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Deletes expired rows, one range of the lock table at a time. Only the thread of the
 * {@link JdbcSession} uses this class.
 */
final class TableCleaner {

	private static final Logger logger = LoggerFactory.getLogger(TableCleaner.class);

	static final long INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(10);

	private static final int RANGE_SIZE = 500;

	/** A range that took 10 ms is followed by 30 ms in which only commands run. */
	private static final int DELAY_FACTOR = 3;

	/** A statement can conflict with the cleanup of another instance. */
	private static final int MAX_ATTEMPTS = 5;

	private final JdbcStoreSettings settings;

	private final StoreListener listener;

	/** The end of the latest range, or an empty string between two scans. */
	private String position = "";

	/** Kept for a retry, because a scan cannot find the fence rows of deleted locks. */
	private List<String> expired = List.of();

	private int failures;

	TableCleaner(JdbcStoreSettings settings, StoreListener listener) {
		this.settings = settings;
		this.listener = listener;
	}

	/** Returns 5 to 15 minutes, which spreads out instances that start together. */
	static long initialDelayNanos() {
		return INTERVAL_NANOS / 2 + ThreadLocalRandom.current().nextLong(INTERVAL_NANOS);
	}

	/**
	 * Cleans up one range.
	 * @return the nanoseconds until this method should be called again
	 */
	long run(LockTable table) {
		long start = System.nanoTime();
		ExpiredRows rows = new ExpiredRows(table);
		try {
			if (this.expired.isEmpty()) {
				Range range = rows.nextRange(this.position, RANGE_SIZE);
				this.expired = rows.find(range);
				this.position = range.last() ? "" : range.end();
			}
			rows.delete(this.expired, this.settings.fenceTable());
			endRange();
			if (this.position.isEmpty()) {
				return INTERVAL_NANOS;
			}
		}
		catch (SQLException | RuntimeException ex) {
			if (++this.failures == MAX_ATTEMPTS) {
				this.listener.log(() -> logger.warn("Failed to delete expired rows from tables '{}' and '{}': {}",
						this.settings.table(), this.settings.fenceTable(), StoredText.toLogLine(ex.getMessage())));
				endRange();
				return INTERVAL_NANOS;
			}
		}
		return ((System.nanoTime() - start) * DELAY_FACTOR) << this.failures;
	}

	private void endRange() {
		this.expired = List.of();
		this.failures = 0;
	}

}
