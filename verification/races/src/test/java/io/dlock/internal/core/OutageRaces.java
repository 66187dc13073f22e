package io.dlock.internal.core;

import io.dlock.LockStoreUnavailableException;
import org.junit.jupiter.api.Test;

import static io.dlock.internal.core.Cluster.LONG;
import static io.dlock.internal.core.Search.explore;

/**
 * Races between callers and the retries of failed commands.
 */
class OutageRaces {

	@Test
	void lostResponseToAnyCommandDelaysNoCallerForever() {
		explore((cluster) -> {
			cluster.concurrently(cluster.store::loseResponse);
			cluster.concurrently(() -> cluster.hold().close());
			cluster.hold().close();
		});
	}

	@Test
	void grantWithLostResponseIsReleasedAfterCancellation() {
		explore((cluster) -> {
			cluster.store.loseResponse();
			var waiter = cluster.acquireAsync(LONG);
			if (!waiter.cancel(false)) {
				waiter.join().orElseThrow().close();
			}
		});
	}

	@Test
	void deniedCommandLeavesNoWaiterBehind() {
		explore((cluster) -> {
			cluster.store.denyCommand();
			for (int i = 0; i < 2; i++) {
				cluster.concurrently(() -> {
					try {
						cluster.hold().close();
					}
					catch (LockStoreUnavailableException expected) {
						// The caller depended on the denied request.
					}
				});
			}
		});
	}

}
