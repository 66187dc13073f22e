package io.dlock.testing;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Waits for results and measures elapsed time.
 */
public final class Timing {

	private Timing() {
	}

	/** Waits for the duration of a fault. */
	public static void sleep(Duration time) {
		try {
			Thread.sleep(time.toMillis());
		}
		catch (InterruptedException ex) {
			throw new AssertionError("Interrupted during a fault", ex);
		}
	}

	/** Waits up to a minute for the result of a future. */
	public static <T> T await(CompletableFuture<T> future) throws Exception {
		return future.get(60, TimeUnit.SECONDS);
	}

	public static long millisSince(long nanoTime) {
		return TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - nanoTime);
	}

}
