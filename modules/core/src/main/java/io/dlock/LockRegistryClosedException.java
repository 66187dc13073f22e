package io.dlock;

/**
 * Thrown when a lock is requested while the application context is stopped or shutting
 * down, or when a shutdown ends the wait for a lock.
 *
 * @since 0.1.0
 */
public class LockRegistryClosedException extends LockException {

	/**
	 * Creates an exception with the given message.
	 * @param message the detail message
	 */
	public LockRegistryClosedException(String message) {
		super(message);
	}

}
