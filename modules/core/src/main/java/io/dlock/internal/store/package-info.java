/**
 * The port between the lock logic in {@code io.dlock.internal.core} and the systems that
 * store locks.
 * <p>
 * {@link io.dlock.internal.store.LockStore} defines the commands and their guarantees.
 * {@link io.dlock.internal.store.StoredLock} is the reference implementation of their
 * rules, which the JDBC and in-memory stores use directly and the Redis scripts mirror.
 *
 * <h2>Shared grants</h2>
 * <p>
 * Each request carries a limit: 0 for an exclusive lock, N for a permit, and
 * {@code Integer.MAX_VALUE} for a read lock. The limit is not stored, so instances can
 * disagree about it. A request <em>has room</em> if the lock is free, or if an unrevoked
 * group with fewer members than the limit holds it.
 * <p>
 * The first shared grant takes the lock on behalf of a <em>group</em>, which later ones
 * join while they have room. The group is an ordinary holder with one token for all
 * members, so listing, revocation, restoration and fencing need no special case.
 * <p>
 * Shared and exclusive requests wait in one queue. A handover grants entries from its
 * head until one has no room, so neither readers nor writers starve. A queued request
 * learns the earliest expiry among the members, so it replaces a crashed one promptly.
 */
@NullMarked
package io.dlock.internal.store;

import org.jspecify.annotations.NullMarked;
