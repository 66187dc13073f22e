package io.dlock.internal.testsupport;

import java.time.Duration;

import io.dlock.LockHolder;
import io.dlock.LockOptions;
import io.dlock.internal.store.AcquireResult;
import io.dlock.internal.store.Blocking;
import io.dlock.internal.store.GrantId;
import io.dlock.internal.store.LockStore;
import io.dlock.internal.store.LockStore.AcquireRequest;
import io.dlock.internal.store.LockStore.ReleaseRequest;
import org.jspecify.annotations.Nullable;

/**
 * A simulated second application instance. It sends commands directly to the store and
 * acquires locks with the maximum TTL, so it needs no renewals.
 */
final class OtherInstance {

	private static final String ID = "another-instance";

	private final LockStore store;

	OtherInstance(LockStore store) {
		this.store = store;
		store.start(ID, (changed) -> {
		});
	}

	/** Acquires a lock without waiting, and returns whether it succeeded. */
	boolean acquire(String key) {
		return sendAcquire(key, null) instanceof AcquireResult.Granted;
	}

	/** Acquires a lock if it is free, and otherwise joins the front of its queue. */
	void enqueueFirst(String key) {
		// The store orders its queue by wait time.
		sendAcquire(key, LockOptions.MAX_TTL);
	}

	private AcquireResult sendAcquire(String key, @Nullable Duration waited) {
		AcquireRequest request = new AcquireRequest(grantId(key), LockOptions.MAX_TTL, 0, waited, null);
		return Blocking.join(this.store.acquire(request).toCompletableFuture());
	}

	void release(String key) {
		Blocking.join(this.store.release(new ReleaseRequest(grantId(key), Duration.ZERO, null)).toCompletableFuture());
	}

	boolean holds(String key) {
		LockHolder holder = Blocking.join(this.store.describe(key).toCompletableFuture()).holder();
		return holder != null && holder.instanceId().equals(ID);
	}

	private static GrantId grantId(String key) {
		return new GrantId(key, ID, 1);
	}

}
