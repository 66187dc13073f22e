package io.dlock.internal.core;

import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

import io.dlock.LockRegistry;
import io.dlock.LockStoreUnavailableException;
import io.dlock.internal.store.LockStore.LockListing;
import io.dlock.internal.store.LockStore.LockStatus;
import org.jspecify.annotations.Nullable;

/**
 * The queries that dlock's own registry supports in addition to the public API, for
 * health, metrics and diagnostics. An application's replacement for the registry does not
 * implement this interface. Implementations are thread-safe.
 */
public interface InspectableRegistry extends LockRegistry {

	/** Returns whether the registry has been opened or started, and not yet stopped. */
	boolean isRunning();

	/** Returns whether the store has connected since the registry was started. */
	boolean isReady();

	/** Returns whether the registry is running and the store has no known outage. */
	boolean isAvailable();

	/** Returns whether the registry is shutting down or not running. */
	boolean isStopping();

	/** Returns whether this instance has joined a leader election. */
	boolean hasLeaderships();

	/** Returns the names of the annotated methods that have requested a permit. */
	Set<String> permitMethods();

	/**
	 * Counts the open permits of this instance, including lost ones whose work continues.
	 * @param method the name of an annotated method, or {@code null} for all programmatic
	 * semaphores
	 * @return the number of permits
	 */
	long countPermits(@Nullable String method);

	/**
	 * Counts the callers that are waiting for a permit in this instance.
	 * @param method the method, as for {@link #countPermits}
	 * @return the number of waiters
	 */
	long countPermitWaiters(@Nullable String method);

	/**
	 * Describes the locks that this instance holds and waits for.
	 * @param limit the maximum number of locks in each list
	 * @return the status of this instance
	 */
	InstanceStatus describe(int limit);

	/**
	 * Reads the status of a lock from the store.
	 * @param key the key of the lock
	 * @return the status of the lock
	 * @throws LockStoreUnavailableException if the store is unavailable
	 */
	LockStatus describe(String key);

	/**
	 * Reads the status of a lock like {@link #describe(String)}, without blocking.
	 * @param key the key of the lock
	 * @return a future that completes on a store thread, which must not be blocked
	 */
	CompletableFuture<LockStatus> describeAsync(String key);

	/**
	 * Lists the locks that any instance holds.
	 * @param limit the maximum number of locks, which must be positive
	 * @return the listing
	 */
	CompletionStage<LockListing> listLocks(int limit);

}
