package io.dlock.benchmarks;

import java.util.concurrent.locks.Lock;
import java.util.function.Function;

/**
 * A common interface to a lock library that is connected to its store.
 *
 * @param acquire acquires the lock for a key
 * @param release releases the lock for a key
 * @param disconnect closes the client
 */
record LockClient(Action acquire, Action release, Runnable disconnect) implements AutoCloseable {

	/**
	 * Creates a client for a library that implements {@link Lock}.
	 */
	LockClient(Function<String, ? extends Lock> locks, Runnable disconnect) {
		this((key) -> locks.apply(key).lock(), (key) -> locks.apply(key).unlock(), disconnect);
	}

	void lock(String key) throws Exception {
		this.acquire.run(key);
	}

	void unlock(String key) throws Exception {
		this.release.run(key);
	}

	@Override
	public void close() {
		this.disconnect.run();
	}

	interface Action {

		void run(String key) throws Exception;

	}

}
