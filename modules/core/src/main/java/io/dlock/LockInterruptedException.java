package io.dlock;

/**
 * Thrown when a thread is interrupted while waiting for a lock in a method that cannot
 * throw {@link InterruptedException}. The lock has not been acquired, and the interrupt
 * status of the thread has been restored.
 *
 * @since 0.1.0
 */
public class LockInterruptedException extends LockException {

	/**
	 * Creates an exception with the given message.
	 * @param message the detail message
	 */
	public LockInterruptedException(String message) {
		super(message);
	}

}
