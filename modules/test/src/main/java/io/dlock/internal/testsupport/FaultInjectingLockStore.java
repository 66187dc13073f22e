package io.dlock.internal.testsupport;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

import io.dlock.internal.store.CommandNotSentException;
import io.dlock.internal.store.RenewResult;
import io.dlock.internal.store.StoreListener;
import io.dlock.internal.store.memory.InMemoryLockStore;
import org.jspecify.annotations.Nullable;

/**
 * An in-memory store that can simulate an outage, or fail the renewals of one lock.
 */
final class FaultInjectingLockStore extends InMemoryLockStore {

	private volatile @Nullable String failingKey;

	private volatile boolean available = true;

	FaultInjectingLockStore(LongSupplier nanoClock) {
		super(nanoClock);
	}

	/** Fails all renewals of the given lock, or none if the key is {@code null}. */
	void failRenewalsOf(@Nullable String key) {
		this.failingKey = key;
	}

	void setAvailable(boolean available) {
		StoreListener current = listener();
		this.available = available;
		if (current != null && available) {
			current.connected();
		}
		else if (current != null) {
			current.disconnected(unavailable());
		}
	}

	@Override
	public CompletionStage<RenewResult> renew(RenewRequest request) {
		boolean fails = request.id().key().equals(this.failingKey);
		return fails ? CompletableFuture.failedFuture(unavailable()) : super.renew(request);
	}

	@Override
	protected <T> CompletionStage<T> execute(Supplier<T> command) {
		return this.available ? super.execute(command) : CompletableFuture.failedFuture(unavailable());
	}

	/** Marks the failure as permanent, so that callers do not wait for a recovery. */
	private static CommandNotSentException unavailable() {
		return new CommandNotSentException("A test simulated an outage of the in-memory store", null, true);
	}

}
