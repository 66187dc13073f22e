package io.dlock.sample.demo;

/**
 * Thrown when one way of starting Redis does not work on this machine.
 */
final class UnavailableException extends Exception {

	UnavailableException(String reason) {
		super(reason);
	}

}
