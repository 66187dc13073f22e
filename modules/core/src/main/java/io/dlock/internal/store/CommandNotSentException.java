package io.dlock.internal.store;

import java.time.Duration;

import org.jspecify.annotations.Nullable;

/**
 * Signals that a command was not sent because the store is not connected, and so will
 * never be executed. After any other failure, the outcome of a command is unknown.
 */
public class CommandNotSentException extends RuntimeException {

	/**
	 * The longest backoff of any store after its credentials were {@linkplain #isDenied()
	 * denied}. Servers log rejected logins, and may lock an account because of them.
	 */
	public static final Duration MAX_DENIAL_BACKOFF = Duration.ofSeconds(30);

	private final boolean denied;

	/**
	 * Creates the exception.
	 * @param message why the store is not connected
	 * @param cause the connection failure, if any
	 * @param denied whether the store rejected the credentials
	 */
	public CommandNotSentException(String message, @Nullable Throwable cause, boolean denied) {
		super(message, cause);
		this.denied = denied;
	}

	/** Returns whether the store rejected the credentials, which waiting does not fix. */
	public boolean isDenied() {
		return this.denied;
	}

}
