package io.dlock.internal.core;

import io.dlock.Lease;
import io.dlock.internal.store.LockStore.Metadata;

/**
 * The lease operations that are available to annotated methods, jobs and workers in
 * addition to the public API. Implementations are thread-safe.
 */
public interface LeaseControl {

	/** Returns the control of a lease that dlock's own registry has granted. */
	static LeaseControl of(Lease lease) {
		return (LeaseControl) lease;
	}

	/**
	 * Declares that the work under the lease may continue on other threads. Its release
	 * then ignores the transaction of the thread that happens to complete the work.
	 */
	void detachFromThread();

	/**
	 * Sets the name to display as the owner of the lease instead of its thread's name.
	 */
	void displayOwnerAs(String name);

	/** Makes the release of the lease free its lock immediately, despite its minHold. */
	void skipMinHold();

	/**
	 * Writes metadata atomically with the release, or now if the lease is already gone.
	 */
	void writeOnRelease(Metadata metadata);

	/** Releases the lease even if a transaction still has a handle for it. */
	void releaseForAllHandles();

}
