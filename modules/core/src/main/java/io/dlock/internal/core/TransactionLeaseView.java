package io.dlock.internal.core;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;

import io.dlock.Lease;
import io.dlock.LockLostException;
import org.jspecify.annotations.Nullable;

/**
 * A lease as a {@link TransactionBinding} sees it. There is one instance per acquisition,
 * however many handles it has, so instances are compared by identity. A transaction
 * closes the handle that it was given, never this lease.
 */
public interface TransactionLeaseView extends Lease {

	/** Returns how long the lock outlasts a holder that has vanished, at most. */
	Duration ttl();

	/**
	 * Verifies that the store still has this lease, which it may have forgotten in a
	 * restart. This renews the lease, unless the store has granted or renewed it very
	 * recently.
	 * @return a future that completes when the lease has been revalidated or has ended
	 */
	CompletableFuture<Void> revalidate();

	/**
	 * Returns whether a transaction that this thread begins needs the lease to commit.
	 */
	boolean isHeldUntilCommit();

	/**
	 * Returns whether the current thread holds this lease through {@code lock()} or a
	 * callback.
	 */
	boolean isEnteredByCurrentThread();

	/**
	 * Returns an exception that describes the loss of this lease, even if no timer has
	 * noticed it yet, or {@code null} if the lease has not been lost.
	 */
	@Nullable LockLostException lossException();

	/**
	 * Records that the holder has received an exception for the loss, if there is one, so
	 * that {@code unlock()} does not throw another.
	 */
	void markLossReported();

}
