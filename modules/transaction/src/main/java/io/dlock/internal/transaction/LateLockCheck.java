package io.dlock.internal.transaction;

import java.sql.Connection;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

import io.dlock.internal.core.TransactionLeaseView;
import io.dlock.internal.fence.Snapshots;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import org.springframework.dao.DataAccessException;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.support.ResourceTransactionManager;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;

/**
 * Rejects or logs a lock that is younger than the {@linkplain Snapshots snapshot} of a
 * transaction that it should protect. This class is thread-safe.
 */
final class LateLockCheck {

	private static final Logger logger = LoggerFactory.getLogger(LateLockCheck.class);

	static final boolean JDBC_PRESENT = ClassUtils.isPresent("org.springframework.jdbc.core.JdbcTemplate",
			LateLockCheck.class.getClassLoader());

	private static final boolean JPA_PRESENT = Stream
		.of("jakarta.persistence.EntityManager", "org.springframework.orm.jpa.JpaTransactionManager")
		.allMatch((name) -> ClassUtils.isPresent(name, LateLockCheck.class.getClassLoader()));

	private final FenceSelection fences;

	/** For each entity manager's holder, the leases that its snapshot precedes. */
	private final Map<Object, Map<TransactionLeaseView, RuntimeException>> inherited = Collections
		.synchronizedMap(new WeakHashMap<>());

	private final Set<LateLockSite> loggedSites = ConcurrentHashMap.newKeySet();

	private final LateLockPolicy policy;

	LateLockCheck(FenceSelection fences, LateLockPolicy policy) {
		this.fences = fences;
		this.policy = policy;
	}

	/**
	 * Checks a lock that is about to join the current transaction. A transaction that
	 * declares its isolation level accepts its snapshot, which only a table has to know.
	 * @return whether the lock is known to be late, but has been accepted
	 */
	boolean beforeJoin(String key, Object manager, @Nullable Integer declared, boolean afterCompletion) {
		if (!JDBC_PRESENT || (declared != null
				&& (declared != Connection.TRANSACTION_REPEATABLE_READ || this.fences.tables().isEmpty()))) {
			return false;
		}
		RuntimeException rejection = Snapshots.checkTransaction(key, manager);
		if (declared == null) {
			report(TransactionSynchronizationManager.getCurrentTransactionName(), key, rejection, afterCompletion);
		}
		return rejection != null;
	}

	/**
	 * Checks new leases against the entity managers that are between two transactions.
	 * The result matters only if one of them begins a transaction under these leases.
	 */
	void beforeUse(List<TransactionLeaseView> leases) {
		if (JPA_PRESENT) {
			LoadedEntities.forEachIdleConnection((factory, connection) -> {
				RuntimeException rejection = Snapshots.checkNextTransaction(leases.getFirst().key(), factory,
						connection);
				if (rejection != null) {
					var late = this.inherited.computeIfAbsent(TransactionSynchronizationManager.getResource(factory),
							(_) -> new WeakHashMap<>());
					leases.forEach((lease) -> late.put(lease, rejection));
				}
			});
		}
	}

	/** Rejects a transaction that would inherit a snapshot from before its leases. */
	void beforeBegin(Object manager, TransactionExecution transaction, Set<TransactionLeaseView> leases,
			boolean afterCompletion) {
		if (manager instanceof ResourceTransactionManager resources) {
			Object holder = TransactionSynchronizationManager.getResource(resources.getResourceFactory());
			Map<TransactionLeaseView, RuntimeException> late = (holder != null) ? this.inherited.get(holder) : null;
			if (late != null) {
				leases.forEach((lease) -> report(transaction.getTransactionName(), lease.key(), late.get(lease),
						afterCompletion));
			}
		}
	}

	/**
	 * Throws or logs a rejection, if there is one.
	 * @param afterCompletion whether the lock follows a commit or rollback. Spring would
	 * then only log the exception, or make a retry repeat the committed work
	 */
	void report(@Nullable String transaction, String key, @Nullable RuntimeException rejection,
			boolean afterCompletion) {
		if (rejection == null) {
			return;
		}
		if (!afterCompletion && (this.policy != LateLockPolicy.LOG || rejection instanceof DataAccessException)) {
			throw rejection;
		}
		if (LateLockSite.of(transaction, key).addTo(this.loggedSites)) {
			logger.warn("Accepted a late lock because {}. This site is not logged again",
					afterCompletion ? "it follows the end of a transaction" : "dlock.fence.late-locks=log", rejection);
		}
	}

}
