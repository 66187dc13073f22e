package io.dlock.internal.store.redis;

import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;

/**
 * A master that a failover can replace, as a {@link WitnessedBarrier} needs to see it:
 * with its replicas, and with the <em>witnesses</em> whose votes a failover requires.
 * These are the sentinels, or the masters of a cluster.
 * <p>
 * All times are values of {@link System#nanoTime()}. Implementations are thread-safe and
 * do not block.
 */
interface WitnessedMaster {

	String address();

	// Replicas

	/**
	 * Counts the replicas that have all writes that have completed so far. {@code WAIT}
	 * covers the replication stream only up to the last write of its own connection, so a
	 * harmless write precedes it.
	 * @param replicas the count at which to stop waiting
	 * @param timeoutMillis how long to wait for that many replicas
	 */
	CompletableFuture<Long> countAcks(int replicas, long timeoutMillis);

	/**
	 * Like {@link #countAcks}, but on another connection, so that no lock waits for it.
	 */
	CompletableFuture<Long> probeAcks(int replicas, long timeoutMillis);

	/** Returns how many replicas may exist, including those that are down. */
	int knownReplicas();

	// Witnesses

	/** Polls the witnesses soon, and then calls the barrier's {@code onWitnessReport}. */
	void pollWitnesses();

	/**
	 * Returns whether the witnesses show that the replicas are at fault for a shortfall,
	 * rather than a partition that will lead to a failover.
	 */
	boolean areReplicasDown(InSyncReplicas.Shortfall shortfall);

	/** Returns the latest time since which half of the witnesses name this master. */
	OptionalLong namedSince();

	/** Returns the time before which no other master can grant a lock, if it is known. */
	OptionalLong unrivaledUntil();

	/**
	 * Returns whether the witnesses must keep naming this master while the given number
	 * of replicas is in sync.
	 */
	boolean needsWitnesses(int inSync);

	/** Explains to the user why the witnesses may not have confirmed a write. */
	String describeMissingWitnesses();

}
