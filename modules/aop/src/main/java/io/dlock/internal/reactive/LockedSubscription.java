package io.dlock.internal.reactive;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Supplier;

import io.dlock.DistributedLock;
import io.dlock.DistributedSemaphore;
import io.dlock.Lease;
import io.dlock.internal.core.Admission;
import io.dlock.internal.core.AdmissionRequest;
import io.dlock.internal.core.CallContext;
import io.dlock.internal.core.DefaultLeaseGroup;
import io.dlock.internal.core.DefaultSemaphore;
import io.dlock.internal.core.LeaseTasks;
import io.dlock.internal.core.LockRequest;
import io.dlock.internal.transaction.reactive.ReactiveTransactionLeases;
import io.dlock.internal.transaction.reactive.WorkCancellation;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import org.reactivestreams.Subscription;
import reactor.core.publisher.BaseSubscriber;
import reactor.core.publisher.Flux;
import reactor.core.publisher.FluxSink;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Operators;
import reactor.core.publisher.Sinks;
import reactor.util.context.Context;
import reactor.util.context.ContextView;

/**
 * One subscription to work under locks or with a permit. It acquires them, subscribes to
 * the work, and terminates its subscriber after the release.
 * <p>
 * A cancel signal has no response, so cancelled work may still be committing, or waiting
 * for a remote call, when its lock is handed over. Once the work has started, the
 * subscriber's cancellation therefore reaches it in only two cases:
 * <ul>
 * <li>The work is a stream, which may be infinite.
 * <li>The subscriber is in a transaction. The work would otherwise continue after the
 * rollback, and write without a transaction.
 * </ul>
 * After a loss, the work is cancelled or fails, as {@link WorkCancellation} decides.
 *
 * @param <T> the element type
 */
@SuppressWarnings("FutureReturnValueIgnored") // Every outcome reaches the sink.
public final class LockedSubscription<T> {

	private final FluxSink<T> sink;

	private final boolean stream;

	private final LockedWork.Factory<T> factory;

	/** Buffers the subscriber's demand until the work has been subscribed to. */
	private final Operators.DeferredSubscription demand = new Operators.DeferredSubscription();

	/**
	 * Cancels the work, at most once. {@link #demand} would delay a cancellation until
	 * its buffered request has returned, and synchronous work runs inside that request.
	 */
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

	private final @Nullable WorkCancellation cancellation;

	/**
	 * Takes the place of {@link #cancellation} while the method runs in its own scope.
	 */
	private volatile @Nullable WorkCancellation methodCancellation;

	/** The transaction that the locked method has begun, if any. */
	private volatile @Nullable ReactiveTransactionLeases ownTransaction;

	/** The subscriber's transaction, if the locked method declares that it joins it. */
	private volatile @Nullable ReactiveTransactionLeases joined;

	private volatile boolean stopped;

	private LockedSubscription(FluxSink<T> sink, boolean stream, LockedWork.Factory<T> factory) {
		this.sink = sink;
		this.stream = stream;
		this.factory = factory;
		this.caller = SubscriberContext.call(sink.contextView());
		this.transaction = SubscriberContext.transaction(sink.contextView());
		this.cancellation = SubscriberContext.createCancellation(sink.contextView(), this::cancelWork);
		sink.onRequest(this.demand::request).onCancel(() -> this.cancelled.complete(null));
	}

	/** Returns a publisher that runs the work under a lock for each subscription. */
	public static <T> Flux<T> withLock(DistributedLock lock, Duration timeout, Publisher<T> work, boolean stream) {
		return of(new LockRequest(List.of(lock), timeout), work, stream);
	}

	/** Returns a publisher that runs the work with a permit for each subscription. */
	public static <T> Flux<T> withPermit(DistributedSemaphore semaphore, Duration timeout, Publisher<T> work,
			boolean stream) {
		if (!(semaphore instanceof DefaultSemaphore own)) {
			throw new IllegalArgumentException("semaphore (" + semaphore
					+ ") was not obtained from dlock's LockRegistry." + " In a test, use TestLocks instead of a mock");
		}
		return of(own.request(timeout, LockRequest.TIMEOUT_ARGUMENT), work, stream);
	}

	private static <T> Flux<T> of(AdmissionRequest request, Publisher<T> work, boolean stream) {
		return acquiring(request, () -> null, stream,
				(enclosing, admission, subscriberContext) -> new LockedWork<>(admission.createContext(enclosing, null),
						work, (failure) -> admission.releaseAsync().thenApply((released) -> failure)));
	}

	/**
	 * Returns a publisher that makes the request for each subscription.
	 * @param manager supplies the transaction manager that the work declares, if any
	 */
	public static <T> Flux<T> acquiring(AdmissionRequest request, Supplier<@Nullable Object> manager, boolean stream,
			LockedWork.Factory<T> factory) {
		return Flux.create((sink) -> new LockedSubscription<>(sink, stream, factory).acquire(request, manager));
	}

	/**
	 * Returns a publisher for one subscription, which takes over the given leases.
	 * @param starter starts the work on the subscribing thread
	 */
	public static <T> Flux<T> holding(Admission admission, Executor starter, LockedWork.Factory<T> factory) {
		return Flux.create((sink) -> {
			LockedSubscription<T> subscription = new LockedSubscription<>(sink, false, factory);
			starter.execute(() -> subscription.start(admission, subscription.pinEnclosing(), null));
		});
	}

	private void acquire(AdmissionRequest request, Supplier<@Nullable Object> manager) {
		ReactiveTransactionLeases keeper = (this.transaction != null && request.untilCommit()
				&& this.transaction.isJoinedBy(manager.get())) ? this.transaction : null;
		List<Lease> held = heldLeases(request.keys());
		CompletableFuture<Admission> acquisition = request.acquireAsync(held);
		this.cancelled.thenRun(() -> acquisition.cancel(false));
		acquisition.whenComplete((admission, failure) -> {
			if (failure != null) {
				// This is a refused upgrade, unlike a cancellation, which is a subclass.
				if (keeper != null && failure.getClass() == IllegalStateException.class) {
					keeper.failCommit((IllegalStateException) failure);
				}
				terminate(SubscriberContext.translate(failure, held, null));
				return;
			}
			// Pin the enclosing locks before the check, because an enclosing stream
			// cancels this subscription and then releases them.
			CallContext enclosing = pinEnclosing();
			if (this.cancelled.isDone()) {
				enclosing.release();
				admission.releaseAsync();
				return;
			}
			start(admission, enclosing, keeper);
		});
	}

	private List<Lease> heldLeases(List<String> keys) {
		List<Lease> leases = new ArrayList<>();
		for (CallContext call : Arrays.asList(this.caller, this.blockingCaller)) {
			if (call != null) {
				leases.addAll(call.allLeases());
				leases.addAll(call.allPermits());
			}
		}
		leases.addAll(SubscriberContext.transactionLeases(this.sink.contextView(), keys));
		return leases;
	}

	/** The caller's leases must stay held even if this work outlives the caller. */
	private CallContext pinEnclosing() {
		if (this.caller != null) {
			return this.caller.pin();
		}
		return DefaultLeaseGroup.EMPTY.createContext(null,
				(this.blockingCaller != null) ? this.blockingCaller.job() : null);
	}

	private void start(Admission admission, CallContext enclosing, @Nullable ReactiveTransactionLeases keeper) {
		LockedWork<T> work;
		try {
			if (keeper != null) {
				keeper.join(admission.leases(), enclosing.allLeases());
			}
			work = this.factory.create(enclosing, admission, this.sink.contextView());
		}
		catch (RuntimeException | Error ex) {
			enclosing.release();
			admission.releaseAsync().whenComplete((released, releaseFailure) -> terminate(ex));
			return;
		}
		Admission enclosingLocks = new DefaultLeaseGroup(enclosing.allLeases());
		admission.onStop((lost) -> onLost(lost, admission.stopReason()));
		enclosingLocks.onStop((lost) -> onLost(lost, enclosingLocks.stopReason()));
		this.cancelled.thenRun(() -> onCancelled(work.context()));
		subscribeTo(work);
		// Registered last, so that nothing is released while the method is being invoked.
		this.ended.thenCompose((failure) -> {
			Throwable outcome = admission.stopReason();
			outcome = (outcome != null) ? outcome : enclosingLocks.stopReason();
			if (failure != null && outcome != null && this.stopped) {
				// The failure must not hide the loss that has caused it.
				outcome.addSuppressed(failure);
			}
			else if (failure != null) {
				outcome = failure;
			}
			if (outcome != null) {
				outcome = SubscriberContext.translate(outcome, work.context().allLeases(), this.ownTransaction);
			}
			// Spring would commit half of the method if its caller handled the loss.
			if (this.stopped && this.joined != null && outcome instanceof RuntimeException loss) {
				this.joined.failCommit(loss);
			}
			enclosing.release();
			return work.finish().apply(outcome);
		}).whenComplete((failure, releaseFailure) -> terminate((failure != null) ? failure : releaseFailure));
	}

	private void subscribeTo(LockedWork<T> work) {
		try {
			Flux.from(work.publisher())
				.contextWrite(SubscriberContext.forWork(this.sink.contextView(), work.context(), this.transaction,
						this.cancellation, this))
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

	void onCallersTransactionJoined() {
		this.joined = this.transaction;
	}

	/**
	 * Lets a stop end the method with an error inside the transactional scope that it
	 * declares. Spring then rolls back and resumes the caller before the call ends.
	 */
	Flux<Object> stoppable(Flux<Object> method, ContextView context) {
		if (!SubscriberContext.hasTransactionalScope(context)) {
			return method;
		}
		Sinks.Empty<Void> stop = Sinks.empty();
		WorkCancellation own = new WorkCancellation(context, stop::tryEmitEmpty);
		this.methodCancellation = own;
		Mono<Object> failIfStopped = Mono.fromSupplier(own::stopReason).flatMap(Mono::error);
		return Flux.concat(failIfStopped, method.takeUntilOther(stop.asMono()), failIfStopped)
			.doOnTerminate(() -> this.methodCancellation = null)
			.contextWrite(Context.of(WorkCancellation.class, own));
	}

	/**
	 * Stops the work. If a transaction holds the lost lock, a cancellation also waits for
	 * as long as the store reserves it. Spring does not wait for cancelled work, whose
	 * statement can follow the rollback and commit on its own, unless it uses R2DBC.
	 */
	private void onLost(Lease lost, @Nullable RuntimeException reason) {
		WorkCancellation call = this.cancellation;
		if (call == null || reason == null) {
			cancelWork();
			return;
		}
		if (!this.stopped) { // A group reports each of its leases.
			this.stopped = true;
			cancelAfterTtl(lost, call);
		}
		ReactiveTransactionLeases holder = (this.ownTransaction != null) ? this.ownTransaction : this.transaction;
		Lease held = (holder != null) ? holder.leaseOf(lost.key()) : null;
		Runnable attempt = () -> Objects.requireNonNullElse(this.methodCancellation, call).cancelWhenIdle();
		call.stop(reason);
		if (held != null) {
			LeaseTasks.whenReservationEnds(held, attempt);
		}
		else {
			attempt.run();
		}
	}

	private void cancelAfterTtl(Lease lost, WorkCancellation call) {
		LeaseTasks.scheduleAfterTtl(lost, () -> {
			if (!this.ended.isDone()) {
				cancelAfterTtl(lost, call);
				Objects.requireNonNullElse(this.methodCancellation, call).cancelUnlessNested();
			}
		});
	}

	private void onCancelled(CallContext call) {
		// An enclosing call that has lost its lock must not bypass onLost().
		boolean runsOn = this.ownTransaction != null && !new DefaultLeaseGroup(call.allLeases()).isValid();
		if (this.transaction != null || call.isPermitStopped() || (this.stream && !runsOn)) {
			cancelWork();
		}
		else {
			// The work finishes without its subscriber, whose demand it may be awaiting.
			this.demand.request(Long.MAX_VALUE);
		}
	}

	private void cancelWork() {
		this.stopped = true;
		this.upstream.cancel();
		this.ended.complete(null);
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
			LockedSubscription.this.demand.set(LockedSubscription.this.upstream);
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
