package io.dlock.internal.core;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

import io.dlock.Lease;
import io.dlock.LockOptions;
import io.dlock.internal.core.Cluster.Kind;
import org.junit.jupiter.api.Test;

import static io.dlock.internal.core.Cluster.KEY;
import static io.dlock.internal.core.Cluster.LONG;
import static io.dlock.internal.core.Search.explore;
import static org.assertj.core.api.Assertions.assertThat;

/**
 * Races between requests for overlapping groups of keys. A key that is kept out of order
 * shows as a deadlock.
 */
class GroupRaces {

	private static final String EARLIER = "a";

	private static final String LATER = "z";

	@Test
	void overlappingGroupsDoNotDeadlock() {
		explore(Kind.LOCKS, (cluster) -> {
			cluster.concurrently(() -> cluster.elsewhere.acquireAll(LONG, KEY, LATER).close());
			group(cluster, LONG).acquire().close();
			assertIsFree(cluster);
		});
	}

	@Test
	void holderOfBusyKeyCanAcquireLaterOne() {
		explore(Kind.LOCKS, (cluster) -> {
			try (Lease _ = cluster.elsewhere.obtain(KEY).acquire()) {
				CompletableFuture<Admission> waiting = group(cluster, LONG).acquireAsync(List.of());
				var _ = waiting.thenCompose(Admission::releaseAsync);
				cluster.elsewhere.obtain(LATER).acquire().close();
			}
			assertIsFree(cluster);
		});
	}

	@Test
	void cancellationLeavesNothingBehind() {
		explore(Kind.LOCKS, (cluster) -> {
			cluster.concurrently(cluster.elsewhere.obtain(KEY).acquire()::close);
			CompletableFuture<Admission> waiting = group(cluster, LONG).acquireAsync(List.of());
			if (!waiting.cancel(false)) {
				waiting.join().close();
			}
			assertIsFree(cluster);
		});
	}

	@Test
	void interruptLeavesNothingBehind() {
		explore(Kind.LOCKS, (cluster) -> {
			cluster.concurrently(() -> {
				try {
					group(cluster, LONG).acquire().close();
				}
				catch (InterruptedException _) {
					// The interrupt won.
				}
			}).interrupt();
			assertIsFree(cluster);
		});
	}

	private static LockRequest group(Cluster cluster, Duration timeout) {
		return new LockRequest(
				List.of(cluster.here.obtain(EARLIER), cluster.lock(LockOptions.defaults()), cluster.here.obtain(LATER)),
				timeout);
	}

	private static void assertIsFree(Cluster cluster) throws InterruptedException {
		cluster.settle();
		assertThat(List.of(EARLIER, LATER)).allMatch((key) -> cluster.elsewhere.holder(key).isEmpty());
	}

}
