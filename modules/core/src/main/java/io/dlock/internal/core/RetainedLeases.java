package io.dlock.internal.core;

import java.util.ArrayList;
import java.util.List;

import io.dlock.Lease;

/**
 * Keeps locks held for work that is not bound to a thread, by opening additional
 * {@link LeaseHandle handles}. Closed handles and the leases of other
 * {@link io.dlock.LockRegistry} implementations are ignored.
 */
public final class RetainedLeases {

	private RetainedLeases() {
	}

	/** Returns a new handle for each lease. The caller must release the group. */
	public static DefaultLeaseGroup retain(List<Lease> leases) {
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

}
