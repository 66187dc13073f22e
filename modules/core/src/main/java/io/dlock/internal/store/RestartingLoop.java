package io.dlock.internal.store;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Keeps the loop of a long-lived thread running after an {@link OutOfMemoryError}. The
 * loop's own error handling cannot do that, because logging also needs memory.
 */
public final class RestartingLoop {

	private static final long RESTART_DELAY_NANOS = TimeUnit.SECONDS.toNanos(1);

	private RestartingLoop() {
	}

	/**
	 * Runs a loop, and starts it again a second after it has failed for lack of memory.
	 */
	public static void run(Runnable loop) {
		while (true) {
			try {
				loop.run();
				return;
			}
			catch (OutOfMemoryError ex) {
				LockSupport.parkNanos(RESTART_DELAY_NANOS);
			}
		}
	}

}
