package io.dlock.internal.transaction;

import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

import io.dlock.internal.fence.TransactionResources;
import org.jspecify.annotations.Nullable;

import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;
import org.springframework.transaction.support.ResourceTransactionManager;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;

/**
 * Selects the transaction that a lock joins, which is the one in which the locked work
 * commits. That is the thread's innermost transaction, unless it has no resource or the
 * locked method declares the manager of another resource. The lock then joins an
 * enclosing transaction on the method's resource, or none. This class is thread-safe.
 */
final class TransactionSelector {

	/** Any other manager may only hide its resource, as that of MyBatis-Flex does. */
	private static final Set<String> RESOURCELESS_MANAGERS = Set.of(
			"org.springframework.batch.infrastructure.support.transaction.ResourcelessTransactionManager",
			"org.springframework.integration.transaction.PseudoTransactionManager");

	private final Set<String> excludedNames = ConcurrentHashMap.newKeySet();

	@SuppressWarnings("ThreadLocalUsage") // Each binding has its own transactions.
	private final ThreadLocal<@Nullable Declaration> declaration = new ThreadLocal<>();

	void exclude(String transactionName) {
		this.excludedNames.add(transactionName);
	}

	boolean isExcluded(TransactionExecution transaction) {
		return this.excludedNames.contains(transaction.getTransactionName());
	}

	/**
	 * Records the manager of the method that the thread is calling. A manager that is not
	 * derived from Spring's base class may delegate to any other, so it is ignored.
	 * @return the action that ends the declaration
	 */
	Runnable declare(@Nullable Object manager, ThreadTransactions transactions) {
		Declaration outer = this.declaration.get();
		if (manager instanceof AbstractPlatformTransactionManager && !isResourceless(manager)) {
			this.declaration.set(new Declaration(resource(manager), transactions.innermost()));
		}
		return () -> this.declaration.set(outer);
	}

	/** Returns the transaction for a lock, which may be running its callbacks. */
	@SuppressWarnings("ReferenceEquality") // Each transaction has one state.
	@Nullable TransactionState select(ThreadTransactions transactions) {
		Declaration declared = this.declaration.get();
		Object resource = (declared != null && declared.caller() == transactions.innermost()) ? declared.resource()
				: null;
		TransactionState current = current(transactions);
		if ((current != null) ? commitsWork(current, resource) : resource == null) {
			return current;
		}
		for (TransactionState enclosing : transactions.all().reversed()) {
			if (mayKeepLocks(enclosing, resource)
					&& !isSuspended(Objects.requireNonNull(enclosing.execution()), resource, current == null)) {
				return enclosing;
			}
		}
		return null;
	}

	/**
	 * Returns whether an enclosing transaction may keep the locks for work on a resource.
	 * @param resource null for any resource
	 */
	boolean mayKeepLocks(TransactionState enclosing, @Nullable Object resource) {
		TransactionExecution execution = enclosing.execution();
		return execution != null && enclosing.isRegistered() && !isExcluded(execution)
				&& commitsWork(enclosing, resource);
	}

	/**
	 * JTA binds no resource to the thread, so its transaction counts as suspended in any
	 * scope without a transaction.
	 */
	private static boolean isSuspended(TransactionExecution transaction, @Nullable Object resource,
			boolean inEmptyScope) {
		if (resource instanceof Class) {
			return inEmptyScope;
		}
		return (resource != null && !TransactionSynchronizationManager.hasResource(resource))
				|| (LateLockCheck.JDBC_PRESENT && TransactionResources.isSuspended(transaction));
	}

	private @Nullable TransactionState current(ThreadTransactions transactions) {
		TransactionState ended = transactions.ended();
		if (ended != null && ended.keepsConnectionInTransaction()) {
			return ended;
		}
		String name = TransactionSynchronizationManager.getCurrentTransactionName();
		boolean joinable = TransactionSynchronizationManager.isActualTransactionActive()
				&& TransactionSynchronizationManager.isSynchronizationActive()
				&& (name == null || !this.excludedNames.contains(name));
		return joinable ? transactions.current() : null;
	}

	/**
	 * Returns whether a transaction may commit the work on a resource.
	 * @param resource null for any resource
	 */
	private static boolean commitsWork(TransactionState transaction, @Nullable Object resource) {
		Object manager = transaction.findings().manager();
		if (manager != null) {
			return !isResourceless(manager) && (resource == null || resource.equals(resource(manager)));
		}
		// The manager is not a bean. The default one of Spring Batch binds itself.
		return TransactionSynchronizationManager.getResourceMap()
			.keySet()
			.stream()
			.noneMatch(TransactionSelector::isResourceless)
				&& (resource == null || resource instanceof Class
						|| TransactionSynchronizationManager.hasResource(resource));
	}

	private static boolean isResourceless(Object manager) {
		return RESOURCELESS_MANAGERS.contains(manager.getClass().getName());
	}

	/**
	 * Identifies what the transactions of a manager commit. If that is unknown, as with
	 * JTA, all managers of a class are assumed to share their transactions.
	 */
	private static Object resource(Object manager) {
		Object dataSource = LateLockCheck.JDBC_PRESENT ? TransactionResources.dataSource(manager) : null;
		if (dataSource != null) {
			return dataSource;
		}
		return (manager instanceof ResourceTransactionManager resources) ? resources.getResourceFactory()
				: ClassUtils.getUserClass(manager);
	}

	/**
	 * The resource of a locked method.
	 *
	 * @param caller the innermost transaction at the call. The declaration does not apply
	 * within a later one, such as the method's own
	 */
	private record Declaration(Object resource, @Nullable TransactionState caller) {
	}

}
