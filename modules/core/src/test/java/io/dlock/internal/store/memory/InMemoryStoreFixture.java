package io.dlock.internal.store.memory;

import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;

import io.dlock.internal.store.LockStore;
import io.dlock.internal.store.LockStoreContract;
import io.dlock.internal.store.StoreClient;
import io.dlock.internal.store.StoreFixture;

/**
 * A {@link StoreFixture} for in-memory stores with a manual clock.
 */
final class InMemoryStoreFixture implements StoreFixture {

	private final AtomicLong time = new AtomicLong(Long.MAX_VALUE - 1_000);

	private final InMemoryLockStore locks = new InMemoryLockStore(this.time::get);

	@Override
	public LockStore newStore() {
		return this.locks.forAnotherInstance();
	}

	@Override
	public void passTime(Duration time) {
		this.time.addAndGet(time.toNanos());
	}

	@Override
	public void expire(String key) {
		passTime(LockStoreContract.LONG_TTL);
	}

	@Override
	public void loseData() {
		this.locks.clear();
	}

	@Override
	public void awaitListening(StoreClient started) {
		// A new store is subscribed immediately.
	}

	@Override
	public void awaitStopped(StoreClient stopped) {
		passTime(stoppedWaiterTtl());
	}

	@Override
	public Duration stoppedWaiterTtl() {
		return LockStoreContract.SHORT_TTL;
	}

}
