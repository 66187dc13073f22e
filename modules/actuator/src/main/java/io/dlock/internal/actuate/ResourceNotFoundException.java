package io.dlock.internal.actuate;

/**
 * Thrown when an endpoint operation addresses a resource that does not exist, such as an
 * unknown job or a lock that is not held.
 */
@SuppressWarnings("serial")
class ResourceNotFoundException extends RuntimeException {

	ResourceNotFoundException(String message) {
		super(message);
	}

}
