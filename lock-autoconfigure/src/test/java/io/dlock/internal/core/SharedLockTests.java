package io.dlock.internal.core;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;

import io.dlock.DistributedLock;
import io.dlock.DistributedReadWriteLock;
import io.dlock.Lease;
import io.dlock.LeaseDescription;
import io.dlock.LockKind;
import io.dlock.LockLostException;
import io.dlock.LockOptions;
import io.dlock.LockRegistryClosedException;
import io.dlock.LockTimeoutException;
import io.dlock.LossReason;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.awaitility.Awaitility.await;

/**
 * Tests for the semantics of semaphores and read-write locks.
 */
class SharedLockTests extends TwoInstancesTestSupport {

	private static final Duration TIMEOUT = Duration.ofMinutes(1);

	// Semaphores

	@Test
	void semaphoreAdmitsAtMostItsPermitsAcrossInstances() {
		AtomicInteger running = new AtomicInteger();
		AtomicInteger most = new AtomicInteger();
		CountDownLatch full = new CountDownLatch(3);
		List<Future<?>> callers = new ArrayList<>();
		for (int i = 0; i < 8; i++) {
			DistributedLock semaphore = ((i % 2 == 0) ? this.registry : this.elsewhere).obtainSemaphore("a", 3);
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
		Lease first = semaphore(2).acquire();
		try (Lease second = semaphore(2).acquire()) {
			assertThatExceptionOfType(LockTimeoutException.class)
				.isThrownBy(() -> semaphore(2).call(Duration.ZERO, () -> "never"))
				.withMessageContaining("Semaphore 'a' had no free permit (limit 2)");
			assertThat(this.registry.leases()).extracting(LeaseDescription::kind)
				.containsExactly(LockKind.SEMAPHORE, LockKind.SEMAPHORE);
			first.close();
			first.close();
			assertThat(holders()).isOne();
			assertThat(second.isValid()).isTrue();
		}
	}

	@Test
	void waitersOfBothInstancesAreServedInOrder() throws InterruptedException {
		Lease held = semaphore(1).acquire();
		List<CompletableFuture<Lease>> waiters = new ArrayList<>();
		for (DefaultLockRegistry instance : List.of(this.registry, this.elsewhere)) {
			waiters.add(enqueue(instance.obtainSemaphore("a", 1)));
		}
		waiters.add(semaphore(1).acquireAsync()); // Queued locally.
		assertThat(this.registry.describe(10).awaited())
			.containsExactly(new InstanceStatus.AwaitedLock("a", LockKind.SEMAPHORE, 2, "shared", 1));
		for (CompletableFuture<Lease> waiter : waiters) {
			held.close();
			held = granted(waiter);
		}
		held.close();
	}

	@Test
	void nestedCallReusesPermit() {
		semaphore(1).run(() -> {
			semaphore(1).run(() -> assertThat(holders()).isOne());
			semaphore(5).tryAcquire().orElseThrow().close();
			assertThat(holders()).isOne();
		});
		assertThat(isFreeElsewhere()).isTrue();
	}

	@Test
	void acquireAsyncTakesAnotherPermit() {
		semaphore(2).run(() -> {
			try (Lease second = granted(semaphore(2).acquireAsync())) {
				assertThat(semaphore(2).tryAcquireAsync().join()).isEmpty();
				second.run(() -> assertThat(holders()).isEqualTo(2));
			}

		});
	}

	@Test
	void callUnderSecondPermitReportsItsLoss() {
		semaphore(2).run(() -> {
			try (Lease second = granted(semaphore(2).acquireAsync())) {
				assertThatExceptionOfType(LockLostException.class)
					.isThrownBy(() -> second.run(() -> second.reportStaleToken(second.fencingToken() + 1)));
			}
		});
	}

	@Test
	void eachCallerIsJudgedByItsOwnLimit() throws InterruptedException {
		try (Lease first = semaphore(1).acquire(); Lease second = this.elsewhere.obtainSemaphore("a", 2).acquire()) {
			assertThat(this.elsewhere.obtainSemaphore("a", 2).tryAcquire()).isEmpty();
			second.close();
			assertThat(semaphore(1).tryAcquire()).isEmpty();
		}
	}

	@Test
	void exclusiveLockDrainsSemaphore() throws InterruptedException {
		Lease permit = semaphore(5).acquire();
		CompletableFuture<Lease> exclusive = enqueue(this.elsewhere.obtain("a"));
		assertThat(semaphore(5).tryAcquire()).isEmpty();
		permit.close();
		try (Lease lease = granted(exclusive)) {
			assertThat(semaphore(5).tryAcquire()).isEmpty();
		}
	}

	@Test
	void readersCountAsHoldersOfSemaphore() throws InterruptedException {
		try (Lease reader = readLock(this.elsewhere).acquire()) {
			assertThat(semaphore(1).tryAcquire()).isEmpty();
			assertThat(semaphore(2).tryCall(this::holders)).contains(2);
		}
	}

	// Read-write locks

	@Test
	void readersShareTokenBetweenThoseOfWriters() throws InterruptedException {
		long before = this.lock.call(() -> this.lock.currentLease().fencingToken());
		long shared;
		try (Lease first = readLock(this.registry).acquire(); Lease second = readLock(this.elsewhere).acquire()) {
			shared = first.fencingToken();
			assertThat(second.fencingToken()).isEqualTo(shared).isGreaterThan(before);
			assertThat(this.registry.holder("a").orElseThrow().instanceId()).isEqualTo("shared");
			assertThat(isFreeElsewhere()).isFalse();
		}
		assertThat(this.lock.call(() -> this.lock.currentLease().fencingToken())).isGreaterThan(shared);
	}

	@Test
	void neitherReadersNorWritersOvertake() throws InterruptedException {
		Lease held = readLock(this.registry).acquire();
		List<CompletableFuture<Lease>> waiters = List.of(enqueue(this.elsewhere.obtain("a")),
				enqueue(readLock(this.registry)), enqueue(this.lock), enqueue(readLock(this.elsewhere)));
		for (int i = 0; i < waiters.size(); i++) {
			assertThat(waiters.subList(i, waiters.size())).noneMatch(CompletableFuture::isDone);
			held.close();
			held = granted(waiters.get(i));
		}
		held.close();
	}

	@Test
	void nestedCallReusesReadLockWhileWriterWaits() {
		DistributedLock read = readLock(this.registry);
		CompletableFuture<Lease> writer = read.call(() -> {
			CompletableFuture<Lease> waiting = enqueue(this.elsewhere.obtain("a"));
			assertThat(read.tryCall(this::holders)).contains(1);
			granted(read.acquireAsync()).close();
			return waiting;
		});
		granted(writer).close();
	}

	@Test
	void cancelledWriterAdmitsReadersBehindIt() throws InterruptedException {
		try (Lease reader = readLock(this.registry).acquire()) {
			CompletableFuture<Lease> writer = enqueue(this.elsewhere.obtain("a"));
			CompletableFuture<Lease> next = enqueue(readLock(this.registry));
			writer.cancel(false);
			granted(next).close();
		}
	}

	@Test
	void upgradeFailsImmediatelyAndKeepsReadLock() {
		readLock(this.registry).run(() -> {
			assertThatIllegalStateException().isThrownBy(this.lock::lock)
				.withMessageContaining("Cannot acquire the exclusive lock of 'a'")
				.withMessageContaining("holds the read lock");
			assertThatIllegalStateException().isThrownBy(this.lock::tryAcquire);
			assertThatIllegalStateException().isThrownBy(this.lock::acquireAsync);
			assertThatIllegalStateException().isThrownBy(() -> this.registry.acquireAll(TIMEOUT, "a"));

			assertThatExceptionOfType(IllegalMonitorStateException.class).isThrownBy(this.lock::unlock);
			assertThatExceptionOfType(IllegalMonitorStateException.class).isThrownBy(this.lock::currentLease);
			assertThat(holders()).isOne();
		});
	}

	@Test
	void threadCannotMixPermitWithOtherModes() {
		semaphore(5).run(() -> {
			assertThatIllegalStateException().isThrownBy(readLock(this.registry)::lock);
			assertThatIllegalStateException().isThrownBy(this.lock::lock);
		});
		readLock(this.registry).run(() -> {
			assertThatIllegalStateException().isThrownBy(semaphore(5)::lock);
			assertThatIllegalStateException().isThrownBy(semaphore(5)::acquireAsync);
		});
		try (Lease reader = granted(readLock(this.registry).acquireAsync())) {
			assertThatIllegalStateException().isThrownBy(() -> semaphore(5).call(() -> reader.call(() -> "never")));
		}
	}

	@Test
	void writerThatTakesReadLockStaysExclusiveUntilLastRelease() {
		DistributedReadWriteLock pair = this.registry.obtainReadWriteLock("a");
		pair.writeLock().lock();
		pair.readLock().lock();
		pair.writeLock().unlock();
		assertThat(readLock(this.elsewhere).tryAcquire()).isEmpty();
		pair.readLock().unlock();
		assertThat(isFreeElsewhere()).isTrue();
	}

	@Test
	void locksAreEqualOnlyInSameMode() {
		DistributedReadWriteLock pair = this.registry.obtainReadWriteLock("a");
		assertThat(pair.writeLock()).isEqualTo(this.lock).isNotEqualTo(pair.readLock()).isNotEqualTo(semaphore(1));
		assertThat(pair.readLock()).isEqualTo(this.registry.obtain("a", LockOptions.defaults().withShared()));
		assertThat(semaphore(1)).isEqualTo(semaphore(1)).isNotEqualTo(semaphore(2));
	}

	// Loss and shutdown

	@Test
	void revocationEndsAllPermitsBeforeNextIsGranted() throws InterruptedException {
		List<Lease> permits = List.of(semaphore(5).acquire(), this.elsewhere.obtainSemaphore("a", 5).acquire());
		assertThat(this.registry.revoke(this.registry.holder("a").orElseThrow(), null)).isTrue();
		// A database would reveal the revocation only at the next renewal.
		List.of(this.registry, this.elsewhere).forEach((instance) -> instance.session("a").connected());
		for (Lease permit : permits) {
			await().until(() -> !permit.isValid());
			assertThatExceptionOfType(LockLostException.class).isThrownBy(permit::assertHeld)
				.satisfies((lost) -> assertThat(lost.getReason()).isEqualTo(LossReason.REVOKED));
			assertThat(semaphore(5).tryAcquire()).isEmpty();
			permit.close();
		}
		granted(semaphore(5).acquireAsync()).close();
	}

	@Test
	void shutdownReleasesPermitsAndCancelsWaiters() throws InterruptedException {
		try (Lease other = this.elsewhere.obtainSemaphore("a", 3).acquire()) {
			List<Lease> permits = List.of(semaphore(3).acquire(), semaphore(3).acquire());
			CompletableFuture<Lease> waiter = enqueue(semaphore(3));
			this.registry.stop(Duration.ZERO, TIMEOUT);
			assertThat(waiter).failsWithin(TIMEOUT)
				.withThrowableThat()
				.withCauseInstanceOf(LockRegistryClosedException.class);
			assertThat(permits).noneMatch(Lease::isValid);
			assertThat(holders()).isOne();
			assertThat(this.elsewhere.describe("a").waiters()).isEmpty();
		}
	}

	private DistributedLock semaphore(int permits) {
		return this.registry.obtainSemaphore("a", permits);
	}

	private static DistributedLock readLock(DefaultLockRegistry instance) {
		return instance.obtainReadWriteLock("a").readLock();
	}

	private int holders() {
		return this.elsewhere.describe("a").members().size();
	}

	/** Requests a lock that is held, and waits until the store has queued the request. */
	private CompletableFuture<Lease> enqueue(DistributedLock requested) {
		int ahead = this.elsewhere.describe("a").waiters().size();
		CompletableFuture<Lease> waiter = requested.acquireAsync();
		await().until(() -> this.elsewhere.describe("a").waiters().size() > ahead);
		return waiter;
	}

	private static Lease granted(CompletableFuture<Lease> waiter) {
		assertThat(waiter).succeedsWithin(TIMEOUT);
		return waiter.join();
	}

}
