package io.dlock;

import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * One permit of a {@link DistributedSemaphore}. A permit is renewed in the background
 * until it is {@linkplain #close() released} or {@linkplain #onLost lost}. <pre>
 * try (Permit permit = uploads.acquire()) {
 *     storage.upload(file);
 * }
 * </pre>
 * <p>
 * A permit that is never closed stays taken until its {@link LockOptions#maxHold()
 * maxHold} has elapsed and its TTL has then expired, or until the application shuts down.
 * Set {@code maxHold} if the release depends on a callback that might never be invoked.
 * <p>
 * Implementations are thread-safe, and any thread may release a permit.
 *
 * @since 0.1.0
 * @see DistributedSemaphore#acquire()
 */
public interface Permit extends AutoCloseable {

	/**
	 * Returns the key of the semaphore.
	 * @return the key
	 */
	String key();

	/**
	 * Returns whether this permit still counts towards the limit, in the same way as
	 * {@link Lease#isValid()}. This method performs no I/O.
	 * @return {@code true} if the permit has been neither released nor lost
	 */
	boolean isValid();

	/**
	 * Registers a listener that is invoked once if this permit is lost. The listener runs
	 * on one of dlock's event threads and may block. If the permit has already been lost,
	 * it runs immediately on the calling thread. Exceptions from the listener are logged.
	 * <p>
	 * Work should stop for {@link LossReason#MAX_HOLD_EXCEEDED},
	 * {@link LossReason#REVOKED} and {@link LossReason#SHUTDOWN}. For any other reason,
	 * it can continue, but the listener is not invoked again when {@code maxHold}
	 * elapses. Close the permit in either case.
	 * @param listener the listener, which receives the reason for the loss
	 */
	void onLost(Consumer<LossReason> listener);

	/**
	 * Releases this permit and waits for the response of the store. If the store is
	 * unavailable, the method returns normally and the release is retried in the
	 * background. It is safe to call this method repeatedly, or after the permit has been
	 * lost.
	 */
	@Override
	void close();

	/**
	 * Non-blocking variant of {@link #close()}.
	 * @return a future that completes when {@link #close()} would have returned
	 */
	CompletableFuture<Void> releaseAsync();

}
