package io.dlock.internal.core;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;

import io.dlock.DistributedLock;
import io.dlock.DistributedSemaphore;
import io.dlock.Lease;
import io.dlock.LeaseDescription;
import io.dlock.LockInterruptedException;
import io.dlock.LockKind;
import io.dlock.LockRegistryClosedException;
import io.dlock.LockTimeoutException;
import io.dlock.LossReason;
import io.dlock.Permit;
import io.dlock.context.CurrentLock;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.assertj.core.api.Assertions.assertThatNullPointerException;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.assertj.core.api.Assertions.fail;
import static org.awaitility.Awaitility.await;

/**
 * Tests for the acquisition of the permits of a {@link DistributedSemaphore}.
 */
class SemaphoreTests extends TwoInstancesTestSupport {

	private static final Duration TIMEOUT = Duration.ofMinutes(1);

	@Test
	void semaphoreAdmitsAtMostItsPermitsAcrossInstances() {
		AtomicInteger running = new AtomicInteger();
		AtomicInteger most = new AtomicInteger();
		CountDownLatch full = new CountDownLatch(3);
		List<Future<?>> callers = new ArrayList<>();
		for (int i = 0; i < 8; i++) {
			DistributedSemaphore semaphore = ((i % 2 == 0) ? this.registry : this.elsewhere).obtainSemaphore("a", 3);
			callers.add(this.executor.submit(() -> {
				for (int call = 0; call < 5; call++) {
					semaphore.run(() -> {
						most.accumulateAndGet(running.incrementAndGet(), Math::max);
						full.countDown();
						full.await();
						assertThat(holders()).isLessThanOrEqualTo(3);
						running.decrementAndGet();
					});
				}
				return null;
			}));
		}
		assertThat(callers).allSatisfy((caller) -> assertThat(caller).succeedsWithin(TIMEOUT));
		assertThat(most).hasValue(3);
		assertThat(isFreeElsewhere()).isTrue();
	}

	@Test
	void eachAcquireTakesPermitAndSecondCloseReleasesNoOther() throws InterruptedException {
		Permit first = semaphore(2).acquire();
		try (Permit second = semaphore(2).tryAcquire().orElseThrow()) {
			assertThat(semaphore(2).tryAcquire()).isEmpty();
			assertThat(this.registry.leases()).extracting(LeaseDescription::kind)
				.containsExactly(LockKind.SEMAPHORE, LockKind.SEMAPHORE);
			assertThat(this.executor.submit(first::close)).succeedsWithin(TIMEOUT);
			first.close();
			assertThat(holders()).isOne();
			assertThat(first.isValid()).isFalse();
			assertThat(second.isValid()).isTrue();
		}
	}

	@Test
	void nestedAcquisitionsTakeTheirOwnPermits() {
		semaphore(2).run(() -> {
			semaphore(2).run(() -> {
				assertThat(holders()).isEqualTo(2);
				assertThat(semaphore(2).tryRun(() -> fail("ran"))).isFalse();
				assertThat(semaphore(2).tryAcquireAsync().join()).isEmpty();
			});
			granted(semaphore(2).acquireAsync()).close();
			assertThat(holders()).isOne();
		});
		assertThat(isFreeElsewhere()).isTrue();
	}

	@Test
	void timeoutSaysWhetherThreadAlreadyHoldsPermit() throws InterruptedException {
		Supplier<Throwable> timeout = () -> catchThrowable(() -> semaphore(1).run(Duration.ZERO, () -> fail("ran")));
		assertThat(semaphore(1).call(timeout::get)).isInstanceOf(LockTimeoutException.class)
			.hasMessageContainingAll("Semaphore 'a' granted no permit (limit 1)", "already holds a permit");
		try (Permit permit = semaphore(1).acquire()) {
			assertThat(timeout.get()).hasMessageContaining("already holds a permit");
			assertThat(CompletableFuture.supplyAsync(timeout, this.executor).join())
				.hasMessageNotContaining("already holds");
		}
	}

	@Test
	void waitersOfBothInstancesAreServedInOrder() throws InterruptedException {
		Permit held = semaphore(1).acquire();
		List<CompletableFuture<Permit>> waiters = new ArrayList<>();
		for (DefaultLockRegistry instance : List.of(this.registry, this.elsewhere, this.registry)) {
			int ahead = waiters.size();
			waiters.add(instance.obtainSemaphore("a", 1).acquireAsync());
			await().until(() -> waiters(this.registry) + waiters(this.elsewhere) > ahead
					&& this.elsewhere.describe("a").waiters().size() >= Math.min(ahead + 1, 2));
		}
		for (CompletableFuture<Permit> waiter : waiters) {
			held.close();
			held = granted(waiter);
		}
		held.close();
	}

	@Test
	void eachCallerIsJudgedByItsOwnLimit() throws InterruptedException {
		try (Permit first = semaphore(1).acquire(); Permit second = this.elsewhere.obtainSemaphore("a", 2).acquire()) {
			assertThat(this.elsewhere.obtainSemaphore("a", 2).tryAcquire()).isEmpty();
			second.close();
			assertThat(semaphore(1).tryAcquire()).isEmpty();
		}
	}

	@Test
	void exclusiveLockDrainsSemaphore() throws InterruptedException {
		Permit permit = semaphore(5).acquire();
		CompletableFuture<Lease> exclusive = this.elsewhere.obtain("a").acquireAsync();
		await().until(() -> !this.elsewhere.describe("a").waiters().isEmpty());
		assertThat(semaphore(5).tryAcquire()).isEmpty();
		permit.close();
		try (Lease lease = granted(exclusive)) {
			assertThat(semaphore(5).tryAcquire()).isEmpty();
		}
	}

	@Test
	void readersCountAsHoldersOfSemaphore() throws InterruptedException {
		try (Lease reader = this.elsewhere.obtainReadWriteLock("a").readLock().acquire()) {
			assertThat(semaphore(1).tryAcquire()).isEmpty();
			assertThat(semaphore(2).tryCall(this::holders)).contains(2);
		}
	}

	@Test
	void callerCannotMixPermitWithLockOfSameKey() {
		for (DistributedLock lock : List.of(this.lock, this.registry.obtainReadWriteLock("a").readLock())) {
			semaphore(5).run(() -> assertThatIllegalStateException().isThrownBy(lock::lock)
				.withMessageContaining("holds a permit"));
			lock.run(() -> {
				assertThatIllegalStateException().isThrownBy(semaphore(5)::acquire)
					.withMessageContaining("Cannot acquire a permit of 'a'");
				assertThatIllegalStateException().isThrownBy(semaphore(5)::acquireAsync);
				assertThatIllegalStateException().isThrownBy(() -> semaphore(5).tryRun(() -> fail("ran")));
			});
		}
		assertThat(isFreeElsewhere()).isTrue();
	}

	@Test
	void currentLockIgnoresPermits() {
		semaphore(1).run(() -> assertThatIllegalStateException().isThrownBy(CurrentLock::lease));
		this.registry.obtain("b").run(() -> semaphore(1).run(() -> {
			assertThat(CurrentLock.lease().key()).isEqualTo("b");
			assertThatIllegalStateException().isThrownBy(() -> CurrentLock.lease("a"));
		}));
	}

	@Test
	void callbackDiscardsLostHoldThatWasTakenInside() {
		DistributedLock other = this.registry.obtain("b");
		semaphore(1).run(() -> {
			other.lock();
			other.currentLease().reportStaleToken(other.currentLease().fencingToken() + 1);
		});
		other.run(TIMEOUT, CurrentLock::assertHeld);
	}

	@Test
	void failedCallbackReleasesPermit() {
		assertThatIOException().isThrownBy(() -> semaphore(1).run(() -> {
			throw new IOException();
		}));
		assertThatNullPointerException().isThrownBy(() -> semaphore(1).tryCall(() -> null));
		assertThat(isFreeElsewhere()).isTrue();
	}

	@Test
	void interruptedCallerTakesNoPermit() {
		Thread.currentThread().interrupt();
		assertThatExceptionOfType(LockInterruptedException.class).isThrownBy(() -> semaphore(1).run(() -> fail("ran")));
		assertThatExceptionOfType(InterruptedException.class).isThrownBy(semaphore(1)::acquire);
		assertThat(isFreeElsewhere()).isTrue();
	}

	@Test
	void obtainWhenLimitIsBelowOneThrowsException() {
		assertThatIllegalArgumentException().isThrownBy(() -> semaphore(0))
			.withMessageContainingAll("permits (0)", "'a'");
	}

	@Test
	void revocationEndsAllPermitsBeforeNextIsGranted() throws InterruptedException {
		List<Permit> permits = List.of(semaphore(5).acquire(), this.elsewhere.obtainSemaphore("a", 5).acquire());
		assertThat(this.registry.revoke(this.registry.holder("a").orElseThrow(), null)).isTrue();
		// A database would reveal the revocation only at the next renewal.
		List.of(this.registry, this.elsewhere).forEach((instance) -> instance.session("a").connected());
		for (Permit permit : permits) {
			CompletableFuture<LossReason> lost = new CompletableFuture<>();
			permit.onLost(lost::complete);
			assertThat(granted(lost)).isEqualTo(LossReason.REVOKED);
			assertThat(semaphore(5).tryAcquire()).isEmpty();
			permit.close();
		}
		granted(semaphore(5).acquireAsync()).close();
	}

	@Test
	void shutdownReleasesPermitsAndCancelsWaiters() throws InterruptedException {
		try (Permit other = this.elsewhere.obtainSemaphore("a", 3).acquire()) {
			List<Permit> permits = List.of(semaphore(3).acquire(), semaphore(3).acquire());
			CompletableFuture<Permit> waiter = semaphore(3).acquireAsync();
			await().until(() -> !this.elsewhere.describe("a").waiters().isEmpty());
			this.registry.stop(Duration.ZERO, TIMEOUT);
			assertThat(waiter).failsWithin(TIMEOUT)
				.withThrowableThat()
				.withCauseInstanceOf(LockRegistryClosedException.class);
			assertThat(permits).noneMatch(Permit::isValid);
			assertThat(holders()).isOne();
			assertThat(this.elsewhere.describe("a").waiters()).isEmpty();
		}
	}

	private DistributedSemaphore semaphore(int permits) {
		return this.registry.obtainSemaphore("a", permits);
	}

	private int holders() {
		return this.elsewhere.describe("a").members().size();
	}

	private static int waiters(DefaultLockRegistry instance) {
		return instance.describe(10).awaited().stream().mapToInt(InstanceStatus.AwaitedLock::waiters).sum();
	}

	private static <T> T granted(CompletableFuture<T> waiter) {
		assertThat(waiter).succeedsWithin(TIMEOUT);
		return waiter.join();
	}

}
