package io.dlock.internal.core;

import io.dlock.DistributedLock;
import io.dlock.LockKind;
import org.junit.jupiter.api.Test;

import static org.mockito.Mockito.atMost;
import static org.mockito.Mockito.clearInvocations;
import static org.mockito.Mockito.spy;
import static org.mockito.Mockito.verify;

/**
 * Tests for {@link ThreadLeases}.
 */
class ThreadLeasesTests {

	@Test
	void lockedCallsRarelyInspectOtherHolds() throws InterruptedException {
		try (RunningRegistry running = new RunningRegistry((event) -> {
		}); LeaseHandle handle = (LeaseHandle) running.registry().obtain("observed").acquire()) {
			for (int i = 1; i < 128; i++) {
				running.registry().obtain("item:" + i).lock();
			}
			LeaseHandle observed = spy(handle);
			((DefaultDistributedLock) running.registry().obtain("observed")).threadLeases()
				.lock(observed, LockKind.LOCK);
			clearInvocations(observed);
			DistributedLock lock = running.registry().obtain("work");
			for (int i = 0; i < 50; i++) {
				lock.lock();
				lock.unlock();
			}
			verify(observed, atMost(1)).lease();
		}
	}

}
