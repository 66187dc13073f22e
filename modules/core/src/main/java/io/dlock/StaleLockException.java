package io.dlock;

import org.jspecify.annotations.Nullable;

import org.springframework.dao.PessimisticLockingFailureException;

/**
 * Thrown when a transaction is rolled back, or prevented from starting, because a lock
 * that protects it has been lost, a later holder of the lock has already committed, or it
 * has used a JPA entity that was loaded before the lock and whose row has since changed.
 * None of the transaction's changes have been committed. As with any
 * {@link org.springframework.dao.ConcurrencyFailureException}, the operation can be
 * retried, provided that the retry acquires the lock again.
 *
 * <h2>Rejections although the lock is held</h2>
 * <p>
 * The entity check cannot always tell the application's own change from another holder's.
 * A retry then fails again, so load the entity under the lock, or refresh it there. This
 * happens if the row was changed in a {@code REQUIRES_NEW} transaction, through a second
 * entity, with plain JDBC or by a trigger on another table, and if a native query has
 * loaded the entity with a computed or hidden column. PostgreSQL reveals the changes of
 * the current transaction, which are accepted. A query counts as fetching the earlier
 * entities of its type, even those that it does not return.
 * <p>
 * Fencing can also reject a transaction in the following cases:
 * <ul>
 * <li>On PostgreSQL, a lock is acquired between a failed statement and the rollback to
 * its savepoint. Roll back first.
 * <li>With a fence table, concurrent {@code REPEATABLE_READ} or {@code SERIALIZABLE}
 * transactions write under a read lock on PostgreSQL, or on MariaDB before 11.6.2 with
 * {@code innodb_snapshot_isolation}. On H2, an inner {@code REQUIRES_NEW} transaction has
 * the same effect. Use {@code READ_COMMITTED}.
 * <li>With a fence table, a non-JDBC transaction has committed inside a fenced one and
 * locked the fence row, so a later {@code REQUIRES_NEW} transaction times out. Run that
 * one first.
 * </ul>
 *
 * <h2>Related exceptions</h2>
 * <p>
 * In a blocking {@code afterCommit()} callback, a rejected transaction fails with a
 * {@link LockException} instead, so that the enclosing transaction, which has committed,
 * is not retried. A reactive callback receives this exception itself. The caller of the
 * committed transaction then gets an {@link IllegalStateException} from Spring, or a
 * {@link LockLostException} if its own lock was lost. On a virtual thread, the interrupt
 * that follows a loss can close the connection. The caller then receives Spring's
 * rollback or commit failure, and after the latter, the changes may have been committed.
 *
 * @since 0.1.0
 * @see LockLostException
 */
public class StaleLockException extends PessimisticLockingFailureException {

	/**
	 * Creates an exception with the given message and cause.
	 * @param message the detail message
	 * @param cause the loss or the conflict that was detected
	 */
	public StaleLockException(@Nullable String message, Throwable cause) {
		super(message, cause);
	}

}
