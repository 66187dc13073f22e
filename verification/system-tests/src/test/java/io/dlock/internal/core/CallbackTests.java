package io.dlock.internal.core;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;

import io.dlock.DistributedLock;
import io.dlock.Lease;
import io.dlock.LeaseGroup;
import io.dlock.LockLostException;
import io.dlock.LockTimeoutException;
import io.dlock.context.CurrentLock;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.assertj.core.api.Assertions.assertThatNullPointerException;
import static org.assertj.core.api.Assertions.fail;
import static org.awaitility.Awaitility.await;

/**
 * Tests for the callback methods of {@link DistributedLock}, {@link Lease} and
 * {@link LeaseGroup}.
 */
class CallbackTests extends TwoInstancesTestSupport {

	@ParameterizedTest
	@EnumSource
	void currentLockIsThatOfInnermostCallback(Variant variant) {
		variant.run(this.lock, () -> {
			variant.run(this.registry.obtain("b"), () -> {
				assertThat(CurrentLock.lease().key()).isEqualTo("b");
				assertThat(CurrentLock.lease("a").isValid()).isTrue();
			});
			assertThat(CurrentLock.lease().key()).isEqualTo("a");
		});
		assertThatIllegalStateException().isThrownBy(CurrentLock::lease);
		assertThat(isFreeElsewhere()).isTrue();
	}

	@ParameterizedTest
	@EnumSource
	void lossInterruptsCallbackUntilItReturns(Variant variant) {
		assertThatExceptionOfType(LockLostException.class).isThrownBy(() -> variant.run(this.lock, () -> {
			loseLock();
			awaitInterrupt();
			Thread.currentThread().interrupt();
		}));
		assertThat(Thread.interrupted()).isFalse();
	}

	@Test
	void outerCallbackIsInterruptedAgainWhenInnerCallbackConsumesInterrupt() {
		assertThatExceptionOfType(LockLostException.class).isThrownBy(() -> this.lock.run(() -> {
			this.registry.obtain("b").run(() -> {
				loseLock();
				awaitInterrupt();
			});
			assertThat(Thread.interrupted()).isTrue();
		}));
	}

	@Test
	void lossAfterReentrantCallbackDoesNotInterruptThread() {
		this.lock.lock();
		this.lock.run(CurrentLock::assertHeld);
		assertThatIllegalStateException().isThrownBy(CurrentLock::lease);
		loseLockAndAssertNoInterrupt();
		assertThatExceptionOfType(LockLostException.class).isThrownBy(this.lock::unlock);
	}

	@Test
	void groupCallbackSeesAllLeasesAndIsInterruptedByAnyLoss() throws InterruptedException {
		try (LeaseGroup group = this.registry.acquireAll(Duration.ZERO, "b", "a")) {
			assertThatExceptionOfType(LockLostException.class).isThrownBy(() -> group.run(() -> {
				assertThat(CurrentLock.leases().leases()).extracting(Lease::key).containsExactly("a", "b");
				loseLock();
				awaitInterrupt();
			}));
		}
	}

	@Test
	void lossAfterLeaseCallbackDoesNotInterruptThread() {
		this.lock.lock();
		this.lock.currentLease().run(CurrentLock::assertHeld);
		loseLockAndAssertNoInterrupt();
		assertThatExceptionOfType(LockLostException.class).isThrownBy(this.lock::unlock);
	}

	@Test
	void leaseCallbackKeepsLockIfLeaseIsClosedMeanwhile() throws InterruptedException {
		Lease lease = this.lock.acquire();
		lease.run(() -> {
			lease.close();
			CurrentLock.assertHeld();
			assertThat(isFreeElsewhere()).isFalse();
		});
		assertThat(isFreeElsewhere()).isTrue();
	}

	@Test
	void shutdownInCallbackDoesNotWaitForItsOwnThread() {
		this.lock.run(() -> this.registry.stop(Duration.ofHours(1), Duration.ofHours(1)));
		assertThat(isFreeElsewhere()).isTrue();
	}

	@Test
	void closingCurrentLockDoesNotReleaseLockEarly() {
		this.lock.run(() -> {
			CurrentLock.lease().close();
			assertThat(isFreeElsewhere()).isFalse();
		});
		assertThat(isFreeElsewhere()).isTrue();
	}

	@Test
	void callReleasesLockWithoutWaitingForFuture() {
		CompletableFuture<String> future = new CompletableFuture<>();
		assertThat(this.lock.call(() -> future)).isSameAs(future);
		assertThat(isFreeElsewhere()).isTrue();
	}

	@Test
	void timeoutThrowsExceptionWithKey() {
		try (Lease held = this.elsewhere.obtain("a").tryAcquire().orElseThrow()) {
			assertThatExceptionOfType(LockTimeoutException.class)
				.isThrownBy(() -> this.lock.call(Duration.ofMillis(20), () -> fail("ran")))
				.satisfies((ex) -> assertThat(ex.getKey()).isEqualTo(held.key()));
			assertThatExceptionOfType(LockTimeoutException.class)
				.isThrownBy(() -> this.lock.run(Duration.ZERO, () -> fail("ran")));
		}
	}

	@Test
	void tryCallWhenResultIsNullThrowsExceptionAndReleasesLock() {
		assertThatNullPointerException().isThrownBy(() -> this.lock.tryCall(() -> null))
			.withMessageContainingAll("'a'", "tryRun");
		assertThat(isFreeElsewhere()).isTrue();
	}

	private void loseLock() {
		Lease lease = this.lock.currentLease();
		lease.reportStaleToken(lease.fencingToken() + 1);
	}

	private void loseLockAndAssertNoInterrupt() {
		CompletableFuture<Object> notified = new CompletableFuture<>();
		this.lock.currentLease().onLost(notified::complete);
		loseLock();
		await().until(notified::isDone);
		assertThat(Thread.interrupted()).isFalse();
	}

	private static void awaitInterrupt() {
		assertThatExceptionOfType(InterruptedException.class).isThrownBy(new CountDownLatch(1)::await);
	}

	enum Variant {

		RUN, TIMED_RUN, TRY_RUN, TIMED_TRY_RUN, LEASE_RUN;

		/** Each variant delegates to its counterpart with a result. */
		void run(DistributedLock lock, Runnable work) {
			switch (this) {
				case RUN -> lock.run(work::run);
				case TIMED_RUN -> lock.run(Duration.ofHours(1), work::run);
				case TRY_RUN -> assertThat(lock.tryRun(work::run)).isTrue();
				case TIMED_TRY_RUN -> assertThat(lock.tryRun(Duration.ofHours(1), work::run)).isTrue();
				case LEASE_RUN -> {
					try (Lease lease = lock.tryAcquire().orElseThrow()) {
						lease.run(work::run);
					}
				}
			}
		}

	}

}
