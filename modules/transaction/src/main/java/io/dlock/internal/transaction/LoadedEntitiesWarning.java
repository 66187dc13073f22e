package io.dlock.internal.transaction;

import java.lang.reflect.Method;
import java.util.Collections;
import java.util.Map;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;

import io.dlock.internal.core.TransactionalLease;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;

/**
 * Logs a warning, once per transactional method, if the persistence context already
 * contains loaded entities when a lock is acquired. Hibernate does not reload them, so
 * the transaction may overwrite the changes of the previous holder. This class is
 * thread-safe.
 */
public final class LoadedEntitiesWarning implements BiConsumer<TransactionalLease, String> {

	/**
	 * A persistence context with more entities than this is inspected only once, so that
	 * the cost of a lock does not grow with its transaction.
	 */
	private static final int LARGE_CONTEXT_SIZE = 100;

	private static final Logger logger = LoggerFactory.getLogger(LoadedEntitiesWarning.class);

	private final Set<String> reportedTransactions = ConcurrentHashMap.newKeySet();

	/**
	 * The entity manager factories that have been inspected for each lease. Only the
	 * first inspection counts, because later entities were loaded under the lock.
	 */
	private final Map<TransactionalLease, Set<Object>> inspectedFactories = Collections
		.synchronizedMap(new WeakHashMap<>());

	private final Set<EntityManagerHolder> inspectedLargeContexts = Collections
		.synchronizedSet(Collections.newSetFromMap(new WeakHashMap<>()));

	@Override
	public void accept(TransactionalLease lease, String transactionName) {
		Set<Object> inspected = this.inspectedFactories.computeIfAbsent(lease, (key) -> ConcurrentHashMap.newKeySet());
		TransactionSynchronizationManager.getResourceMap().forEach((factory, resource) -> {
			if (resource instanceof EntityManagerHolder holder && inspected.add(factory)
					&& !this.reportedTransactions.contains(transactionName) && hasLoadedEntities(holder)) {
				warnOnce(lease, transactionName);
			}
		});
	}

	private void warnOnce(TransactionalLease lease, String transactionName) {
		if (this.reportedTransactions.add(transactionName)) {
			logger.warn(
					"Transaction '{}' ran under lock '{}' with entities that were loaded before the lock was"
							+ " acquired, so it may overwrite concurrent changes. Acquire the lock first and set"
							+ " spring.jpa.open-in-view=false, or add a @Version attribute to the entities",
					transactionName, lease.key());
		}
	}

	/**
	 * Hibernate gives the entities that the current transaction has persisted or updated
	 * the lock mode {@code WRITE}, and no other transaction can change their rows. The
	 * methods are called by name to avoid the dependency.
	 */
	private boolean hasLoadedEntities(EntityManagerHolder holder) {
		try {
			Object context = call(holder.getEntityManager().getDelegate(), "SharedSessionContractImplementor",
					"getPersistenceContext");
			int size = (int) call(context, "PersistenceContext", "getNumberOfManagedEntities");
			if (size > LARGE_CONTEXT_SIZE && !this.inspectedLargeContexts.add(holder)) {
				return false;
			}
			Method getLockMode = method(context, "EntityEntry", "getLockMode");
			for (Map.Entry<?, ?> entity : (Map.Entry<?, ?>[]) call(context, "PersistenceContext",
					"reentrantSafeEntityEntries")) {
				if (!getLockMode.invoke(entity.getValue()).toString().equals("WRITE")) {
					return true;
				}
			}
			return false;
		}
		catch (ReflectiveOperationException | IllegalArgumentException | IllegalStateException ex) {
			// Another JPA provider, or a StatelessSession, which does not cache entities.
			return false;
		}
	}

	private static Object call(Object target, String spi, String name) throws ReflectiveOperationException {
		return method(target, spi, name).invoke(target);
	}

	private static Method method(Object target, String spi, String name) throws ReflectiveOperationException {
		Class<?> type = ClassUtils.forName("org.hibernate.engine.spi." + spi, target.getClass().getClassLoader());
		return type.getMethod(name);
	}

}
