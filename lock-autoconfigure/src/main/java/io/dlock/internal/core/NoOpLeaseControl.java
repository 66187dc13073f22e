package io.dlock.internal.core;

import io.dlock.internal.store.LockStore.Metadata;

/** The {@link LeaseControl} for the leases of a custom or mocked registry. */
enum NoOpLeaseControl implements LeaseControl {

	INSTANCE;

	@Override
	public void detachFromThread() {
	}

	@Override
	public void displayOwnerAs(String name) {
	}

	@Override
	public void skipMinHold() {
	}

	@Override
	public void writeOnRelease(Metadata metadata) {
	}

	@Override
	public void releaseForAllHandles() {
	}

}
