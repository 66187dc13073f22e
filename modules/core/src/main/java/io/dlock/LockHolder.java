package io.dlock;

import java.time.Duration;
import java.time.Instant;

import org.jspecify.annotations.Nullable;

/**
 * An immutable snapshot of the holder of a lock, as recorded in the store. The lock may
 * have changed hands by the time the snapshot is read, so use it only for diagnostics.
 * <p>
 * The concurrent permits and read locks of a key form a <em>group</em>, which exists from
 * the first acquisition until the last of its leases ends. A group is reported as one
 * holder with the instance ID {@code shared}.
 *
 * @since 0.1.0
 * @see LockRegistry#holder(String)
 */
public interface LockHolder {

	/**
	 * Returns the key of the lock.
	 * @return the key
	 */
	String key();

	/**
	 * Returns the ID of the application instance that holds the lock.
	 * @return the instance ID, {@code shared} for a group, or a placeholder if dlock did
	 * not write the stored value
	 * @see LockRegistry#instanceId()
	 */
	String instanceId();

	/**
	 * Returns the fencing token with which the store granted the lock. If the instance
	 * has since handed the lock over to another of its threads, the current lease has a
	 * greater token. All leases of a group have this token.
	 * @return the fencing token, or 0 if dlock did not write the stored value
	 */
	long fencingToken();

	/**
	 * Returns the time at which the store granted the lock, according to the clock of the
	 * store. For a group, this is when its first lease was granted.
	 * @return the acquisition time, or {@code null} if dlock did not write the stored
	 * value
	 */
	@Nullable Instant acquiredAt();

	/**
	 * Returns the time that was left until the lock expires, unless it is renewed. A
	 * group expires with its last lease.
	 * @return the remaining TTL when the snapshot was taken
	 */
	Duration remaining();

}
