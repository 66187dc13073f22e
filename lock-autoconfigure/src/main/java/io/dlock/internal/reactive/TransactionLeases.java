package io.dlock.internal.reactive;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;

import io.dlock.DistributedLock;
import io.dlock.Lease;
import io.dlock.LockLostException;
import io.dlock.StaleLockException;
import io.dlock.internal.core.DefaultLeaseGroup;
import io.dlock.internal.core.RetainedLeases;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;
import reactor.util.context.ContextView;

import org.springframework.transaction.reactive.TransactionContext;
import org.springframework.transaction.reactive.TransactionSynchronization;
import org.springframework.transaction.reactive.TransactionSynchronizationManager;

/**
 * The leases that a reactive transaction holds until it completes. The transaction is
 * rolled back instead of committed if one of them has been lost.
 */
final class TransactionLeases implements TransactionSynchronization {

	/** Guarded by this, as is {@link #completed}. */
	private final Map<String, Lease> leasesByKey = new HashMap<>();

	private boolean completed;

	/**
	 * Returns the leases of the subscriber's transaction, or {@code null} if it has none.
	 * Must be called on subscription, because a cancelled transaction may already have
	 * completed when a lock is granted, and would never notify a late synchronization.
	 */
	static @Nullable TransactionLeases of(ContextView context) {
		TransactionContext transaction = context.getOrDefault(TransactionContext.class, null);
		if (transaction == null) {
			return null;
		}
		synchronized (transaction) { // Concurrent branches of a pipeline share it.
			TransactionSynchronizationManager manager = new TransactionSynchronizationManager(transaction);
			if (!manager.isSynchronizationActive() || !manager.isActualTransactionActive()) {
				return null;
			}
			for (TransactionSynchronization synchronization : manager.getSynchronizations()) {
				if (synchronization instanceof TransactionLeases existing) {
					return existing;
				}
			}
			TransactionLeases created = new TransactionLeases();
			manager.registerSynchronization(created);
			return created;
		}
	}

	/** Returns the leases that the transaction holds on any of the given locks. */
	synchronized List<Lease> leasesOf(List<DistributedLock> locks) {
		return locks.stream().map((lock) -> this.leasesByKey.get(lock.key())).filter(Objects::nonNull).toList();
	}

	/**
	 * Keeps the leases until the transaction completes, unless it already has. Permits
	 * protect no data, so a transaction never keeps them.
	 */
	synchronized void hold(List<Lease> leases) {
		for (Lease lease : RetainedLeases.withoutPermits(leases)) {
			if (!this.completed && !this.leasesByKey.containsKey(lease.key())) {
				RetainedLeases.retain(List.of(lease)).leases().forEach((own) -> this.leasesByKey.put(own.key(), own));
			}
		}
	}

	private synchronized List<Lease> leases() {
		return List.copyOf(this.leasesByKey.values());
	}

	@Override
	public Mono<Void> beforeCommit(boolean readOnly) {
		return Mono.<Void>fromRunnable(() -> leases().forEach(Lease::assertHeld))
			.onErrorMap(LockLostException.class,
					(loss) -> new StaleLockException("The transaction was not committed, because lock '" + loss.getKey()
							+ "' was lost. It can be retried", loss));
	}

	@Override
	public Mono<Void> afterCompletion(int status) {
		return Mono.fromRunnable(this::release);
	}

	private void release() {
		synchronized (this) {
			this.completed = true;
		}
		CompletableFuture<Void> unused = new DefaultLeaseGroup(leases()).releaseAsync();
	}

}
