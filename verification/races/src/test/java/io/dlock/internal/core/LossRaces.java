package io.dlock.internal.core;

import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;

import io.dlock.Lease;
import io.dlock.LockLostException;
import io.dlock.LockOptions;
import io.dlock.internal.core.Cluster.Kind;
import org.junit.jupiter.api.Test;

import static io.dlock.internal.core.Cluster.KEY;
import static io.dlock.internal.core.Cluster.LONG;
import static io.dlock.internal.core.Cluster.SHORT;
import static io.dlock.internal.core.Cluster.TTL;
import static io.dlock.internal.core.Search.explore;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

/**
 * Races between a holder and the renewal or loss of its lease.
 */
class LossRaces {

	private static final LockOptions MAX_HOLD = LockOptions.defaults().withMaxHold(SHORT);

	private static final Duration SAFETY_MARGIN = TTL.dividedBy(10);

	@Test
	void renewalDoesNotUndoRelease() {
		explore((cluster) -> {
			AutoCloseable held = cluster.hold();
			cluster.advance(TTL.dividedBy(3));
			held.close();
		});
	}

	@Test
	void releaseDuringRevocationEndsLeaseOnce() {
		explore((cluster) -> {
			cluster.concurrently(cluster.hold()::close);
			Operator.revoke(cluster.elsewhere, KEY);
		});
	}

	@Test
	void releaseDuringExpiryEndsLeaseOnce() {
		explore((cluster) -> {
			AutoCloseable held = cluster.hold();
			cluster.pause(TTL.minus(SAFETY_MARGIN));
			held.close();
			cluster.settle();
			cluster.advance(SAFETY_MARGIN);
		});
	}

	@Test
	void assertHeldNeverReportsLossAsRelease() {
		explore(Kind.LOCKS, (cluster) -> {
			Lease lease = cluster.lock(MAX_HOLD).acquire();
			lease.onLost((reason) -> lease.close());
			cluster.advance(SHORT);
			try {
				lease.assertHeld();
			}
			catch (LockLostException expected) {
				// The loss came first.
			}
		});
	}

	@Test
	void listenerAddedDuringLossRunsOnce() {
		explore(Kind.LOCKS, (cluster) -> {
			try (Lease lease = cluster.lock(MAX_HOLD).acquire()) {
				AtomicInteger calls = new AtomicInteger();
				cluster.advance(SHORT);
				lease.onLost((reason) -> calls.incrementAndGet());
				cluster.settle();
				assertThat(calls).hasValue(1);
			}
		});
	}

	@Test
	void lossAtStartOfCallbackInterruptsIt() {
		explore((cluster) -> {
			cluster.advance(SHORT);
			assertThatThrownBy(() -> cluster.tryRun(LONG, MAX_HOLD, () -> {
				cluster.advance(SHORT);
				new CountDownLatch(1).await();
			})).isInstanceOfAny(LockLostException.class, InterruptedException.class);
		});
	}

	@Test
	void lossAtEndOfCallbackLeavesNoInterrupt() {
		explore((cluster) -> {
			try {
				cluster.tryRun(LONG, MAX_HOLD, () -> cluster.advance(SHORT));
			}
			catch (LockLostException expected) {
				// The loss came first.
			}
			cluster.settle();
			assertThat(Thread.interrupted()).as("interrupted").isFalse();
		});
	}

}
