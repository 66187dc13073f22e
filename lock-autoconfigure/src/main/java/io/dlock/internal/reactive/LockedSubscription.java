package io.dlock.internal.reactive;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

import io.dlock.DistributedLock;
import io.dlock.Lease;
import io.dlock.LeaseGroup;
import io.dlock.LockException;
import io.dlock.internal.core.AsyncAcquisition;
import io.dlock.internal.core.CallContext;
import io.dlock.internal.core.CallContext.JobAttempt;
import io.dlock.internal.core.DefaultLeaseGroup;
import io.dlock.internal.core.RetainedLeases;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import org.reactivestreams.Subscription;
import reactor.core.publisher.BaseSubscriber;
import reactor.core.publisher.Flux;
import reactor.core.publisher.FluxSink;
import reactor.core.publisher.Operators;
import reactor.util.context.Context;

/**
 * One subscription to work under locks. It acquires the locks, subscribes to the work,
 * and terminates its subscriber after the release.
 * <p>
 * A cancel signal has no response, so cancelled work may still be committing, or waiting
 * for a remote call, when its lock is handed over. Once the work has started, the
 * subscriber's cancellation therefore reaches it in only two cases:
 * <ul>
 * <li>The work is a stream, which may be infinite.
 * <li>The subscriber is in a transaction. The work would otherwise continue after the
 * rollback, and write without a transaction.
 * </ul>
 * A lost lock cancels the work, but {@linkplain #onLost not always immediately}.
 *
 * @param <T> the element type
 */
@SuppressWarnings("FutureReturnValueIgnored") // Every outcome reaches the sink.
public final class LockedSubscription<T> {

	private final FluxSink<T> sink;

	private final boolean stream;

	private final LockedWork.Factory<T> factory;

	/** Buffers the subscriber's demand until the work has been subscribed to. */
	private final Operators.DeferredSubscription upstream = new Operators.DeferredSubscription();

	/** Completes when the subscriber cancels. */
	private final CompletableFuture<Void> cancelled = new CompletableFuture<>();

	/** Completes when the work terminates or is cancelled, with its failure, if any. */
	private final CompletableFuture<@Nullable Throwable> ended = new CompletableFuture<>();

	/** The call in the subscriber's context, if any. */
	private final @Nullable CallContext caller;

	/** The blocking call on the subscribing thread, if any. */
	private final @Nullable CallContext blockingCaller = CallContext.current();

	/** The subscriber's transaction, if any. */
	private final @Nullable ReactiveTransactionLeases transaction;

	/** The transaction that the locked method has begun, if any. */
	private volatile @Nullable ReactiveTransactionLeases ownTransaction;

	private LockedSubscription(FluxSink<T> sink, boolean stream, LockedWork.Factory<T> factory) {
		this.sink = sink;
		this.stream = stream;
		this.factory = factory;
		this.caller = SubscriberContext.call(sink.contextView());
		this.transaction = SubscriberContext.transaction(sink.contextView());
		sink.onRequest(this.upstream::request).onCancel(() -> this.cancelled.complete(null));
	}

	/** Returns a publisher that runs the work under a lock for each subscription. */
	public static <T> Flux<T> withLock(DistributedLock lock, Duration timeout, Publisher<T> work, boolean stream) {
		return acquiring(List.of(lock), timeout, stream,
				(enclosing, leases, subscriberContext) -> new LockedWork<>(new CallContext(enclosing, leases, null),
						work, (failure) -> leases.releaseAsync().thenApply((released) -> failure)));
	}

	/**
	 * Returns a publisher that acquires the locks for each subscription.
	 * @param locks the distinct locks in key order, all with the same options
	 */
	static <T> Flux<T> acquiring(List<DistributedLock> locks, Duration timeout, boolean stream,
			LockedWork.Factory<T> factory) {
		return Flux.create((sink) -> new LockedSubscription<>(sink, stream, factory).acquire(locks, timeout));
	}

	/**
	 * Returns a publisher for one subscription, which takes over the given leases.
	 * @param starter starts the work on the subscribing thread
	 */
	static <T> Flux<T> holding(LeaseGroup leases, Executor starter, LockedWork.Factory<T> factory) {
		return Flux.create((sink) -> {
			LockedSubscription<T> subscription = new LockedSubscription<>(sink, false, factory);
			starter.execute(() -> subscription.start(leases, subscription.retainEnclosing()));
		});
	}

	private void acquire(List<DistributedLock> locks, Duration timeout) {
		CompletableFuture<LeaseGroup> acquisition = AsyncAcquisition.start(locks, timeout, reentrantLeases(locks));
		this.cancelled.thenRun(() -> acquisition.cancel(false));
		acquisition.whenComplete((leases, failure) -> {
			if (failure != null) {
				terminate(failure);
				return;
			}
			// Retain the enclosing locks before the check, because an enclosing stream
			// cancels this subscription and then releases them.
			LeaseGroup enclosing = retainEnclosing();
			if (this.cancelled.isDone()) {
				enclosing.releaseAsync();
				leases.releaseAsync();
				return;
			}
			if (this.transaction != null && RetainedLeases.isHeldUntilCommit(locks.get(0))) {
				this.transaction.hold(leases.leases());
			}
			start(leases, enclosing);
		});
	}

	private List<Lease> reentrantLeases(List<DistributedLock> locks) {
		List<Lease> leases = new ArrayList<>();
		if (this.caller != null) {
			leases.addAll(this.caller.allLeases());
		}
		if (this.blockingCaller != null) {
			leases.addAll(this.blockingCaller.allLeases());
		}
		if (this.transaction != null) {
			leases.addAll(this.transaction.leasesOf(locks));
		}
		return leases;
	}

	/** The caller's locks must stay held even if this work outlives the caller. */
	private LeaseGroup retainEnclosing() {
		return RetainedLeases.retain((this.caller != null) ? this.caller.allLeases() : List.of());
	}

	private void start(LeaseGroup leases, LeaseGroup enclosing) {
		LockedWork<T> work;
		try {
			work = this.factory.create(new CallContext(null, enclosing, callerJob()), leases, this.sink.contextView());
		}
		catch (RuntimeException | Error ex) {
			enclosing.releaseAsync();
			leases.releaseAsync().whenComplete((released, releaseFailure) -> terminate(ex));
			return;
		}
		LeaseGroup required = new DefaultLeaseGroup(work.context().allLeases());
		required.leases().forEach((lease) -> lease.onLost((reason) -> onLost(lease)));
		this.cancelled.thenRun(() -> onCancelled(required));
		subscribeTo(work);
		// Registered last, so that nothing is released while the method is being invoked.
		this.ended.thenCompose((failure) -> {
			Throwable outcome = (failure != null) ? failure : findLoss(required);
			enclosing.releaseAsync();
			return work.finish().apply(outcome);
		}).whenComplete((failure, releaseFailure) -> terminate((failure != null) ? failure : releaseFailure));
	}

	private @Nullable JobAttempt callerJob() {
		CallContext context = (this.caller != null) ? this.caller : this.blockingCaller;
		return (context != null) ? context.job() : null;
	}

	private void subscribeTo(LockedWork<T> work) {
		try {
			Flux.from(work.publisher())
				.contextWrite(
						SubscriberContext.forWork(this.sink.contextView(), work.context(), this.transaction, this))
				.subscribe(new WorkSubscriber());
		}
		catch (RuntimeException | Error ex) {
			// Reactor throws a fatal error, such as a LinkageError, without signalling
			// it.
			this.ended.complete(ex);
		}
	}

	void onOwnTransactionBegun(ReactiveTransactionLeases begun) {
		this.ownTransaction = begun;
		this.ended.thenRun(begun::onOwnerEnded);
	}

	/**
	 * Cancels the work, unless a transaction holds the lost lock and the store still
	 * reserves it. Spring rolls a cancelled transaction back without waiting for its
	 * work, so a statement that is just starting can follow the rollback and commit on
	 * its own. A transaction that runs on fails its commit check instead.
	 */
	private void onLost(Lease lost) {
		ReactiveTransactionLeases holder = (this.ownTransaction != null) ? this.ownTransaction : this.transaction;
		Lease held = (holder != null) ? holder.leaseOf(lost.key()) : null;
		if (held != null) {
			RetainedLeases.whenReservationEnds(held, this::cancelWork);
		}
		else {
			cancelWork();
		}
	}

	private void onCancelled(LeaseGroup required) {
		// An enclosing call that has lost its lock must not bypass onLost().
		boolean runsOn = this.ownTransaction != null && !required.isValid();
		if (this.transaction != null || (this.stream && !runsOn)) {
			cancelWork();
		}
		else {
			// The work finishes without its subscriber, whose demand it may be awaiting.
			this.upstream.request(Long.MAX_VALUE);
		}
	}

	private void cancelWork() {
		this.upstream.cancel();
		this.ended.complete(null);
	}

	/** The work can complete before the loss listeners have been notified. */
	private static @Nullable Throwable findLoss(LeaseGroup leases) {
		try {
			leases.assertHeld();
			return null;
		}
		catch (LockException | IllegalMonitorStateException ex) {
			return ex;
		}
	}

	private void terminate(@Nullable Throwable failure) {
		if (failure == null) {
			this.sink.complete();
		}
		else if (!this.cancelled.isDone()) {
			this.sink.error(failure);
		}
		else if (this.ended.getNow(null) != null) {
			// Reactor logs the failure of work that has outlived its subscriber.
			Operators.onErrorDropped(failure, Context.of(this.sink.contextView()));
		}
	}

	/** Relays the elements of the work, and records how it ends. */
	private final class WorkSubscriber extends BaseSubscriber<T> {

		@Override
		protected void hookOnSubscribe(Subscription subscription) {
			LockedSubscription.this.upstream.set(subscription);
		}

		@Override
		protected void hookOnNext(T value) {
			LockedSubscription.this.sink.next(value);
		}

		@Override
		protected void hookOnError(Throwable failure) {
			LockedSubscription.this.ended.complete(failure);
		}

		@Override
		protected void hookOnComplete() {
			LockedSubscription.this.ended.complete(null);
		}

	}

}
