package io.dlock.internal.store;

import org.jspecify.annotations.Nullable;

/**
 * Identifies the server that has answered a query, so that readers can tell whether it
 * may have lost writes since an earlier one.
 *
 * @param runId changes with each restart or failover, but not with a mere reconnect,
 * unless the store cannot tell them apart. Comparable only within one instance
 * @param datasetId changes with each restart or failover that the server's persistence
 * does not cover. It is the same for all instances, empty for a durable server that knows
 * of no failover, and {@code null} if it cannot be determined
 */
public record StoreEpoch(String runId, @Nullable String datasetId) {

	/** The epoch of a store that never loses writes. */
	public static final StoreEpoch PERMANENT = new StoreEpoch("", "");

}
