package io.dlock.internal.store;

/**
 * Receives notifications and connection changes from a {@link LockStore}. Its methods are
 * called on any thread, and must neither block nor throw.
 */
public interface StoreListener {

	/**
	 * Signals that a grant may have changed, for example through a handover or
	 * revocation. This is only a hint to check with the store: notifications can be late,
	 * duplicated, lost or forged.
	 */
	void changed(GrantId id);

	/**
	 * Signals that notifications have stopped arriving, so all grants may have changed.
	 */
	default void notificationsMissed() {
	}

	/**
	 * Signals that the store has connected or reconnected. It may have lost data, so
	 * holders must renew now. The store gives their renewals priority over new requests.
	 */
	default void connected() {
	}

	/** Signals that the connection is lost. Commands fail until {@link #connected()}. */
	default void disconnected(Throwable cause) {
	}

	/**
	 * Signals that one of the store's servers has closed its connection or stopped
	 * responding, while the others remain usable. It may return without its recent data.
	 */
	default void serverLost() {
	}

	/**
	 * Signals that a {@linkplain #serverLost() lost server} may be restarting, so held
	 * locks must be renewed as soon as it is back.
	 */
	default void serverMayRestart() {
	}

	/**
	 * Runs a log statement. The engine uses another thread, because a blocked appender
	 * must not delay renewals.
	 */
	default void log(Runnable statement) {
		statement.run();
	}

}
