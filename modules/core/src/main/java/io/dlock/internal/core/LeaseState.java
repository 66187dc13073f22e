package io.dlock.internal.core;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

import io.dlock.LockKind;
import io.dlock.LockLostException;
import io.dlock.LockedCallable;
import io.dlock.LossReason;
import io.dlock.event.LockAcquiredEvent;
import io.dlock.event.LockLostEvent;
import io.dlock.event.LockReleasedEvent;
import io.dlock.internal.store.Blocking;
import io.dlock.internal.store.LockStore;
import io.dlock.internal.store.LockStore.Metadata;
import io.dlock.internal.store.LockStore.ReleaseRequest;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One acquisition of a lock under a {@link Grant}, with a fencing token that is unique
 * unless the lease is a permit or a read lock. It ends exactly once, released or lost, in
 * a transition of its {@link LockStateMachine}. The package documentation lists the
 * callers of these transitions.
 * <p>
 * Validity is computed from the clock on every call, so a process that resumes from a
 * pause sees an invalid lease before any timer has fired.
 * <p>
 * Application code holds a lease through one or more {@link LeaseHandle handles}, and the
 * last one to be closed releases it. A lease publishes its own events, unless it belongs
 * to a leader's {@link Term}.
 */
final class LeaseState implements TransactionLeaseView {

	private static final Logger logger = LoggerFactory.getLogger(LeaseState.class);

	/**
	 * The exclusive upper bound for tokens. They follow the time in microseconds, which
	 * reaches this value in 2112. Lua arithmetic is exact up to 2^53.
	 */
	private static final long TOKEN_LIMIT = 1L << 52;

	/**
	 * How long a response of the store shows that there is no other holder. A store that
	 * restarts just after its response grants nothing during the head start, of which a
	 * fifth is left as a margin.
	 */
	private static final long REVALIDATION_AGE_NANOS = LockStore.RENEWAL_HEAD_START.toNanos() * 4 / 5;

	private final LeaseDefinition definition;

	private final Timer timer;

	private final EventPublisher events;

	private final ThreadLeases threadLeases;

	private final Grant grant;

	private final long acquiredAt;

	private final LockStateMachine stateMachine;

	private final long fencingToken;

	private final Waiter waiter;

	/** Completes after the first release attempt, or when none needs to be awaited. */
	private final CompletableFuture<Void> releaseAttempted = new CompletableFuture<>();

	/** Completes when all listeners have received the acquired event. */
	private final CompletableFuture<Void> acquiredPublished = new CompletableFuture<>();

	/** Completes when the holder has let go of this lease, even if it was lost. */
	private final CompletableFuture<Void> lastHandleClosed = new CompletableFuture<>();

	/** Completes when this lease is lost and no longer keeps its lock from others. */
	private final CompletableFuture<Void> reservationEnded = new CompletableFuture<>();

	private volatile Timer.@Nullable Task maxHoldTask;

	/** The job that runs under this lease or the thread that acquired it, for display. */
	private volatile String acquiredBy;

	/** How the lease ended, or {@code null}. Written once, by the state machine. */
	private volatile @Nullable End end;

	/** Each listener is invoked once, by whichever thread removes it after the loss. */
	private final Queue<Consumer<LossReason>> lossListeners = new ConcurrentLinkedQueue<>();

	/** The registration of the handle for the waiter that acquired this lease. */
	private final LeaseHandle.Registration initialRegistration = new LeaseHandle.Registration(this);

	/** One registration per open handle. Guarded by {@code this}. */
	private final List<LeaseHandle.Registration> registrations = new ArrayList<>(List.of(this.initialRegistration));

	/** Whether a commit has already been rejected because this lease was lost. */
	private volatile boolean lossReported;

	/** Whether a handle was leaked, so that no release can be expected. */
	private final AtomicBoolean leaked = new AtomicBoolean();

	/** The metadata to write with the release. Guarded by the state machine. */
	private @Nullable Metadata releaseMetadata;

	private volatile boolean minHoldSkipped;

	private volatile boolean releaseDue;

	/** The ID of the thread that has last started to work under this lease, or zero. */
	private final AtomicLong lastUser = new AtomicLong();

	/** Completes at the next renewal or the end. Guarded by the state machine. */
	private @Nullable CompletableFuture<Void> awaitedRenewal;

	LeaseState(LockStateMachine stateMachine, Grant grant, Waiter waiter, Timer timer, EventPublisher events,
			ThreadLeases threadLeases) {
		this.stateMachine = stateMachine;
		this.timer = timer;
		this.events = events;
		this.threadLeases = threadLeases;
		this.grant = grant;
		this.definition = waiter.definition();
		this.acquiredBy = "thread " + waiter.threadName();
		this.fencingToken = grant.nextToken();
		this.acquiredAt = timer.nanoTime();
		this.waiter = waiter;
		startMaxHold();
	}

	/** Starts to measure the {@code maxHold}, unless it is already being measured. */
	void startMaxHold() {
		Duration maxHold = this.definition.options().maxHold();
		if (maxHold != null && this.maxHoldTask == null) {
			this.maxHoldTask = this.timer.schedule(Waiter.toNanos(maxHold), () -> this.stateMachine.invalidate(this,
					LossReason.MAX_HOLD_EXCEEDED, "it was held for longer than its maxHold"));
		}
	}

	void cancelMaxHold() {
		Timer.Task task = this.maxHoldTask;
		if (task != null) {
			this.maxHoldTask = null;
			task.cancel();
		}
	}

	LeaseDefinition definition() {
		return this.definition;
	}

	Grant grant() {
		return this.grant;
	}

	long acquiredAt() {
		return this.acquiredAt;
	}

	Duration age() {
		return Duration.ofNanos(this.timer.nanoTime() - this.acquiredAt);
	}

	String acquiredBy() {
		return this.acquiredBy;
	}

	// What this lease means to the current thread. See the methods of ThreadLeases.

	@SuppressWarnings("ReferenceEquality") // Each registry has one instance.
	boolean belongsTo(ThreadLeases registry) {
		return this.threadLeases == registry;
	}

	ThreadLeases.Scope enter(boolean untilCommit) {
		return this.threadLeases.enter(this, untilCommit);
	}

	<T, E extends Throwable> T runCallback(LockedCallable<T, E> work) throws E {
		return this.threadLeases.runCallback(work);
	}

	Set<LeaseHandle.Registration> handlesOfCurrentThread() {
		return this.threadLeases.ownedHandles();
	}

	void bindToTransaction() {
		this.threadLeases.bind(this, true);
	}

	/** Joins the current transaction together with the other leases of a group. */
	void joinTransaction(List<LeaseState> group, LeaseDefinition requested) {
		this.threadLeases.join(group, requested.options().untilCommit());
	}

	@Nullable Runnable protectTransactions(LeaseHandle.Registration registration) {
		return this.threadLeases.protectTransactions(registration);
	}

	@Override
	public String key() {
		return this.definition.key();
	}

	@Override
	public long fencingToken() {
		return this.fencingToken;
	}

	@Override
	public <T, E extends Throwable> T call(LockedCallable<T, E> work) throws E {
		try (ThreadLeases.Scope scope = enter(this.definition.options().untilCommit())) {
			return work.call();
		}
	}

	@Override
	public boolean isHeldUntilCommit() {
		return this.definition.options().untilCommit()
				|| this.threadLeases.handlesOfHolds(this).anyMatch(LeaseHandle::isUntilCommit);
	}

	@Override
	public boolean isEnteredByCurrentThread() {
		return this.threadLeases.handlesOfHolds(this).findAny().isPresent();
	}

	InstanceStatus.HeldLock describe() {
		Instant since = Instant.now().minus(age());
		return new InstanceStatus.HeldLock(key(), this.definition.kind(), this.definition.limit(), this.acquiredBy,
				since, this.fencingToken, remaining());
	}

	// Validity

	@Override
	public boolean isValid() {
		return this.end == null && !this.grant.hasExpired(this.timer.nanoTime());
	}

	@Override
	public Duration remaining() {
		return isValid() ? Duration.ofNanos(Math.max(0, this.grant.validUntil() - this.timer.nanoTime()))
				: Duration.ZERO;
	}

	@Override
	public void assertHeld() {
		if (lossException() != null || hasEnded()) {
			throw notHeldException();
		}
	}

	@Override
	public Duration ttl() {
		return this.definition.ttl();
	}

	@Override
	public CompletableFuture<Void> revalidate() {
		return revalidateSince(this.timer.nanoTime() - REVALIDATION_AGE_NANOS);
	}

	/** Repeats if the response belongs to a renewal that was sent too early. */
	private CompletableFuture<Void> revalidateSince(long nanoTime) {
		if (hasEnded() || this.grant.lastSuccessSentAt() - nanoTime >= 0) {
			return CompletableFuture.completedFuture(null);
		}
		return this.stateMachine.renewNow(this).thenCompose((renewed) -> revalidateSince(nanoTime));
	}

	boolean hasEnded() {
		return this.end != null;
	}

	/** Returns whether the holder or a shutdown has released this lease. */
	boolean isReleased() {
		return this.end instanceof End.Released;
	}

	/** Explains an ended lease or a closed handle. A loss takes precedence. */
	RuntimeException notHeldException() {
		LockLostException loss = lossException();
		return (loss != null) ? loss : new IllegalMonitorStateException(
				"The lease of lock '%s' (token %s) was released".formatted(key(), this.fencingToken));
	}

	// Loss

	@Override
	public @Nullable LockLostException lossException() {
		if (this.end == null && !isValid()) {
			this.stateMachine.checkExpiry();
		}
		if (this.end instanceof End.Lost lost) {
			return new LockLostException(key(), this.fencingToken, lost.reason(), lost.at());
		}
		return null;
	}

	@Override
	public void markLossReported() {
		if (lossException() != null) {
			this.lossReported = true;
		}
	}

	boolean isLossReported() {
		return this.lossReported;
	}

	void throwIfLost() {
		LockLostException loss = lossException();
		if (loss != null) {
			throw loss;
		}
	}

	@Override
	public void reportStaleToken(long greaterToken) {
		if (greaterToken >= TOKEN_LIMIT) {
			throw new IllegalArgumentException(("Token %s was not issued by dlock, whose tokens are less than %s."
					+ " Correct the token that is stored with the resource protected by lock '%s'")
				.formatted(greaterToken, TOKEN_LIMIT, key()));
		}
		this.stateMachine.onStaleToken(this, greaterToken);
	}

	@Override
	public void onLost(Consumer<LossReason> listener) {
		Objects.requireNonNull(listener, "listener");
		boolean alreadyLost = this.end instanceof End.Lost;
		if (!alreadyLost) {
			this.lossListeners.add(listener);
		}
		// A concurrent publishLost() may or may not have seen the listener.
		if (this.end instanceof End.Lost lost && (alreadyLost || this.lossListeners.remove(listener))) {
			EventPublisher.runUserCode(() -> listener.accept(lost.reason()));
		}
	}

	void removeLossListeners(Collection<? extends Consumer<LossReason>> listeners) {
		this.lossListeners.removeAll(listeners);
	}

	/** See {@link LeaseTasks#whenReservationEnds}. */
	void whenReservationEnds(Runnable action) {
		var _ = this.reservationEnded.thenRunAsync(action, this.events);
	}

	void endReservation() {
		this.reservationEnded.complete(null);
	}

	/** Runs an action on an event thread after a delay. */
	void schedule(Duration delay, Runnable action) {
		this.timer.schedule(delay.toNanos(), () -> this.events.execute(action));
	}

	Executor completions() {
		return this.events.completions();
	}

	// Handles

	LeaseHandle.Registration initialRegistration() {
		return this.initialRegistration;
	}

	/** Registers another handle, unless the last one has already been closed. */
	synchronized boolean register(LeaseHandle.Registration registration) {
		return !this.registrations.isEmpty() && this.registrations.add(registration);
	}

	/** Unregisters a handle and returns whether it was the last one. */
	synchronized boolean unregister(LeaseHandle.Registration registration) {
		registration.markClosed();
		// Reentrant holds end in reverse order, so the search starts with the latest.
		int index = this.registrations.lastIndexOf(registration);
		if (index < 0) {
			return false;
		}
		this.registrations.remove(index);
		return this.registrations.isEmpty();
	}

	/**
	 * Records a leak, and returns {@code false} if this lease has leaked before or ended.
	 */
	boolean markLeaked() {
		return !hasEnded() && this.leaked.compareAndSet(false, true);
	}

	synchronized boolean hasOpenHandle() {
		return !this.registrations.isEmpty();
	}

	/**
	 * Returns whether the current thread may have read data before this lease began. The
	 * many threads that enter a leader's lease usually have not.
	 */
	boolean markUsedByCurrentThread() {
		long thread = Thread.currentThread().threadId();
		long previous = this.lastUser.getAndSet(thread);
		return (this.definition.kind() == LockKind.LEADERSHIP) ? previous == 0 : previous != thread;
	}

	/** Records that the holder has let go of this lease, rather than leaked it. */
	void markReleaseDue() {
		this.releaseDue = true;
	}

	/** Returns whether a thread other than the given one may use an open handle. */
	synchronized boolean isUsedOutside(long threadId) {
		return this.registrations.stream().anyMatch((registration) -> registration.isUsedOutside(threadId));
	}

	/**
	 * Runs an action on an event thread after the last handle has released this lease.
	 */
	void whenLastHandleCloses(Runnable action) {
		var _ = this.lastHandleClosed.thenRun(() -> this.events.execute(action));
	}

	// See LeaseControl

	void displayOwnerAs(String name) {
		this.acquiredBy = name;
	}

	void skipMinHold() {
		this.minHoldSkipped = true;
	}

	void writeOnRelease(Metadata metadata) {
		this.stateMachine.writeOnRelease(this, metadata);
	}

	// Release

	@Override
	public void close() {
		release(Runnable::run);
		Blocking.join(this.releaseAttempted);
	}

	@Override
	public CompletableFuture<Void> releaseAsync() {
		release();
		// Dependent stages may block, so they must not run on a thread of the store.
		return this.releaseAttempted.thenRunAsync(() -> {
		}, this.events.completions());
	}

	/** Releases this lease regardless of open handles, without waiting for the store. */
	void release() {
		release(this.events.completions());
	}

	/** Releases a lease that no caller has received, without publishing an event. */
	void releaseUndelivered() {
		this.stateMachine.release(this);
	}

	/** See {@link HeapRecovery}. A lease that has no holder would be renewed forever. */
	void repair() {
		if (this.waiter.isAbandoned()) {
			releaseUndelivered();
		}
		else if (this.releaseDue) {
			release();
		}
	}

	private void release(Executor eventExecutor) {
		markReleaseDue();
		// Otherwise a shutdown could finish between the release and its event.
		this.events.taskStarted();
		CompletableFuture<Void> published = CompletableFuture.completedFuture(null);
		if (this.stateMachine.release(this) && isReleased() && publishesEvents()) {
			published = this.acquiredPublished.thenRunAsync(() -> this.events.publish(releasedEvent(false)),
					eventExecutor);
		}
		if (!hasOpenHandle()) {
			this.lastHandleClosed.complete(null);
		}
		var _ = published.thenRun(this.events::taskFinished);
	}

	/** Creates the release command. The minHold does not apply to a lost lease. */
	ReleaseRequest createReleaseRequest() {
		Duration retention = Duration.ZERO;
		if (isReleased() && !this.minHoldSkipped) {
			retention = ReleaseRetrier.remaining(this.definition.minHold(), this.timer.nanoTime() - this.acquiredAt);
		}
		return new ReleaseRequest(this.grant.id(), retention, this.releaseMetadata);
	}

	/**
	 * Ends this lease at shutdown. If work may still be running under it, the lease is
	 * lost and the lock stays taken. Otherwise it is released.
	 * @param shutdownThreadId the thread that performs the shutdown, and so is not
	 * working under the lease
	 */
	void endAtShutdown(long shutdownThreadId) {
		if (this.leaked.get() || isUsedOutside(shutdownThreadId)) {
			this.stateMachine.invalidate(this, LossReason.SHUTDOWN,
					"its work did not finish before the application shut down");
		}
		else {
			release();
		}
	}

	/** Returns whether another thread is about to release this lease during a stop. */
	boolean isReleaseExpected() {
		return !this.leaked.get() && (!hasOpenHandle() || this.definition.isWorker());
	}

	// Called by the state machine during a transition

	void attachReleaseMetadata(Metadata metadata) {
		this.releaseMetadata = metadata;
	}

	boolean hasReleaseMetadata() {
		return this.releaseMetadata != null;
	}

	/** Runs an action that sends a renewal, unless another caller is awaiting one. */
	CompletableFuture<Void> awaitRenewal(Runnable send) {
		if (this.awaitedRenewal == null) {
			this.awaitedRenewal = new CompletableFuture<>();
			this.stateMachine.defer(send);
		}
		return this.awaitedRenewal;
	}

	void completeAwaitedRenewal() {
		CompletableFuture<Void> awaited = this.awaitedRenewal;
		if (awaited != null) {
			this.awaitedRenewal = null;
			this.stateMachine.defer(() -> awaited.complete(null));
		}
	}

	/** Returns the future to complete once {@link #close()} may return. */
	CompletableFuture<Void> releaseAttempted() {
		return this.releaseAttempted;
	}

	/** Returns {@code false} if the lease has already ended. */
	boolean markReleased() {
		return markEnded(new End.Released(this.timer.nanoTime()));
	}

	/** Ends this lease, and returns the action that publishes the loss. */
	Runnable markLost(LossReason reason, String detail) {
		// An expiry is dated to when it happened, not to when it was noticed.
		long overdueNanos = Math.max(0, this.timer.nanoTime() - this.grant.validUntil());
		End.Lost lost = new End.Lost(reason, detail, Instant.now().minusNanos(overdueNanos));
		HeapRecovery.Step publication = this.events.recovery().prepare((last) -> publishLost(lost));
		markEnded(lost);
		publication.markDue();
		this.threadLeases.onLeaseLost();
		return publication;
	}

	private boolean markEnded(End end) {
		if (this.end != null) {
			return false;
		}
		this.end = end;
		completeAwaitedRenewal();
		cancelMaxHold();
		return true;
	}

	// Events, published outside transitions

	private boolean publishesEvents() {
		return !this.definition.election();
	}

	void publishAcquired() {
		if (publishesEvents()) {
			this.events.publish(acquiredEvent());
		}
		this.acquiredPublished.complete(null);
	}

	private void publishLost(End.Lost lost) {
		this.releaseAttempted.complete(null);
		if (this.waiter.isEarly()) {
			return; // No one has learned of this lease.
		}
		String reason = lost.reason().name().toLowerCase(Locale.ROOT);
		String summary = (this.definition.kind() == LockKind.SEMAPHORE)
				? "Lost a permit of '%s' (%s)".formatted(key(), reason)
				: "Lost lock '%s' (token %s, %s)".formatted(key(), this.fencingToken, reason);
		this.events.log(() -> logger.warn("{} at {}: {}", summary, lost.at(), lost.detail()));
		// All are claimed first, because one may close the handle that has added another.
		List<HeapRecovery.Step> steps = new ArrayList<>();
		for (Consumer<LossReason> listener : List.copyOf(this.lossListeners)) {
			HeapRecovery.Step step = this.events.recovery().prepare((last) -> listener.accept(lost.reason()));
			if (this.lossListeners.remove(listener)) {
				step.markDue();
				steps.add(step);
			}
			else {
				step.discard();
			}
		}
		steps.forEach(this.events::execute);
		if (publishesEvents()) {
			HeapRecovery.Step step = this.events.recovery().prepare(this::publishLostEvent);
			step.markDue();
			this.events.execute(step);
		}
	}

	/**
	 * Publishes the lost event without waiting for the listeners of the acquired event,
	 * because work has to stop promptly. If it overtakes them, it is redelivered
	 * afterwards. Otherwise a listener that starts work late would never stop it.
	 */
	private void publishLostEvent(boolean lastAttempt) {
		boolean overtakesAcquired = !this.acquiredPublished.isDone();
		this.events.publish(lostEvent(false), !lastAttempt);
		if (overtakesAcquired) {
			var _ = this.acquiredPublished.thenRunAsync(() -> this.events.publish(lostEvent(true)), this.events);
		}
	}

	LockAcquiredEvent acquiredEvent() {
		return new LockAcquiredEvent(this.events.registry(), key(), this.definition.kind(), this.fencingToken,
				Duration.ofNanos(this.acquiredAt - this.waiter.createdAt()));
	}

	LockReleasedEvent releasedEvent(boolean redelivered) {
		Duration holdTime = (this.end instanceof End.Released(long at)) ? Duration.ofNanos(at - this.acquiredAt)
				: age();
		return new LockReleasedEvent(this.events.registry(), key(), this.definition.kind(), this.fencingToken, holdTime,
				redelivered);
	}

	/** Creates the event for a lease that has been lost. */
	LockLostEvent lostEvent(boolean redelivered) {
		End.Lost lost = (End.Lost) Objects.requireNonNull(this.end);
		return new LockLostEvent(this.events.registry(), key(), this.definition.kind(), this.fencingToken,
				lost.reason(), lost.at(), redelivered);
	}

	@Override
	public String toString() {
		String validity = isValid() ? "valid" : "expired";
		return "Lease of lock '%s', token %s, %s".formatted(key(), this.fencingToken,
				(this.end != null) ? this.end : validity);
	}

	/** How a lease ended. */
	private sealed interface End {

		record Released(long at) implements End {
		}

		record Lost(LossReason reason, String detail, Instant at) implements End {
		}

	}

}
