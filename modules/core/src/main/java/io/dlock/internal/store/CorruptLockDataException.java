package io.dlock.internal.store;

/**
 * Signals that another program has modified the data of a lock, so that all commands for
 * that lock fail. Other locks are not affected. The message names the data to delete.
 */
public class CorruptLockDataException extends CommandRejectedException {

	public CorruptLockDataException(String message) {
		super(message);
	}

}
