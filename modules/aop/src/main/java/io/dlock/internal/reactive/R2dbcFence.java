package io.dlock.internal.reactive;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;

import io.dlock.internal.sql.AdvisoryLocks;
import io.dlock.internal.transaction.LateLockSite;
import io.r2dbc.spi.Connection;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The settings and the warnings that the transactions of one R2DBC transaction manager
 * share. This class is thread-safe.
 */
final class R2dbcFence {

	private static final Logger logger = LoggerFactory.getLogger(R2dbcFence.class);

	private final String managerName;

	private final boolean rejectLateLocks;

	private final AtomicBoolean warned = new AtomicBoolean();

	private final Set<LateLockSite> loggedSites = ConcurrentHashMap.newKeySet();

	private volatile boolean enabled;

	R2dbcFence(String managerName, boolean enabled, boolean rejectLateLocks) {
		this.managerName = managerName;
		this.enabled = enabled;
		this.rejectLateLocks = rejectLateLocks;
	}

	/** Returns the advisory locks of a driver's connection, or null if it has none. */
	@Nullable AdvisoryLocks findLocks(Connection session) {
		if (!this.enabled) {
			return null;
		}
		String driver = session.getClass().getPackageName();
		String version = session.getMetadata().getDatabaseVersion();
		AdvisoryLocks locks = AdvisoryLocks.forR2dbc(driver, version);
		// H2 is the usual database of tests, in which a warning would be noise.
		if (locks == null && !driver.equals("io.r2dbc.h2")) {
			warnOnce("dlock cannot use advisory locks with the driver %s and the server %s".formatted(driver, version));
		}
		return locks;
	}

	/** Lets all further transactions proceed without advisory locks. */
	void disable(String reason) {
		this.enabled = false;
		warnOnce("a statement for advisory locks failed: " + reason);
	}

	private void warnOnce(String reason) {
		if (!this.warned.getAndSet(true)) {
			LoggerFactory.getLogger("io.dlock.unfenced." + this.managerName)
				.warn("A delayed commit of transaction manager '{}' can overwrite the work of a lock's next holder."
						+ " Set dlock.fence.advisory-locks=false to accept that. The cause is that {}",
						this.managerName, reason);
		}
	}

	/**
	 * Applies {@code dlock.fence.late-locks}.
	 * @return the reason to reject the lock, or null if the transaction may proceed
	 */
	@Nullable String reportLateLock(String key, @Nullable String transaction) {
		String reason = """
				Lock '%s' cannot protect %s, which has already executed a statement. Under REPEATABLE_READ, the default of \
				MySQL and MariaDB, it could miss and overwrite the previous holder's changes. Acquire all locks first, or set \
				@Transactional(isolation = Isolation.READ_COMMITTED) on the outermost method. At any level, repeat under the \
				lock each check that precedes it. If the lock does not protect this transaction, set untilCommit = false"""
			.formatted(key, (transaction != null) ? "the transaction of " + transaction : "its transaction");
		if (this.rejectLateLocks) {
			return reason;
		}
		if (LateLockSite.of(transaction, key).addTo(this.loggedSites)) {
			logger.warn("Accepted a late lock because dlock.fence.late-locks=log. This site is not logged again. {}",
					reason);
		}
		return null;
	}

}
