package io.dlock.internal.transaction.reactive;

import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

import io.dlock.internal.core.TransactionLeaseView;
import io.dlock.internal.transaction.CommitVerifier;
import org.jspecify.annotations.Nullable;

/**
 * The conditions under which a reactive transaction may commit: none of its leases has
 * been lost, and none of its locks has been rejected. This class is thread-safe.
 */
final class ReactiveCommitCheck {

	/**
	 * The checks that have a lease. A call cannot otherwise see the transactions that
	 * begin inside it. Weak, because Spring does not complete every transaction.
	 */
	private static final Set<ReactiveCommitCheck> running = Collections
		.synchronizedSet(Collections.newSetFromMap(new WeakHashMap<>()));

	private final Map<String, TransactionLeaseView> leasesByKey = new ConcurrentHashMap<>();

	private volatile @Nullable RuntimeException rejection;

	private volatile boolean passed;

	/** Returns whether a lost lease has transactions, of which none can commit. */
	static boolean rollsBack(TransactionLeaseView lost) {
		List<ReactiveCommitCheck> checks = Stream.of(running.toArray(new ReactiveCommitCheck[0]))
			.filter((check) -> lost.equals(check.leasesByKey.get(lost.key())))
			.toList();
		return !checks.isEmpty() && checks.stream().noneMatch(ReactiveCommitCheck::hasPassed);
	}

	/** Returns whether the lease is new. It replaces only one that has been released. */
	boolean add(TransactionLeaseView lease) {
		TransactionLeaseView known = this.leasesByKey.get(lease.key());
		if (known != null && (known.isValid() || known.lossException() != null)) {
			return false;
		}
		this.leasesByKey.put(lease.key(), lease);
		running.add(this);
		return true;
	}

	List<TransactionLeaseView> leases() {
		return List.copyOf(this.leasesByKey.values());
	}

	void reject(RuntimeException reason) {
		if (this.rejection == null) {
			this.rejection = reason;
		}
	}

	void assertNotRejected() {
		if (this.rejection != null) {
			throw this.rejection;
		}
	}

	void verify() {
		assertNotRejected();
		CommitVerifier.assertNotLost(leases());
	}

	/**
	 * Permits the commit. A caller that has seen a loss relies on {@link #passed}, so
	 * either it sees that flag or the second verification sees the loss.
	 */
	void pass() {
		verify();
		this.passed = true;
		verify();
	}

	boolean hasPassed() {
		return this.passed;
	}

	/** A transaction that was open at a loss stays known, as its caller may yet ask. */
	void end() {
		if (leases().stream().allMatch((lease) -> lease.lossException() == null)) {
			running.remove(this);
		}
	}

}
