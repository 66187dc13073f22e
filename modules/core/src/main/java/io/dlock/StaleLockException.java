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
