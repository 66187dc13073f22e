package io.dlock.internal.core;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Collectors;

import io.dlock.Lease;
import io.dlock.LockedCallable;
import io.dlock.internal.core.CallContext.JobAttempt;
import org.jspecify.annotations.Nullable;

/**
 * What a call holds while its work runs: either {@linkplain DefaultLeaseGroup locks} or
 * {@linkplain DefaultPermit a permit}. The two implementations encapsulate the
 * differences between locks and permits, so the code that runs work treats both alike.
 * Implementations are thread-safe.
 */
public interface Admission extends AutoCloseable {

	/** Returns the underlying leases, in key order. */
	List<Lease> leases();

	/** Returns the keys as a comma-separated list. */
	default String keys() {
		return leases().stream().map(Lease::key).collect(Collectors.joining(", "));
	}

	/**
	 * Creates the context that the work sees.
	 * @param outer the context of the enclosing call, if any
	 * @param job the job that begins with this call, or {@code null} to inherit the job
	 */
	CallContext createContext(@Nullable CallContext outer, @Nullable JobAttempt job);

	/**
	 * Runs work on the current thread, and throws the {@link #stopReason()} if there is
	 * one before or after it. The caller binds the context and interrupts the thread.
	 */
	<T, E extends Throwable> T enter(LockedCallable<T, E> work) throws E;

	/** Registers a listener that receives each lease that forces the work to stop. */
	void onStop(Consumer<Lease> listener);

	/**
	 * Returns why the work has to stop, or {@code null} if it may continue. Unlike a
	 * listener, which is notified asynchronously, the result is never out of date.
	 */
	@Nullable RuntimeException stopReason();

	@Override
	void close();

	/** Non-blocking variant of {@link #close()}. */
	CompletableFuture<Void> releaseAsync();

}
