package io.dlock;

import org.jspecify.annotations.Nullable;

/**
 * Thrown when the store (Redis or the database) is unreachable or rejects commands, so
 * that it is unknown whether the lock is free. The lock has not been acquired, and the
 * operation can be retried. It can also be thrown for a {@linkplain DistributedLock busy
 * key} in the JDBC store.
 *
 * @since 0.1.0
 */
public class LockStoreUnavailableException extends LockException {

	/**
	 * Creates an exception with the given message and cause.
	 * @param message the detail message
	 * @param cause the most recent failure of the store, or {@code null}
	 */
	public LockStoreUnavailableException(String message, @Nullable Throwable cause) {
		super(message, cause);
	}

}
