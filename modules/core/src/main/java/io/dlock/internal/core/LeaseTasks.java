package io.dlock.internal.core;

import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;

import io.dlock.Lease;

/**
 * Runs the tasks of other modules on the threads of the registry that a lease belongs to.
 */
public final class LeaseTasks {

	private LeaseTasks() {
	}

	/** Keeps the application's code off the store's thread that completes a future. */
	public static CompletableFuture<Void> onEventThread(CompletableFuture<Void> future,
			List<TransactionLeaseView> leases) {
		return future.isDone() ? future
				: future.thenApplyAsync((_) -> null, ((LeaseState) leases.getFirst()).completions());
	}

	/**
	 * Runs an action, which must neither block nor reference the owner, after the owner
	 * of some leases has been garbage collected.
	 */
	public static void whenUnreachable(Object owner, Runnable action) {
		LeaseHandle.cleaner.register(owner, action);
	}

	/**
	 * Runs an action after a delay, unless the registry of the leases stops.
	 * @return {@code false} if there are no leases, or they are another implementation's
	 */
	public static boolean schedule(Collection<Lease> leases, Duration delay, Runnable action) {
		if (leases.isEmpty() || !(leases.iterator().next() instanceof LeaseHandle handle)) {
			return false;
		}
		handle.lease().schedule(delay, action);
		return true;
	}

	/** Like {@link #schedule}, with the TTL of the lease as the delay. */
	public static boolean scheduleAfterTtl(Lease lease, Runnable action) {
		return lease instanceof LeaseHandle handle && schedule(List.of(lease), handle.lease().ttl(), action);
	}

	/**
	 * Runs an action once the lock of a lost lease can pass to the next holder. After a
	 * revocation or an exceeded {@code maxHold}, the store reserves the lock until it is
	 * released or its TTL expires.
	 * @param pinned a lease that {@link PinnedLeases#pin} has returned
	 */
	public static void whenReservationEnds(Lease pinned, Runnable action) {
		((LeaseHandle) pinned).lease().whenReservationEnds(action);
	}

}
