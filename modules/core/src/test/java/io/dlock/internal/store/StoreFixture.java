package io.dlock.internal.store;

import java.time.Duration;

/**
 * Creates the stores for a contract test and controls their time and data.
 */
public interface StoreFixture {

	/** Creates a store that shares its locks with the other stores of the test. */
	LockStore newStore();

	/** Waits until this time has passed for the stores. */
	void passTime(Duration time);

	/**
	 * Expires a lock that was acquired with {@link LockStoreContract#LONG_TTL}.
	 */
	void expire(String key);

	/** Deletes all data of the stores. */
	void loseData();

	/** Returns whether the stores notify waiters, which otherwise have to poll. */
	default boolean notifies() {
		return true;
	}

	/** Waits until a client is subscribed to its notifications. */
	void awaitListening(StoreClient started);

	/** Waits until the other stores can detect that a client has stopped. */
	void awaitStopped(StoreClient stopped);

	/**
	 * Returns the TTL for waiters that will be stopped. It is short if the store detects
	 * this only through expiry.
	 */
	default Duration stoppedWaiterTtl() {
		return LockStoreContract.LONG_TTL;
	}

}
