package io.dlock.internal.transaction.reactive;

import java.util.Set;

import reactor.core.publisher.Mono;
import reactor.util.context.ContextView;

import org.springframework.core.PriorityOrdered;
import org.springframework.transaction.reactive.TransactionContext;
import org.springframework.transaction.reactive.TransactionSynchronization;

/**
 * Tells the subscriber's {@link WorkCancellation} when it suspends a transactional scope,
 * and refuses that after a stop. It precedes the other synchronizations, so that a
 * refusal leaves the scope intact. This also applies after the call has ended, as to the
 * {@code finally} block of a cancelled coroutine. This class is stateless.
 */
final class SuspensionGuard implements TransactionSynchronization, PriorityOrdered {

	private static final SuspensionGuard INSTANCE = new SuspensionGuard();

	/** Returns false if the scope has completed. */
	static boolean register(TransactionContext scope) {
		synchronized (scope) { // Concurrent branches of a pipeline share it.
			Set<TransactionSynchronization> synchronizations = scope.getSynchronizations();
			return synchronizations != null && (synchronizations.contains(INSTANCE) || synchronizations.add(INSTANCE));
		}
	}

	@Override
	public int getOrder() {
		return HIGHEST_PRECEDENCE;
	}

	@Override
	public Mono<Void> suspend() {
		return Mono.deferContextual((subscriber) -> {
			count(subscriber, 1, false);
			WorkCancellation work = subscriber.getOrDefault(WorkCancellation.class, null);
			if (work == null || work.stopReason() == null) {
				return Mono.empty();
			}
			count(subscriber, -1, false);
			return work.refuseIfStopped();
		});
	}

	@Override
	public Mono<Void> resume() {
		return Mono.deferContextual((subscriber) -> Mono.fromRunnable(() -> count(subscriber, -1, true)));
	}

	private static void count(ContextView subscriber, int change, boolean resuming) {
		WorkCancellation work = subscriber.getOrDefault(WorkCancellation.class, null);
		for (; work != null; work = work.outer) {
			work.hasSuspended = true;
			work.suspended.addAndGet(change);
			work.cancelIfIdle(resuming);
		}
	}

}
