package io.dlock.internal.store;

import java.time.Instant;

import org.jspecify.annotations.Nullable;

/**
 * A {@link StoredLock} in the form in which a database keeps it, one value per column.
 * Times have a precision of one microsecond.
 *
 * @param holder the {@link GrantId} of the holder, or {@code null} after a release
 * @param token the first fencing token of the latest grant, or 0 if there has been none
 * @param expiresAt when the lease ends, or {@code null} after a release
 * @param revoked whether the holder must give up the lock
 * @param waitQueue the serialized members of a group and waiters, or an empty string
 * @param jobState the serialized state of jobs and workers, or an empty string
 * @param deleteAfter the time after which the store may forget the lock
 */
public record SerializedLock(@Nullable String holder, long token, @Nullable Instant expiresAt, boolean revoked,
		String waitQueue, String jobState, @Nullable Instant deleteAfter) {

	/** The state of a lock that has never been used. */
	public static final SerializedLock EMPTY = new SerializedLock(null, 0, null, false, "", "", null);

	/** Returns whether a grant is the holder or a member, even if it has expired. */
	public boolean isHeldBy(GrantId id) {
		return id.toString().equals(this.holder)
				|| (!this.waitQueue.isEmpty() && GroupMembers.isListed(id, this.waitQueue));
	}

}
