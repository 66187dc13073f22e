package io.dlock.internal.core;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;

import org.jspecify.annotations.Nullable;

/**
 * Tracks the {@link UnenteredHandle acquired leases} of each thread. A lease stops
 * protecting its thread's transactions when it is closed, or when the unit of work that
 * acquired it ends. A lost lease also stops when the thread requests its key again, or
 * when its handle has been garbage collected.
 * <p>
 * This class is thread-safe.
 */
final class UnenteredHandles {

	private final Supplier<@Nullable Object> currentUnitOfWork;

	private volatile ThreadLocal<OfThread> threads = ThreadLocal.withInitial(OfThread::new);

	/** Whether the application uses transactions. Otherwise, nothing is tracked. */
	private volatile boolean enabled;

	UnenteredHandles(Supplier<@Nullable Object> currentUnitOfWork) {
		this.currentUnitOfWork = currentUnitOfWork;
	}

	void enable() {
		this.enabled = true;
	}

	/**
	 * Adds a lease of the current thread.
	 * @return the action that removes it, or {@code null} if there are no transactions
	 */
	@Nullable Runnable add(LeaseHandle.Registration registration) {
		if (!this.enabled) {
			return null;
		}
		Object unitOfWork = this.currentUnitOfWork.get();
		UnenteredHandle lease = new UnenteredHandle(registration, unitOfWork);
		OfThread leases = this.threads.get();
		leases.add(lease);
		return () -> leases.remove(lease);
	}

	/** A thread that requests a key again has given up the lease that it has lost. */
	void removeLost(String key) {
		if (this.enabled) {
			this.threads.get().removeLost(key);
		}
	}

	/** Called at a restart, so that the leases of one test do not fail the next. */
	void removeAll() {
		this.threads = ThreadLocal.withInitial(OfThread::new);
	}

	/** Returns the leases that protect a transaction that this thread is beginning. */
	List<UnenteredHandle> forNewTransaction() {
		OfThread leases = this.threads.get();
		List<UnenteredHandle> all = leases.all();
		if (all.isEmpty()) {
			return all;
		}
		Object unitOfWork = this.currentUnitOfWork.get();
		List<UnenteredHandle> protecting = new ArrayList<>();
		for (UnenteredHandle acquired : all) {
			boolean outsideUnitOfWork = acquired.unitOfWork() != null && !acquired.unitOfWork().equals(unitOfWork);
			if (acquired.hasEnded() || (outsideUnitOfWork && unitOfWork != null)) {
				leases.remove(acquired);
			}
			else if (!outsideUnitOfWork) {
				protecting.add(acquired);
			}
		}
		return protecting;
	}

	/** The leases of one thread. Any thread can close one, and so remove it. */
	private static final class OfThread {

		/** The leases of each key. No list is empty. Guarded by {@code this}. */
		private final Map<String, List<UnenteredHandle>> byKey = new LinkedHashMap<>();

		synchronized void add(UnenteredHandle acquired) {
			this.byKey.computeIfAbsent(acquired.lease().key(), (key) -> new ArrayList<>(1)).add(acquired);
		}

		synchronized void remove(UnenteredHandle acquired) {
			List<UnenteredHandle> leases = this.byKey.get(acquired.lease().key());
			if (leases != null && leases.remove(acquired) && leases.isEmpty()) {
				this.byKey.remove(acquired.lease().key());
			}
		}

		synchronized void removeLost(String key) {
			List<UnenteredHandle> leases = this.byKey.get(key);
			if (leases != null && leases.removeIf((acquired) -> !acquired.lease().isValid()) && leases.isEmpty()) {
				this.byKey.remove(key);
			}
		}

		synchronized List<UnenteredHandle> all() {
			return this.byKey.isEmpty() ? List.of() : this.byKey.values().stream().flatMap(List::stream).toList();
		}

	}

}
