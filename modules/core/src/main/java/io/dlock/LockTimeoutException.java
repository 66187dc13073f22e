package io.dlock;

/**
 * Thrown when a lock is still held by another thread or instance after the maximum wait
 * time has elapsed, or when the request is still waiting behind a burst of other
 * requests. The work that requires the lock has not started.
 *
 * @since 0.1.0
 */
public class LockTimeoutException extends LockException {

	/** The key of the lock. */
	private final String key;

	/**
	 * Creates an exception for the given lock.
	 * @param message the detail message
	 * @param key the key of the lock
	 */
	public LockTimeoutException(String message, String key) {
		super(message);
		this.key = key;
	}

	/**
	 * Returns the key of the lock that was not acquired. If several locks were requested,
	 * this is the one that the caller was waiting for when the time elapsed.
	 * @return the key
	 */
	public String getKey() {
		return this.key;
	}

}
