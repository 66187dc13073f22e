package io.dlock.internal.core;

import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * Tracks the first attempt to connect to the store. This class is thread-safe.
 */
final class InitialConnect {

	/** Allows for loading the store's client under a tight CPU limit. */
	private static final long MAX_INITIAL_CONNECT_NANOS = TimeUnit.SECONDS.toNanos(30);

	private final Timer timer;

	/** Opens when the attempt's outcome has been recorded, or when a shutdown begins. */
	private final CountDownLatch outcome = new CountDownLatch(1);

	/** When the attempt ended, or its deadline while it is running. */
	private volatile long endedAt;

	private volatile boolean succeeded;

	InitialConnect(Timer timer) {
		this.timer = timer;
		this.endedAt = timer.nanoTime() + MAX_INITIAL_CONNECT_NANOS;
	}

	/** Records the end of any attempt, of which only the first one counts. */
	void onAttemptEnded(boolean connected) {
		long now = this.timer.nanoTime();
		if (now - this.endedAt < 0) {
			this.endedAt = now;
		}
		if (connected) {
			this.succeeded = true;
		}
		releaseWaiters();
	}

	/** Releases waiting health checks, which must not delay a shutdown. */
	void releaseWaiters() {
		this.outcome.countDown();
	}

	/** Returns whether any attempt has succeeded. */
	boolean hasSucceeded() {
		return this.succeeded;
	}

	long endedAt() {
		return this.endedAt;
	}

	/** See {@link InternalRegistry#awaitInitialConnect}. */
	void await(Duration timeout) throws InterruptedException {
		this.outcome.await(timeout.toNanos(), TimeUnit.NANOSECONDS);
	}

}
