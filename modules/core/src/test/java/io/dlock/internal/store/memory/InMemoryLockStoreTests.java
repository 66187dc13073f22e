package io.dlock.internal.store.memory;

import io.dlock.internal.store.LockStoreContract;

/**
 * Tests for {@link InMemoryLockStore}.
 */
class InMemoryLockStoreTests extends LockStoreContract {

	InMemoryLockStoreTests() {
		super(new InMemoryStoreFixture());
	}

}
