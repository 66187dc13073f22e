package io.dlock.internal.core;

import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.WeakHashMap;
import java.util.concurrent.CompletableFuture;

import io.dlock.LossReason;

/**
 * The permits of a session that have not been closed, including lost ones, and the rule
 * for stopping their work. A permit protects no data, so its work continues when the
 * lease expires, is deleted or is taken over. The state machine forgets such a lease, so
 * this class enforces {@code maxHold} and the shutdown. This class is thread-safe.
 */
final class OpenPermits {

	/** The keys are weak, so that a permit that is lost and never closed is dropped. */
	private final Map<LeaseState, CompletableFuture<LossReason>> stopRequests = Collections
		.synchronizedMap(new WeakHashMap<>());

	private final Timer timer;

	private final EventPublisher events;

	OpenPermits(Timer timer, EventPublisher events) {
		this.timer = timer;
		this.events = events;
	}

	static boolean stopsWork(LossReason reason) {
		return switch (reason) {
			case MAX_HOLD_EXCEEDED, REVOKED, SHUTDOWN -> true;
			case EXPIRED, DELETED, TAKEN_OVER -> false;
		};
	}

	EventPublisher events() {
		return this.events;
	}

	/** Creates the permit for the first handle of a lease. */
	DefaultPermit open(LeaseHandle handle) {
		LeaseState lease = handle.lease();
		CompletableFuture<LossReason> stopRequest = new CompletableFuture<>();
		this.stopRequests.put(lease, stopRequest);
		lease.onLost((reason) -> onLost(lease, reason));
		return new DefaultPermit(handle, stopRequest, this);
	}

	private void onLost(LeaseState lease, LossReason reason) {
		Duration maxHold = lease.definition().options().maxHold();
		if (stopsWork(reason)) {
			stop(lease, reason);
		}
		else if (maxHold != null) {
			long heldNanos = this.timer.nanoTime() - lease.acquiredAt();
			this.timer.schedule(Waiter.toNanos(maxHold) - heldNanos, () -> stop(lease, LossReason.MAX_HOLD_EXCEEDED));
		}
	}

	/**
	 * Stops the work of a lease if it belongs to an open permit. As with a lock, a
	 * shutdown then waits for that work for one TTL at most.
	 */
	void stop(LeaseState lease, LossReason reason) {
		CompletableFuture<LossReason> stopRequest = this.stopRequests.get(lease);
		if (stopRequest != null && stopRequest.complete(reason)) {
			this.timer.schedule(lease.definition().ttl().toNanos(), () -> this.stopRequests.remove(lease));
		}
	}

	void removeIfClosed(LeaseState lease) {
		if (!lease.hasOpenHandle()) {
			this.stopRequests.remove(lease);
		}
	}

	boolean contains(LeaseState lease) {
		return !lease.isReleased() && this.stopRequests.containsKey(lease);
	}

	/** Returns the leases of the open permits, whether they are valid or lost. */
	List<LeaseState> leases() {
		synchronized (this.stopRequests) {
			return this.stopRequests.keySet().stream().filter((lease) -> !lease.isReleased()).toList();
		}
	}

}
