package io.dlock.internal.store;

/**
 * Signals that the store received a command and responded with an error.
 */
public class CommandRejectedException extends RuntimeException {

	public CommandRejectedException(String message) {
		super(message);
	}

}
