package io.dlock;

import org.jspecify.annotations.Nullable;

/**
 * Base class of the exceptions that are thrown when a lock cannot be acquired or has been
 * lost. {@link StaleLockException} is not a subclass, because it belongs to Spring's data
 * access exception hierarchy.
 *
 * @since 0.1.0
 */
public class LockException extends RuntimeException {

	/**
	 * Creates an exception with the given message.
	 * @param message the detail message
	 */
	public LockException(String message) {
		super(message);
	}

	/**
	 * Creates an exception with the given message and cause.
	 * @param message the detail message
	 * @param cause the underlying failure, or {@code null}
	 */
	public LockException(String message, @Nullable Throwable cause) {
		super(message, cause);
	}

}
