package io.dlock;

/**
 * Thrown by a {@link io.dlock.annotation.SingletonJob @SingletonJob} method to indicate a
 * permanent failure. The execution fails immediately and is not retried, regardless of
 * the job's retry settings. The same applies if it is in the cause chain of the exception
 * that the job throws. Later scheduled executions are not affected.
 *
 * @since 0.1.0
 */
public class NoRetryException extends RuntimeException {

	/**
	 * Creates an exception with the given message.
	 * @param message the reason why a retry cannot succeed
	 */
	public NoRetryException(String message) {
		super(message);
	}

	/**
	 * Creates an exception with the given message and cause.
	 * @param message the reason why a retry cannot succeed
	 * @param cause the underlying failure
	 */
	public NoRetryException(String message, Throwable cause) {
		super(message, cause);
	}

}
