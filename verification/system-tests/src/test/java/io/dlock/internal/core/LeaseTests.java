package io.dlock.internal.core;

import java.util.concurrent.CompletableFuture;

import io.dlock.Lease;
import io.dlock.LossReason;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;

/**
 * Tests for {@link Lease}.
 */
class LeaseTests extends TwoInstancesTestSupport {

	@Test
	void leaseCanBeClosedByAnyThread() throws Exception {
		Lease lease = this.lock.acquire();
		assertThat(this.lock.tryAcquire()).isEmpty();
		assertThatExceptionOfType(IllegalMonitorStateException.class).isThrownBy(this.lock::currentLease);
		this.executor.submit(lease::close).get();
		assertThat(lease.isValid()).isFalse();
		assertThatExceptionOfType(IllegalMonitorStateException.class).isThrownBy(lease::assertHeld)
			.withMessageContaining("released");
		lease.close();
		assertThat(isFreeElsewhere()).isTrue();
	}

	@Test
	void leaseCanBeEnteredByAnyThread() throws Exception {
		Lease lease = this.lock.acquire();
		this.executor.submit(() -> lease.call(() -> this.lock.call(() -> {
			assertThat(this.lock.currentLease().fencingToken()).isEqualTo(lease.fencingToken());
			lease.close();
			assertThat(isFreeElsewhere()).as("the work has not ended").isFalse();
			return "done";
		}))).get();
		assertThat(isFreeElsewhere()).isTrue();
		assertThatExceptionOfType(IllegalMonitorStateException.class).isThrownBy(() -> lease.call(() -> "too late"));
	}

	/** A dependent stage that blocked a Redis client thread would stop all renewals. */
	@Test
	void releaseAsyncCompletesOnEventThread() throws Exception {
		for (int i = 0; i < 200; i++) {
			String thread = this.lock.acquire()
				.releaseAsync()
				.thenApply((released) -> Thread.currentThread().getName())
				.get();
			assertThat(thread).matches("dlock-events-.*|" + Thread.currentThread().getName());
		}
	}

	@Test
	@Tag("slow")
	void revokedLeaseIsLostAndHandedOverWhenClosed() throws Exception {
		assertThat(Operator.revoke(this.registry, "a")).isEmpty();
		Lease lease = this.elsewhere.obtain("a").acquire();
		CompletableFuture<LossReason> reason = new CompletableFuture<>();
		lease.onLost(reason::complete);
		CompletableFuture<Lease> next = this.lock.acquireAsync();
		await().until(() -> this.registry.describe("a").waiters().contains(this.registry.instanceId()));
		assertThat(Operator.revoke(this.registry, "a").orElseThrow().instanceId())
			.isEqualTo(this.elsewhere.instanceId());
		assertThat(reason.get()).isEqualTo(LossReason.REVOKED);
		assertThat(lease.isValid()).isFalse();
		assertThat(next).isNotDone();
		lease.close();
		try (Lease acquired = next.get()) {
			assertThat(acquired.isValid()).isTrue();
		}
	}

}
