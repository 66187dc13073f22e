package io.dlock.internal.core;

import java.util.ArrayList;
import java.util.List;

import io.dlock.DistributedLock;
import io.dlock.Lease;
import io.dlock.LeaseGroup;

/**
 * Keeps locks held for work that is not bound to a thread, by opening additional
 * {@link LeaseHandle handles}. Closed handles and the leases of other
 * {@link io.dlock.LockRegistry} implementations are ignored.
 */
public final class RetainedLeases {

	private RetainedLeases() {
	}

	/** Returns a new handle for each lease. The caller must release the group. */
	public static LeaseGroup retain(List<Lease> leases) {
		List<Lease> retained = new ArrayList<>();
		for (Lease lease : leases) {
			if (lease instanceof LeaseHandle handle && !handle.isClosed()) {
				LeaseHandle additional = LeaseHandle.share(handle.lease());
				if (additional != null) {
					additional.detachFromThread();
					retained.add(additional);
				}
			}
		}
		return new DefaultLeaseGroup(retained);
	}

	/**
	 * Runs an action, which must neither block nor reference the owner, after the owner
	 * of some leases has been garbage collected.
	 */
	public static void whenUnreachable(Object owner, Runnable action) {
		LeaseHandle.cleaner.register(owner, action);
	}

	/**
	 * Runs an action once the lock of a lost lease can pass to the next holder. After a
	 * revocation or an exceeded {@code maxHold}, the store reserves the lock until it is
	 * released or its TTL expires.
	 * @param retained a lease that {@link #retain} has returned
	 */
	public static void whenReservationEnds(Lease retained, Runnable action) {
		((LeaseHandle) retained).lease().whenReservationEnds(action);
	}

	/** Returns whether a lease of the group has been closed. It may also be lost. */
	public static boolean isClosed(LeaseGroup group) {
		return group.leases().stream().anyMatch((lease) -> lease instanceof LeaseHandle handle && handle.isClosed());
	}

	/** Returns the leases that are not permits. */
	public static List<Lease> withoutPermits(List<Lease> leases) {
		return leases.stream()
			.filter((lease) -> !(lease instanceof LeaseHandle handle && handle.lease().definition().isPermit()))
			.toList();
	}

	/** Returns whether a transaction in which the lock is acquired should retain it. */
	public static boolean isHeldUntilCommit(DistributedLock lock) {
		return lock instanceof DefaultDistributedLock defaultLock && defaultLock.definition().options().untilCommit();
	}

}
