package io.dlock.internal.store;

import org.jspecify.annotations.Nullable;

/**
 * Signals that other sessions kept changing or locking the row of a lock until a command
 * timed out. The database is available, and other locks are not affected.
 */
public class RowContentionException extends RuntimeException {

	public RowContentionException(@Nullable String message) {
		super(message);
	}

}
