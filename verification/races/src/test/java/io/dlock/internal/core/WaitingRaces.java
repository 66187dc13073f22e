package io.dlock.internal.core;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

import io.dlock.Lease;
import io.dlock.internal.core.Cluster.Kind;
import org.junit.jupiter.api.Test;

import static io.dlock.internal.core.Cluster.KEY;
import static io.dlock.internal.core.Cluster.LONG;
import static io.dlock.internal.core.Cluster.SHORT;
import static io.dlock.internal.core.Search.explore;
import static org.assertj.core.api.Assertions.assertThat;

/**
 * Races between waiters that arrive, leave and receive the key.
 */
class WaitingRaces {

	@Test
	void leaseAcquiredDuringReleaseIsTrackedForRenewal() {
		explore(List.of(Kind.LOCK), (cluster) -> {
			cluster.concurrently(cluster.hold()::close);
			try (AutoCloseable held = cluster.hold()) {
				cluster.settle();
				assertThat(cluster.here.leases()).hasSize(1);
			}
		});
	}

	@Test
	void callThatDoesNotWaitLeavesWaiterUnaffected() {
		explore((cluster) -> {
			cluster.concurrently(() -> cluster.tryAcquireAndRelease(Duration.ZERO));
			cluster.acquireAndRelease();
		});
	}

	@Test
	void readersExcludeWriter() {
		explore(List.of(Kind.READ_LOCK), (cluster) -> {
			cluster.concurrently(() -> cluster.hold().close());
			cluster.concurrently(() -> cluster.hold().close());
			cluster.holdExclusively(cluster.here).close();
		});
	}

	@Test
	void notificationThatOvertakesResponseWakesWaiter() {
		explore((cluster) -> {
			cluster.concurrently(cluster.holdExclusively(cluster.elsewhere)::close);
			cluster.acquireAndRelease();
		});
	}

	@Test
	void handoverDuringReconnectServesWaiterOnce() {
		explore((cluster) -> {
			Lease holder = cluster.holdExclusively(cluster.elsewhere);
			var waiter = cluster.acquireAsync(LONG);
			cluster.settle();
			cluster.concurrently(holder::close);
			cluster.here.session(KEY).connected();
			waiter.join().orElseThrow().close();
		});
	}

	@Test
	void handoverDuringTimeoutLeavesNothingBehind() {
		explore((cluster) -> {
			Lease holder = cluster.holdExclusively(cluster.elsewhere);
			var waiter = cluster.acquireAsync(SHORT);
			cluster.settle();
			cluster.advance(SHORT);
			holder.close();
			if (waiter.join().isPresent()) {
				waiter.join().get().close();
			}
		});
	}

	@Test
	void handoverDuringCancellationServesNextWaiter() {
		explore((cluster) -> {
			Lease holder = cluster.holdExclusively(cluster.elsewhere);
			var first = cluster.acquireAsync(LONG);
			var second = cluster.acquireAsync(LONG);
			cluster.settle();
			cluster.concurrently(holder::close);
			if (!first.cancel(false)) {
				first.join().orElseThrow().close();
			}
			second.join().orElseThrow().close();
		});
	}

	@Test
	void grantDuringCancellationIsDeliveredOrReleased() {
		explore((cluster) -> {
			var waiter = cluster.acquireAsync(LONG);
			if (!waiter.cancel(false)) {
				waiter.join().orElseThrow().close();
			}
		});
	}

	@Test
	void interruptDuringGrantIsThrownOrRestored() {
		explore((cluster) -> {
			CompletableFuture<Void> sent = new CompletableFuture<>();
			Thread waiter = cluster.concurrently(() -> {
				try (AutoCloseable held = cluster.hold()) {
					sent.join();
					assertThat(Thread.interrupted()).as("interrupted").isTrue();
				}
				catch (InterruptedException expected) {
					// The interrupt won.
				}
			});
			waiter.interrupt();
			sent.complete(null);
		});
	}

	@Test
	void waitersCanLeaveWhileTheyMoveUpInLocalQueue() {
		explore(List.of(Kind.ONLY_PERMIT), (cluster) -> {
			Lease holder = cluster.holdExclusively(cluster.elsewhere);
			var first = cluster.acquireAsync(LONG);
			var second = cluster.acquireAsync(LONG);
			var third = cluster.acquireAsync(SHORT);
			cluster.settle();
			cluster.concurrently(() -> first.cancel(false));
			cluster.concurrently(() -> second.cancel(false));
			cluster.advance(SHORT);
			cluster.settle();
			assertThat(third.join()).isEmpty();
			assertThat(cluster.here.session(KEY).locks().waiters()).isEmpty();
			holder.close();
		});
	}

	@Test
	void candidateThatResignsDuringElectionLeavesNothingBehind() {
		explore(List.of(Kind.LOCK), (cluster) -> cluster.here.joinElection(KEY).close());
	}

}
