package io.dlock.internal.core;

import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;

import io.dlock.internal.store.GrantId;
import org.jspecify.annotations.Nullable;

/**
 * The locks that this instance holds or waits for during one session. Each has a
 * {@link LockStateMachine}, to which this class routes waiters and notifications. This
 * class is thread-safe.
 */
final class ActiveLocks implements LockStateMachine.Owner {

	private final StoreClient store;

	private final OutageTracker outageTracker;

	private final ReleaseRetrier releaseRetrier;

	private final LeaseRenewer leaseRenewer;

	private final Timer timer;

	private final EventPublisher events;

	/** Shared by all sessions of the registry. */
	private final ThreadLeases threadLeases;

	/**
	 * The state machines, by key for exclusive requests and by {@link GrantId} for shared
	 * ones. Each is discarded when it becomes idle.
	 */
	private final ConcurrentMap<Object, LockStateMachine> stateMachines = new ConcurrentHashMap<>();

	private final AtomicReference<Phase> phase = new AtomicReference<>(Phase.RUNNING);

	private volatile List<HeldLease> startupLeases = List.of();

	private volatile Predicate<Waiter> rejectedWaiters = (waiter) -> false;

	ActiveLocks(StoreClient store, OutageTracker outageTracker, ReleaseRetrier releaseRetrier, Timer timer,
			EventPublisher events, ThreadLeases threadLeases) {
		this.store = store;
		this.outageTracker = outageTracker;
		this.releaseRetrier = releaseRetrier;
		this.leaseRenewer = new LeaseRenewer(store, outageTracker, timer, this.stateMachines.values());
		this.timer = timer;
		this.events = events;
		this.threadLeases = threadLeases;
	}

	/** Creates a waiter for the current thread without enqueuing it. */
	Waiter createWaiter(LeaseDefinition definition, long timeoutNanos) {
		return new Waiter(definition, timeoutNanos, this.timer, this.events, this.outageTracker, this.threadLeases);
	}

	/** Adds a waiter to its state machine, and returns the waiter. */
	Waiter enqueue(Waiter waiter) {
		String key = waiter.definition().key();
		GrantId sharedId = waiter.definition().isShared() ? this.store.nextGrantId(key) : null;
		while (!stateMachine(key, sharedId).enqueue(waiter)) {
			// The state machine became idle and was discarded. Retry with a new one.
		}
		return waiter;
	}

	/** Passes a notification from the store to the state machine that it concerns. */
	void onNotification(GrantId id) {
		LockStateMachine shared = this.stateMachines.get(id);
		// For a key that is not in use, a new state machine releases the grant.
		LockStateMachine owner = (shared != null) ? shared : stateMachine(id.key(), null);
		owner.onNotification(id);
	}

	/** Renews every grant and resends every pending request now. */
	void refresh() {
		this.stateMachines.values().forEach(LockStateMachine::refresh);
	}

	LockStateMachine stateMachine(String key, @Nullable GrantId sharedId) {
		return this.stateMachines.computeIfAbsent((sharedId != null) ? sharedId : key,
				(absent) -> new LockStateMachine(key, sharedId, this, this.store, this.outageTracker,
						this.releaseRetrier, this.leaseRenewer, this.timer));
	}

	@Override
	public boolean contains(LockStateMachine stateMachine) {
		return this.stateMachines.get(stateMachine.id()) == stateMachine;
	}

	@Override
	public boolean discard(LockStateMachine stateMachine) {
		return this.stateMachines.remove(stateMachine.id(), stateMachine);
	}

	int stateMachineCount() {
		return this.stateMachines.size();
	}

	/**
	 * Returns the current leases, including lost ones that keep their lock.
	 */
	Collection<HeldLease> leases() {
		return this.stateMachines.values()
			.stream()
			.map(LockStateMachine::currentLease)
			.filter(Objects::nonNull)
			.toList();
	}

	/** Describes the locks that have waiters, with one entry per key. */
	Collection<InstanceStatus.AwaitedLock> describeWaits() {
		return this.stateMachines.values()
			.stream()
			.map(LockStateMachine::describeWait)
			.filter(Objects::nonNull)
			.collect(Collectors.toMap(InstanceStatus.AwaitedLock::key, Function.identity(),
					InstanceStatus.AwaitedLock::merge))
			.values();
	}

	// Shutdown

	boolean isRunning() {
		return this.phase.get() == Phase.RUNNING;
	}

	boolean isClosed() {
		return this.phase.get() == Phase.CLOSED;
	}

	/** Enters {@link Phase#DRAINING}, unless the shutdown has progressed further. */
	void drain() {
		this.phase.compareAndSet(Phase.RUNNING, Phase.DRAINING);
	}

	/** Enters {@link Phase#CLOSED} and fails all waiters. */
	void close() {
		this.phase.set(Phase.CLOSED);
		cancelWaiters(this::rejects);
	}

	/** Fails the current and future waiters that match, replacing any earlier filter. */
	void rejectWaiters(Predicate<Waiter> filter) {
		this.rejectedWaiters = filter;
		cancelWaiters(filter);
	}

	@Override
	public boolean rejects(Waiter waiter) {
		return isClosed() || this.rejectedWaiters.test(waiter);
	}

	void cancelWaiters(Predicate<Waiter> filter) {
		this.stateMachines.values().forEach((stateMachine) -> stateMachine.cancelWaiters(filter));
	}

	/**
	 * Keeps cancelling waits that last longer than the limit. Otherwise a background loop
	 * that waits for a lock held elsewhere would block a destruction callback that joins
	 * its thread.
	 */
	void limitWaits(long limitNanos) {
		if (!isClosed()) {
			cancelWaiters((waiter) -> this.timer.nanoTime() - waiter.createdAt() > limitNanos);
			this.timer.schedule(RegistrySettings.RETRY_DELAY_NANOS, () -> limitWaits(limitNanos));
		}
	}

	/**
	 * Remembers the leases that the current thread acquired in initialization callbacks
	 * and still holds. Their beans release them on destruction, so shutdown must not wait
	 * for them.
	 */
	void recordStartupLeases() {
		long currentThread = Thread.currentThread().getId();
		this.startupLeases = leases().stream().filter((lease) -> !lease.isUsedOutside(currentThread)).toList();
	}

	boolean isStartupLease(HeldLease lease) {
		return this.startupLeases.contains(lease);
	}

	private enum Phase {

		RUNNING,

		/** Work in progress can still acquire locks, but no leadership or job starts. */
		DRAINING,

		/** Locks can no longer be acquired. */
		CLOSED

	}

}
