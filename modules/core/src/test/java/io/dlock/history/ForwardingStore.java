package io.dlock.history;

import java.util.List;
import java.util.concurrent.CompletionStage;

import io.dlock.internal.store.AcquireResult;
import io.dlock.internal.store.GrantId;
import io.dlock.internal.store.LockStore;
import io.dlock.internal.store.LockStore.AcquireRequest;
import io.dlock.internal.store.LockStore.LockListing;
import io.dlock.internal.store.LockStore.LockStatus;
import io.dlock.internal.store.LockStore.Metadata;
import io.dlock.internal.store.LockStore.ReleaseRequest;
import io.dlock.internal.store.LockStore.RenewRequest;
import io.dlock.internal.store.RenewResult;
import io.dlock.internal.store.StoreListener;

/**
 * Base class for {@link LockStore} decorators. It delegates every call except
 * {@link #maxReconnectBackoff()}, which is always zero.
 */
public class ForwardingStore implements LockStore {

	private final LockStore store;

	public ForwardingStore(LockStore store) {
		this.store = store;
	}

	@Override
	public void start(String instanceId, StoreListener listener) {
		this.store.start(instanceId, listener);
	}

	@Override
	public void stop() {
		this.store.stop();
	}

	@Override
	public CompletionStage<AcquireResult> acquire(AcquireRequest request) {
		return this.store.acquire(request);
	}

	@Override
	public CompletionStage<Void> release(ReleaseRequest request) {
		return this.store.release(request);
	}

	@Override
	public CompletionStage<RenewResult> renew(RenewRequest request) {
		return this.store.renew(request);
	}

	@Override
	public CompletionStage<Boolean> revoke(GrantId grant, Metadata metadata) {
		return this.store.revoke(grant, metadata);
	}

	@Override
	public CompletionStage<LockStatus> describe(String key) {
		return this.store.describe(key);
	}

	@Override
	public CompletionStage<LockListing> listLocks(int limit) {
		return this.store.listLocks(limit);
	}

	@Override
	public CompletionStage<List<String>> diagnose() {
		return this.store.diagnose();
	}

	@Override
	public String server(String key) {
		return this.store.server(key);
	}

	@Override
	public String description() {
		return this.store.description();
	}

	@Override
	public String toString() {
		return this.store.toString();
	}

}
