package io.dlock.internal.store.memory;

import java.time.Duration;

import io.dlock.internal.store.GrantId;
import io.dlock.internal.store.LockStore.AcquireRequest;
import io.dlock.internal.store.LockStoreContract;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.Mockito.mock;

/**
 * Tests for {@link InMemoryLockStore}.
 */
class InMemoryLockStoreTests extends LockStoreContract {

	InMemoryLockStoreTests() {
		super(new InMemoryStoreFixture());
	}

	/** Scanning all keys for each command would take 45 billion steps. */
	@Test
	@Timeout(60)
	void commandDoesNotScanOtherKeys() {
		InMemoryLockStore store = new InMemoryLockStore(() -> 0);
		store.start("app:one", mock());
		for (int i = 0; i < 300_000 && !Thread.currentThread().isInterrupted(); i++) {
			GrantId id = new GrantId("order:" + i, "app:one", 1);
			assertThat(store.acquire(new AcquireRequest(id, Duration.ofSeconds(10), 0, null, null))).isCompleted();
		}
	}

}
