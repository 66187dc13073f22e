/**
 * The port between the lock logic in {@code io.dlock.internal.core} and the systems that
 * store locks.
 * <p>
 * {@link io.dlock.internal.store.LockStore} defines the commands and their guarantees.
 * {@link io.dlock.internal.store.StoredLock} is the reference implementation of their
 * rules, which the JDBC and in-memory stores use directly and the Redis scripts mirror.
 */
@NullMarked
package io.dlock.internal.store;

import org.jspecify.annotations.NullMarked;
