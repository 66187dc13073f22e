package io.dlock.benchmarks;

import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.Lock;
import java.util.function.Consumer;
import java.util.function.Function;

import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;

/**
 * A common interface to a lock library that is connected to its store.
 *
 * @param acquire acquires the lock for a key
 * @param release releases the lock for a key
 * @param disconnect closes the client
 * @param canWait whether the library waits for a lock that is held
 */
record LockClient(Consumer<String> acquire, Consumer<String> release, Runnable disconnect,
		boolean canWait) implements AutoCloseable {

	/** Creates a client for a library that implements {@link Lock}. */
	LockClient(Function<String, ? extends Lock> locks, Runnable disconnect) {
		this((key) -> locks.apply(key).lock(), (key) -> locks.apply(key).unlock(), disconnect, true);
	}

	/** Creates a client for ShedLock. */
	static LockClient of(LockProvider provider, Runnable disconnect) {
		Map<String, SimpleLock> held = new ConcurrentHashMap<>();
		return new LockClient((key) -> {
			LockConfiguration configuration = new LockConfiguration(Instant.now(), key, Deployment.TTL, Duration.ZERO);
			held.put(key, provider.lock(configuration).orElseThrow());
		}, (key) -> Objects.requireNonNull(held.remove(key)).unlock(), disconnect, false);
	}

	void lock(String key) {
		this.acquire.accept(key);
	}

	void unlock(String key) {
		this.release.accept(key);
	}

	void run(String key, Runnable work) {
		lock(key);
		work.run();
		unlock(key);
	}

	@Override
	public void close() {
		this.disconnect.run();
	}

}
