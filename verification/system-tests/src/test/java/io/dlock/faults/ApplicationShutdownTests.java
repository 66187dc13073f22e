package io.dlock.faults;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

import io.dlock.Lease;
import io.dlock.LockHolder;
import io.dlock.history.HistoryEntry.EventType;
import io.dlock.internal.core.Elections;
import io.dlock.testing.NewThreads;
import io.dlock.testing.RedisServer;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplications;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

import static io.dlock.testing.Timing.millisSince;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests for contexts that close while their locks are in use. The TTL is long enough that
 * only a release can free a lock.
 */
@Tag("slow")
class ApplicationShutdownTests {

	@RegisterExtension
	final TestApplications applications = new TestApplications(Duration.ofMinutes(1), Duration.ofSeconds(2));

	private final RedisServer redis = this.applications.redis();

	@Test
	void closeLeavesNoLocksWaitersOrThreads() throws Exception {
		TestApplication other = this.applications.start("other", this.redis).awaitConnected();
		Lease imports = other.lock("imports").acquire();
		NewThreads started = new NewThreads();
		TestApplication closing = this.applications.start("closing", this.redis).awaitConnected();
		// If the lease were garbage-collected, it would count as leaked and stay held.
		Lease orders = closing.lock("orders").acquire();
		closing.lock("reports").lock();
		Elections.win(closing.locks(), "adm");
		CompletableFuture<Lease> waiting = closing.request("imports");
		this.applications.awaitEvent("closing", EventType.LISTENING, "imports");

		long from = System.nanoTime();
		closing.close();
		assertThat(millisSince(from)).isLessThan(15_000);
		assertThat(waiting).isCompletedExceptionally();
		assertThat(orders.isValid()).isFalse();
		assertThat(TestApplications.leftovers(this.redis)).containsExactly("dlock:{imports}");
		for (String key : List.of("orders", "reports", "adm")) {
			assertThat(this.applications.events("closing", EventType.RELEASED, key)).as(key).hasSize(1);
		}
		await("no thread").until(() -> started.names().isEmpty());
		await("one connection").until(() -> this.redis.cli("CLIENT", "LIST", "TYPE", "pubsub").lines().count() == 1);
		imports.close();
	}

	@Test
	void contextsWithSameNameAreSeparateInstances() throws Exception {
		TestApplication one = this.applications.start("twin", this.redis).awaitConnected();
		TestApplication other = this.applications.start("twin", this.redis).awaitConnected();
		try (Lease lease = one.lock("orders").acquire()) {
			assertThat(other.lock("orders").tryAcquire()).isEmpty();
			assertThat(other.locks().holder("orders")).get().returns(one.locks().instanceId(), LockHolder::instanceId);
			assertThat(lease.isValid()).isTrue();
		}
		other.lock("orders").acquire().close();
	}

}
