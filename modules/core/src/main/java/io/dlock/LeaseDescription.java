package io.dlock;

import java.time.Duration;
import java.time.Instant;

/**
 * An immutable snapshot of a {@link Lease} that this instance holds. The lease may have
 * ended by the time the snapshot is read, so use it only for diagnostics.
 *
 * @since 0.1.0
 * @see LockRegistry#leases()
 */
public interface LeaseDescription {

	/**
	 * Returns the key of the lock.
	 * @return the key
	 */
	String key();

	/**
	 * Returns the feature for which the lock is used.
	 * @return the kind of lock
	 */
	LockKind kind();

	/**
	 * Returns the {@linkplain Lease#fencingToken() fencing token} of the lease.
	 * @return the fencing token, which is meaningless for a
	 * {@linkplain LockKind#SEMAPHORE permit}
	 */
	long fencingToken();

	/**
	 * Returns the time at which the lease began, according to the clock of this instance.
	 * @return the acquisition time
	 */
	Instant acquiredAt();

	/**
	 * Returns the time for which the lease would stay valid without another renewal.
	 * @return the remaining time when the snapshot was taken
	 */
	Duration remaining();

}
