package io.dlock.internal.fence;

import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;

import io.dlock.internal.core.TransactionLeaseView;
import io.dlock.internal.sql.SqlErrors;
import io.dlock.internal.store.StoredText;
import org.slf4j.LoggerFactory;

/**
 * Remembers in which databases the JDBC or R2DBC transactions of one manager can use
 * advisory locks. If an error shows that the locks are not available, transactions
 * proceed without them after one warning. Any other error rejects its transaction. This
 * class is thread-safe.
 */
public final class GateHealth {

	/** The start of the name of each manager's logger for unfenced commits. */
	static final String LOGGER_PREFIX = "io.dlock.unfenced.";

	/** The risk if a manager's commits cannot take advisory locks. */
	public static final String DELAYED_COMMIT = """
			A delayed commit of transaction manager '{}' can overwrite the work of a lock's next holder. Set \
			dlock.fence.table to prevent that with JDBC, or dlock.fence.advisory-locks=false to accept it""";

	/** The risk if they cannot set the {@link IdleTimeout}. */
	static final String VANISHED_HOST = """
			A host that fails during a commit of transaction manager '{}' can block its lock for hours. Set a \
			timeout for idle transactions on the server, and then dlock.fence.advisory-locks=false""";

	/** How long a rejected statement is not retried, to spare the server's log. */
	private static final Duration RETRY_DELAY = Duration.ofMinutes(1);

	private final String managerName;

	private final String risk;

	private final AtomicBoolean warned = new AtomicBoolean();

	/** Until when each database that has rejected a statement is not asked again. */
	private final Map<String, Long> disabledUntil = new ConcurrentHashMap<>();

	/** The databases that are known to support advisory locks. */
	private final Set<String> verified = ConcurrentHashMap.newKeySet();

	/**
	 * Creates an instance that has seen no database yet.
	 * @param managerName the name of the manager in log messages
	 * @param risk the start of the warning
	 */
	public GateHealth(String managerName, String risk) {
		this.managerName = managerName;
		this.risk = risk;
	}

	/** Returns for how long a session may be silent while it commits under leases. */
	public static long idleSeconds(List<TransactionLeaseView> leases) {
		return leases.stream().mapToLong((lease) -> lease.ttl().plusMillis(999).toSeconds()).min().orElseThrow();
	}

	public boolean isDisabled(String database) {
		Long until = this.disabledUntil.get(database);
		return until != null && System.nanoTime() - until < 0;
	}

	public boolean isVerified(String database) {
		return this.verified.contains(database);
	}

	public void onVerified(String database) {
		this.verified.add(database);
	}

	/**
	 * Records a failed statement, and returns whether it has disabled the database.
	 * @param aborted whether the failure has cost the transaction
	 */
	public boolean disableIfUnsupported(String database, SQLException failure, boolean aborted) {
		this.verified.remove(database);
		if (!SqlErrors.isUnsupported(failure)) {
			return false;
		}
		// After an abort, every further attempt could cost a transaction.
		this.disabledUntil.put(database, System.nanoTime() + (aborted ? Long.MAX_VALUE / 2 : RETRY_DELAY.toNanos()));
		warnOnce("a statement for advisory locks failed: " + StoredText.toLogLine(failure.getMessage()));
		return true;
	}

	/** Returns the message with which a failed statement rejects its transaction. */
	public static String describe(String key, SQLException failure) {
		if (SqlErrors.isTimeout(failure)) {
			return "The transaction was not committed, because an earlier commit under lock '" + key
					+ "' is still under way. It can be retried";
		}
		return """
				The transaction was not committed, because a statement for the advisory lock of '%s' failed (%s). It can \
				be retried. If it keeps failing, acquire the lock before the transaction begins or, if the database has \
				no advisory locks, set dlock.fence.table (JDBC) or dlock.fence.advisory-locks=false"""
			.formatted(key, StoredText.toLogLine(failure.getMessage()));
	}

	/** H2 is the usual database of tests, in which a warning would be noise. */
	public void onUnknownDriver(String driver, boolean h2) {
		if (!h2) {
			warnOnce("dlock cannot use advisory locks with " + driver
					+ ", or a connection can stand for several sessions, as with sharding or load balancing");
		}
	}

	void warnOnce(String reason) {
		if (!this.warned.getAndSet(true)) {
			LoggerFactory.getLogger(LOGGER_PREFIX + this.managerName)
				.warn(this.risk + ". The cause is that {}", this.managerName, reason);
		}
	}

}
