package io.dlock.internal.core;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;

import io.dlock.LockKind;
import org.jspecify.annotations.Nullable;

/**
 * Joins leases to the transactions of the current thread, through the application's
 * {@link TransactionBinding}. This class is thread-safe.
 */
final class TransactionBridge {

	/** Bounds the cost of a savepoint. The timer detects the expiry of other leases. */
	private static final int MAX_EXPIRY_CHECKS = 10;

	private final AtomicLong lossCount = new AtomicLong();

	private final ScopedHolds scopedHolds;

	private final UnenteredHandles acquired;

	/** Set before the first lease is acquired, if the application uses transactions. */
	private volatile TransactionBinding binding = new TransactionBinding() {
	};

	TransactionBridge(ScopedHolds scopedHolds) {
		this.scopedHolds = scopedHolds;
		this.acquired = new UnenteredHandles(scopedHolds::currentUnitOfWork);
	}

	void setBinding(TransactionBinding binding, Supplier<List<TransactionLeaseView>> threadLeases) {
		binding.setThreadLeases(threadLeases, this.acquired::forNewTransaction, this::lossCount);
		this.binding = binding;
		this.acquired.enable();
	}

	boolean canRollBack() {
		return this.binding.canRollBack();
	}

	TransactionBinding binding() {
		return this.binding;
	}

	boolean releaseCompleted() {
		return this.binding.releaseCompleted();
	}

	List<LeaseState> boundLeases(String key) {
		return asHeld(this.binding.boundLeases(key));
	}

	List<LeaseState> someBoundLeases(int limit) {
		return asHeld(this.binding.someBoundLeases(limit));
	}

	@SuppressWarnings("unchecked") // Only bind() binds leases.
	private static List<LeaseState> asHeld(List<TransactionLeaseView> leases) {
		return (List<LeaseState>) (List<?>) leases;
	}

	/** Makes a handle protect the thread's transactions, until the result is run. */
	@Nullable Runnable protect(LeaseHandle.Registration registration) {
		return this.acquired.add(registration);
	}

	/**
	 * Ends the protection by the thread's lost leases of a key that it requests again.
	 */
	void forgetLost(String key) {
		this.acquired.removeLost(key);
	}

	void forgetAll() {
		this.acquired.removeAll();
	}

	/** See {@link TransactionBinding#beforeJoin}. */
	void beforeJoin(String key, Duration age, boolean untilCommit) {
		if (untilCommit) {
			try {
				this.binding.beforeJoin(key, age);
			}
			catch (RuntimeException ex) {
				throw failCommit(untilCommit, ex);
			}
		}
	}

	/** See {@link TransactionBinding#failCommit}. Returns the rejection. */
	RuntimeException failCommit(boolean untilCommit, RuntimeException rejection) {
		if (untilCommit) {
			this.binding.failCommit(rejection);
		}
		return rejection;
	}

	/**
	 * See {@link TransactionBinding#beforeUse}. Reentry, permits and fixed terms do not
	 * count.
	 */
	void beforeUse(List<LeaseState> leases) {
		List<TransactionLeaseView> unused = new ArrayList<>(leases.size());
		for (LeaseState lease : leases) {
			if (lease.definition().kind() != LockKind.SEMAPHORE && !lease.definition().fixedTerm()
					&& lease.markUsedByCurrentThread()) {
				unused.add(lease);
			}
		}
		if (!unused.isEmpty()) {
			this.binding.beforeUse(unused);
		}
	}

	void onLeaseLost() {
		this.lossCount.incrementAndGet();
	}

	/**
	 * Returns how many leases this registry has lost. The thread's outermost leases are
	 * checked first, because the timer may not have noticed their expiry after a pause.
	 */
	private long lossCount() {
		this.scopedHolds.holds().all().limit(MAX_EXPIRY_CHECKS).forEach((hold) -> hold.lease().lossException());
		return this.lossCount.get();
	}

	/** Gives the current transaction, if any, handles that keep leases until it ends. */
	void bind(List<LeaseState> leases, boolean untilCommit) {
		if (!untilCommit) {
			return;
		}
		try {
			this.binding.bind(leases, (lease) -> {
				LeaseHandle handle = LeaseHandle.share(lease);
				return (handle != null) ? handle.untilCommit(untilCommit).ownedByCurrentThread() : null;
			});
		}
		catch (RuntimeException ex) {
			throw failCommit(untilCommit, ex);
		}
	}

}
