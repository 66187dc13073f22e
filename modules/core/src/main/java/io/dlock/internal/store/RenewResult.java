package io.dlock.internal.store;

import io.dlock.LossReason;
import io.dlock.internal.store.LockStore.RenewRequest;

/**
 * The store's response to a {@link RenewRequest}.
 */
public sealed interface RenewResult {

	/** The grant holds the lock, and its TTL has restarted. */
	record Renewed() implements RenewResult {
	}

	/**
	 * The grant has lost the lock or has been revoked.
	 *
	 * @param detail an explanation for the log, such as the name of the new holder
	 */
	record Lost(LossReason reason, String detail) implements RenewResult {
	}

}
