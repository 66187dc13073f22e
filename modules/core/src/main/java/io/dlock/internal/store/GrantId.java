package io.dlock.internal.store;

import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;

import io.dlock.LockHolder;

/**
 * Identifies a request for a lock and the grant that results from it. An ID is never
 * reused, which makes commands idempotent. Its string form is
 * {@code <instanceId>:<counter>}.
 *
 * @param key the key of the lock
 * @param instanceId the instance that made the request
 * @param counter the instance's sequence number, starting at 1. Zero denotes a lock that
 * is merely {@linkplain LockStore.ReleaseRequest#retention() retained} after its release
 */
public record GrantId(String key, String instanceId, long counter) {

	/** No request has this counter, so none can renew or release a retained lock. */
	private static final long RETAINED_COUNTER = 0;

	/** No instance has this ID, because it lacks the random suffix. */
	private static final String GROUP = "shared";

	/** Returns the ID under which shared grants with the given token hold a lock. */
	static GrantId group(String key, long token) {
		return new GrantId(key, GROUP, token);
	}

	/** Returns whether this ID denotes a group of shared grants. */
	public boolean isGroup() {
		return this.instanceId.equals(GROUP);
	}

	/** Parses the string form of an ID. */
	public static GrantId parse(String key, String value) {
		int colon = value.lastIndexOf(':');
		return new GrantId(key, value.substring(0, colon), Long.parseLong(value.substring(colon + 1)));
	}

	/** Returns the ID of the grant behind a holder whose value dlock has written. */
	public static GrantId of(LockHolder holder) {
		return parse(holder.key(), ((DefaultLockHolder) holder).grantId());
	}

	/** Returns the ID under which this grant's lock is retained after its release. */
	GrantId retained() {
		return new GrantId(this.key, this.instanceId, RETAINED_COUNTER);
	}

	/** Returns whether the lock has been released and is merely retained. */
	public boolean isRetained() {
		return this.counter == RETAINED_COUNTER;
	}

	/**
	 * Describes this grant as the holder of its lock. The acquisition time is derived
	 * from the token, which follows the store's clock in microseconds.
	 */
	public LockHolder holder(long token, Duration remaining) {
		return new DefaultLockHolder(this.key, this.instanceId, toString(), token,
				Instant.EPOCH.plus(token, ChronoUnit.MICROS), remaining);
	}

	@Override
	public String toString() {
		return this.instanceId + ":" + this.counter;
	}

}
