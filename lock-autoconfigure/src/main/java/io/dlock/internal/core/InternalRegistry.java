package io.dlock.internal.core;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;

import io.dlock.DistributedLock;
import io.dlock.LockHolder;
import io.dlock.LockKind;
import io.dlock.LockOptions;
import io.dlock.LockStoreUnavailableException;
import io.dlock.internal.store.LockStore.Metadata;
import org.jspecify.annotations.Nullable;

/**
 * The operations that jobs, workers and the endpoint need in addition to the public API:
 * metadata and revocation. It offers no way to configure, start or stop the registry.
 */
public interface InternalRegistry extends InspectableRegistry {

	/**
	 * Returns a lock with the settings that only jobs and workers need.
	 * @param key the key of the lock
	 * @param kind the purpose of the lock. A leadership keeps waiting through any outage
	 * @param options the options of the lock
	 * @param minHold how long the lock stays taken, even if it is released earlier
	 * @param metadata what to write atomically with the grant, or {@code null}. If a
	 * later holder has written the same entry, the lock counts as held. Do not wait for
	 * such a lock, because a handover does not write metadata
	 * @return the lock
	 * @see LeaseControl#writeOnRelease
	 */
	DistributedLock obtain(String key, LockKind kind, LockOptions options, Duration minHold,
			@Nullable Metadata metadata);

	/**
	 * Returns a semaphore for an annotated method.
	 * @param key the key of the semaphore
	 * @param permits the maximum number of concurrent holders
	 * @param options the options of each permit
	 * @param name the name of the method for meters, or {@code null}
	 * @return the semaphore
	 */
	DefaultSemaphore obtainSemaphore(String key, int permits, LockOptions options, @Nullable String name);

	/**
	 * Writes a metadata entry of a lock, even while another instance holds the lock,
	 * unless the stored entry has a greater token.
	 * @param key the key of the lock
	 * @param metadata the entry to write
	 * @return a future that completes when the store has confirmed the command
	 */
	CompletableFuture<Void> writeMetadata(String key, Metadata metadata);

	/**
	 * Writes an entry like {@link #writeMetadata}, but in the background, and retries for
	 * as long as the registry runs. Has no effect if the registry has stopped.
	 * @param key the key of the lock
	 * @param metadata the entry to write
	 */
	void writeMetadataEventually(String key, Metadata metadata);

	/**
	 * Returns how much longer other instances may need to reconnect and write what they
	 * could not write during an outage. The window opens whenever this instance connects
	 * or an outage ends. While it is open, a missing write does not prove that an
	 * instance has crashed.
	 * @param key the key of a lock, which determines the server
	 * @param longestOutage an upper bound for the outage that matters to the caller
	 * @return the remaining time, or zero if the store has been available for long enough
	 */
	Duration reconnectWindow(String key, Duration longestOutage);

	/** Returns how long the store may take to execute a command. */
	Duration commandTimeout();

	/**
	 * Revokes the lease of the given holder, on any instance, without affecting a later
	 * holder. The lock is handed over when the holder releases it or its TTL ends.
	 * @param holder the holder, as described by the store
	 * @param metadata what to write atomically with the revocation, or {@code null}
	 * @return whether the holder still held the lock
	 * @throws LockStoreUnavailableException if the store is unavailable
	 */
	boolean revoke(LockHolder holder, @Nullable Metadata metadata);

}
