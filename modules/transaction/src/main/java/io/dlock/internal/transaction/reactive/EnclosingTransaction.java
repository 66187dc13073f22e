package io.dlock.internal.transaction.reactive;

import java.time.Duration;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;

import io.dlock.Lease;
import io.dlock.internal.core.PinnedLeases;
import org.jspecify.annotations.Nullable;
import reactor.util.context.ContextView;

import org.springframework.transaction.reactive.TransactionContext;

/**
 * The transaction around a locked call, which the call's work may suspend. Spring rolls a
 * cancelled transaction back in the background, and only then resumes the suspended one.
 * A caller that learned of a lost lock before that would continue without its
 * transaction. This class is thread-safe.
 */
public final class EnclosingTransaction {

	private static final Duration POLL_INTERVAL = Duration.ofMillis(50);

	private final TransactionContext context;

	/** False in a callback of a transaction that has completed. */
	private final boolean active;

	private final int depth;

	private EnclosingTransaction(TransactionContext context) {
		this.context = context;
		this.active = context.getSynchronizations() != null;
		this.depth = openTransactions().size();
	}

	/** Returns the subscriber's transaction, if any. Must be called on subscription. */
	public static @Nullable EnclosingTransaction of(ContextView subscriber) {
		TransactionContext context = subscriber.getOrDefault(TransactionContext.class, null);
		return (context != null) ? new EnclosingTransaction(context) : null;
	}

	/**
	 * Cancels the call's work, unless it ends first.
	 * @param lost the lease that stops the work
	 * @param cancellation cancels the work
	 * @param ended completes with the work, and is otherwise completed once this
	 * transaction has been resumed, or after one TTL
	 */
	public void cancelWork(Lease lost, Runnable cancellation, CompletableFuture<?> ended) {
		Object inner = openTransactions().stream().skip(this.depth).findFirst().orElse(null);
		// Spring never resumes this transaction if another is cancelled as it begins.
		if (this.active && this.context.getSynchronizations() == null && !ended.isDone()
				&& PinnedLeases.schedule(List.of(lost), POLL_INTERVAL, () -> cancelWork(lost, cancellation, ended))) {
			return;
		}
		cancellation.run();
		Runnable end = () -> ended.complete(null);
		if (inner != null && PinnedLeases.scheduleAfterTtl(lost, end)) {
			var _ = ((R2dbcTransaction) inner).cleanedUp.thenRun(end);
		}
		else {
			end.run();
		}
	}

	private List<?> openTransactions() {
		return (this.context.getResources().get(R2dbcTransaction.OPEN) instanceof Deque<?> open) ? List.copyOf(open)
				: List.of();
	}

}
