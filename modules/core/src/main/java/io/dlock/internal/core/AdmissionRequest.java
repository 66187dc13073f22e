package io.dlock.internal.core;

import java.util.List;
import java.util.concurrent.CompletableFuture;

import io.dlock.Lease;

/**
 * The {@linkplain LockRequest locks} or the {@linkplain DefaultSemaphore#request permit}
 * that a call needs, and how long it waits for them. A request can be used repeatedly. If
 * its timeout elapses, it fails with a {@link io.dlock.LockTimeoutException}.
 */
public interface AdmissionRequest {

	/** Returns the distinct keys in the order in which they are acquired. */
	List<String> keys();

	/** Returns whether the caller's transaction keeps the leases until it completes. */
	boolean untilCommit();

	/** Acquires the admission on the current thread. */
	Admission acquire() throws InterruptedException;

	/**
	 * Acquires the admission without blocking. Cancelling the result ends the wait.
	 * @param held the leases that the caller holds, because no thread owns them
	 */
	CompletableFuture<Admission> acquireAsync(List<Lease> held);

}
