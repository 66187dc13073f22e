package io.dlock.internal.transaction.reactive;

import java.lang.ref.Reference;
import java.lang.ref.WeakReference;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.WeakHashMap;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

import io.dlock.Lease;
import io.dlock.LockLostException;
import io.dlock.StaleLockException;
import io.dlock.internal.core.DefaultLeaseGroup;
import io.dlock.internal.core.LeaseTasks;
import io.dlock.internal.core.PinnedLeases;
import io.dlock.internal.core.TransactionLeaseView;
import io.dlock.internal.transaction.CommitVerifier;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;
import reactor.util.context.ContextView;

import org.springframework.core.PriorityOrdered;
import org.springframework.transaction.reactive.TransactionContext;
import org.springframework.transaction.reactive.TransactionSynchronization;
import org.springframework.transaction.reactive.TransactionSynchronizationManager;

/**
 * The leases that a reactive transaction holds until it completes. The transaction is
 * rolled back instead of committed if one of them has been lost.
 * <p>
 * Spring may never report the completion of a transaction that is cancelled while
 * {@code REQUIRES_NEW} has suspended it: both roll back concurrently, and if the outer
 * one finishes first, its synchronizations have not been restored yet. An
 * {@link R2dbcTransaction} reports its end itself. As a last resort, the leases are
 * released when the transaction is garbage collected.
 */
public final class ReactiveTransactionLeases implements TransactionSynchronization {

	private static final Duration COMMIT_POLL_INTERVAL = Duration.ofMillis(100);

	/**
	 * The latest search result for each context, because Spring copies and sorts the
	 * synchronizations for each search. Weak values keep a transaction collectable.
	 */
	private static final Map<TransactionContext, Reference<ReactiveTransactionLeases>> lastFound = Collections
		.synchronizedMap(new WeakHashMap<>());

	/**
	 * The synchronizations, which Spring replaces when a transaction begins or resumes.
	 */
	private volatile @Nullable Object foundAmong;

	/** Modified under this object's monitor, which also guards the remaining fields. */
	private final Map<String, Lease> leasesByKey = new ConcurrentHashMap<>();

	private final @Nullable R2dbcTransaction r2dbc;

	private final ReactiveCommitCheck check;

	private boolean completed;

	private int suspensions;

	private boolean committing;

	private ReactiveTransactionLeases(@Nullable R2dbcTransaction r2dbc) {
		this.r2dbc = r2dbc;
		this.check = (r2dbc != null) ? r2dbc.check : new ReactiveCommitCheck();
	}

	/**
	 * Returns the leases of the subscriber's transaction, or {@code null} if it has none.
	 * Must be called on subscription, because a cancelled transaction may already have
	 * completed when a lock is granted, and would never notify a late synchronization.
	 */
	@SuppressWarnings("ReferenceEquality") // The set identifies its transaction.
	public static @Nullable ReactiveTransactionLeases of(ContextView context) {
		TransactionContext transaction = context.getOrDefault(TransactionContext.class, null);
		if (transaction == null) {
			return null;
		}
		synchronized (transaction) { // Concurrent branches of a pipeline share it.
			TransactionSynchronizationManager manager = new TransactionSynchronizationManager(transaction);
			if (!manager.isSynchronizationActive() || !manager.isActualTransactionActive()) {
				return null;
			}
			Object synchronizations = transaction.getSynchronizations();
			Reference<ReactiveTransactionLeases> cached = lastFound.get(transaction);
			ReactiveTransactionLeases leases = (cached != null) ? cached.get() : null;
			if (leases == null || leases.foundAmong != synchronizations) {
				leases = findOrRegister(manager, transaction);
				leases.foundAmong = synchronizations;
				lastFound.put(transaction, new WeakReference<>(leases));
			}
			return leases;
		}
	}

	private static ReactiveTransactionLeases findOrRegister(TransactionSynchronizationManager manager,
			TransactionContext transaction) {
		for (TransactionSynchronization synchronization : manager.getSynchronizations()) {
			if (synchronization instanceof ReactiveTransactionLeases existing) {
				return existing;
			}
		}
		// R2DBC is optional, so its classes are loaded only if the resource exists.
		R2dbcTransaction r2dbc = (manager.getResource(R2dbcTransaction.OPEN) instanceof Deque<?> open)
				? (R2dbcTransaction) open.peekLast() : null;
		ReactiveTransactionLeases created = new ReactiveTransactionLeases(r2dbc);
		if (r2dbc != null) {
			r2dbc.keeper = created;
			var _ = r2dbc.finished.thenRun(created::complete);
		}
		manager.registerSynchronization(created);
		manager.registerSynchronization(new Release(created, transaction));
		Collection<Lease> leases = created.leasesByKey.values();
		LeaseTasks.whenUnreachable(created, () -> release(leases));
		return created;
	}

	/** Spring ends the synchronization before it invokes the completion callbacks. */
	public static boolean isInCompletedTransaction(ContextView context) {
		TransactionContext transaction = context.getOrDefault(TransactionContext.class, null);
		return transaction != null && transaction.isActualTransactionActive()
				&& transaction.getSynchronizations() == null;
	}

	/**
	 * Returns the leases on any of the given keys that the subscriber's transaction
	 * holds, or an R2DBC transaction that it has suspended, for which it would wait
	 * forever.
	 */
	public static List<Lease> leasesOf(ContextView context, List<String> keys) {
		TransactionContext transaction = context.getOrDefault(TransactionContext.class, null);
		Stream<@Nullable ReactiveTransactionLeases> open = (transaction != null
				&& transaction.getResources().get(R2dbcTransaction.OPEN) instanceof Deque<?> r2dbc)
						? r2dbc.stream().map((each) -> ((R2dbcTransaction) each).keeper) : Stream.of();
		return Stream.concat(Stream.ofNullable(of(context)), open)
			.filter(Objects::nonNull)
			.distinct()
			.flatMap((leases) -> keys.stream().map(leases.leasesByKey::get).filter(Objects::nonNull))
			.toList();
	}

	/** Returns the lease that the commit will verify for a key, if any. */
	public synchronized @Nullable Lease leaseOf(String key) {
		return this.completed ? null : this.leasesByKey.get(key);
	}

	/** Returns the lease that is kept for the key, or null after the completion. */
	private synchronized @Nullable Lease hold(Lease lease) {
		if (!this.completed && !this.leasesByKey.containsKey(lease.key())) {
			PinnedLeases.pin(List.of(lease)).leases().forEach((own) -> this.leasesByKey.put(own.key(), own));
		}
		return leaseOf(lease.key());
	}

	/** Returns false if a manager is known to commit its work elsewhere. */
	public boolean isJoinedBy(@Nullable Object manager) {
		return this.r2dbc == null || this.r2dbc.isJoinedBy(manager);
	}

	/**
	 * Keeps leases until the transaction completes, unless it already has.
	 * @param entered the leases that the caller already holds, which are never late
	 * @throws IllegalStateException if a lock is too late to protect the transaction
	 */
	public void join(List<Lease> leases, List<Lease> entered) {
		try {
			PinnedLeases.unwrap(leases.stream().map(this::hold).filter(Objects::nonNull).toList())
				.forEach((this.r2dbc != null) ? (lease) -> this.r2dbc.join(lease, entered) : this.check::add);
		}
		catch (RuntimeException ex) {
			failCommit(ex);
			throw ex;
		}
	}

	/** Fails the commit, because the application may handle the rejection of a lock. */
	public void failCommit(RuntimeException rejection) {
		this.check.reject(rejection);
	}

	/**
	 * Returns the failure of a call as its caller should see it. Work that has lost a
	 * lock is cancelled or fails with any exception, which must be retryable if the loss
	 * rolls its transaction back.
	 * @param own the transaction that the call's method has begun, if any
	 */
	public static Throwable translate(Throwable failure, List<Lease> leases, @Nullable ReactiveTransactionLeases own) {
		if (failure instanceof StaleLockException || (own != null && own.check.hasPassed())) {
			return failure;
		}
		for (TransactionLeaseView lease : PinnedLeases.unwrap(leases)) {
			LockLostException loss = lease.lossException();
			if (loss != null && ReactiveCommitCheck.rollsBack(lease)) {
				StaleLockException rejection = CommitVerifier.toRetryable(loss);
				rejection.addSuppressed(failure);
				return rejection;
			}
		}
		return failure;
	}

	/**
	 * Reports that the method that began the transaction has ended or was cancelled.
	 * Unless its commit has begun, the transaction can now only roll back.
	 */
	public void onOwnerEnded() {
		synchronized (this) {
			if (this.suspensions == 0 || this.committing) {
				return;
			}
			this.completed = true;
		}
		release(this.leasesByKey.values());
	}

	@Override
	public Mono<Void> suspend() {
		return Mono.fromRunnable(this::markSuspended);
	}

	private synchronized void markSuspended() {
		this.suspensions++;
	}

	private void verifyLeases() {
		synchronized (this) {
			this.committing = true;
			if (this.completed) {
				throw new CancellationException("The transaction was not committed, because its method was cancelled");
			}
		}
		this.leasesByKey.values().forEach(Lease::assertHeld);
		if (this.r2dbc == null) { // Otherwise, the final check follows all callbacks.
			this.check.pass();
		}
	}

	@Override
	public Mono<Void> beforeCommit(boolean readOnly) {
		return Mono.<Void>fromRunnable(this::verifyLeases)
			.onErrorMap(LockLostException.class, CommitVerifier::toRetryable);
	}

	/**
	 * Watches for a commit that fails with a checked exception, such as that of a
	 * {@code timeout()} in a callback. Spring then discards the synchronizations without
	 * invoking any of them.
	 */
	private synchronized void watchCommit(TransactionContext transaction) {
		pollCommit(transaction, transaction.getSynchronizations(), this.suspensions);
	}

	@SuppressWarnings("ReferenceEquality") // The set identifies its transaction.
	private void pollCommit(TransactionContext transaction, @Nullable Object synchronizations, int earlierSuspensions) {
		LeaseTasks.schedule(this.leasesByKey.values(), COMMIT_POLL_INTERVAL, () -> {
			synchronized (this) {
				// A suspension also replaces the synchronizations.
				if (this.completed || this.suspensions != earlierSuspensions) {
					return;
				}
				if (transaction.getSynchronizations() == synchronizations) {
					pollCommit(transaction, synchronizations, earlierSuspensions);
					return;
				}
				this.completed = true;
			}
			releaseAfterTtl();
		});
	}

	/**
	 * Covers the cleanup of a transaction that Spring has neither committed nor rolled
	 * back. The cleanup waits for any running statement and then restores auto-commit,
	 * which commits the writes. There is no callback for that commit, so each lock stays
	 * held for one TTL, as it would after a crash.
	 */
	private void releaseAfterTtl() {
		for (Lease lease : this.leasesByKey.values()) {
			LeaseTasks.scheduleAfterTtl(lease, () -> {
				try {
					release(List.of(lease));
				}
				finally {
					// Garbage collection of this object would release the lease early.
					Reference.reachabilityFence(this);
				}
			});
		}
	}

	private void complete() {
		synchronized (this) {
			this.completed = true;
		}
		if (this.r2dbc == null) {
			this.check.end();
		}
		release(this.leasesByKey.values());
	}

	private static void release(Collection<Lease> leases) {
		var _ = new DefaultLeaseGroup(List.copyOf(leases)).releaseAsync();
	}

	/**
	 * Releases the leases before the application's callbacks, which cannot reenter them.
	 * If an {@code afterCommit} callback fails, Spring skips all remaining callbacks.
	 */
	private record Release(ReactiveTransactionLeases leases,
			TransactionContext transaction) implements TransactionSynchronization, PriorityOrdered {

		@Override
		public int getOrder() {
			return HIGHEST_PRECEDENCE;
		}

		@Override
		public Mono<Void> beforeCommit(boolean readOnly) {
			return Mono.fromRunnable(() -> this.leases.watchCommit(this.transaction));
		}

		@Override
		public Mono<Void> afterCommit() {
			return Mono.fromRunnable(this.leases::complete);
		}

		@Override
		public Mono<Void> afterCompletion(int status) {
			return Mono.fromRunnable(this.leases::complete);
		}

	}

}
