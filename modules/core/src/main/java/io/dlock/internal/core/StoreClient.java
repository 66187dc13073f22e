package io.dlock.internal.core;

import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import java.util.function.Function;

import io.dlock.internal.store.GrantId;
import io.dlock.internal.store.LockStore;
import org.jspecify.annotations.Nullable;

/**
 * This instance as a client of the store, for one session. It issues the IDs of requests,
 * remembers the greatest token, and sends the commands. This class is thread-safe.
 */
final class StoreClient {

	private final LockStore store;

	private final String instanceId;

	private final AtomicLong grantCounter = new AtomicLong();

	/** The greatest fencing token seen on any key. */
	private final AtomicLong maxSeenToken = new AtomicLong();

	StoreClient(LockStore store, String instanceId) {
		this.store = store;
		this.instanceId = instanceId;
	}

	/** Returns what identifies the session in the store, which is never reused. */
	String instanceId() {
		return this.instanceId;
	}

	GrantId nextGrantId(String key) {
		return new GrantId(key, this.instanceId, this.grantCounter.incrementAndGet());
	}

	/** Returns whether {@link #nextGrantId} has returned the given ID. */
	boolean hasIssued(GrantId id) {
		return id.counter() >= 1 && id.counter() <= this.grantCounter.get();
	}

	long maxSeenToken() {
		return this.maxSeenToken.get();
	}

	/** Records a token so that later ones are greater, even if the store loses data. */
	void recordToken(long token) {
		this.maxSeenToken.accumulateAndGet(token, Math::max);
	}

	/** Sends a command, and passes its result or its unwrapped failure to the handler. */
	<T> void send(Function<LockStore, CompletionStage<T>> command,
			BiConsumer<@Nullable T, @Nullable Throwable> handler) {
		// Unlike whenComplete, handle does not wrap each failure in a new exception.
		var _ = start(command).handle((result, failure) -> {
			handler.accept(result, (failure instanceof CompletionException) ? failure.getCause() : failure);
			return true;
		});
	}

	/** Anything the store throws, even an error, fails the stage. */
	private <T> CompletionStage<T> start(Function<LockStore, CompletionStage<T>> command) {
		try {
			return Objects.requireNonNull(command.apply(this.store), "The store returned no stage");
		}
		catch (Throwable ex) {
			return CompletableFuture.failedFuture(ex);
		}
	}

	String server(String key) {
		return this.store.server(key);
	}

	String description() {
		return this.store.description();
	}

	Duration maxReconnectBackoff() {
		return this.store.maxReconnectBackoff();
	}

	void stop() {
		this.store.stop();
	}

}
