package io.dlock.internal.core;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;

import io.dlock.Lease;
import io.dlock.LockOptions;
import io.dlock.LossReason;
import io.dlock.event.LockAcquiredEvent;
import io.dlock.event.LockLostEvent;
import io.dlock.internal.store.LockStore;
import io.dlock.testing.ThreadPerTask;
import io.dlock.testing.Timing;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests for a {@link LockStateMachine} that holds its lock.
 */
class HandoverAndLossTests {

	private final RegistryFixture fixture = new RegistryFixture();

	private final CompletableFuture<Lease> lease = this.fixture.acquire("a");

	private final StubLockStore.Acquire request = this.fixture.nextAcquire();

	// Revoking

	@Test
	void notificationWhileHoldingTriggersRenewal() {
		this.request.granted(100);
		this.fixture.store.listener().changed(this.request.id());
		this.fixture.time.advance(Duration.ZERO);
		this.fixture.nextRenewal().renewed();
		assertThat(this.lease.join().isValid()).as("a forged notification").isTrue();

		this.fixture.store.listener().changed(this.request.id());
		this.fixture.time.advance(Duration.ZERO);
		this.fixture.nextRenewal().lost(LossReason.REVOKED, "it was force-released");
		assertThat(this.lease.join().isValid()).isFalse();
		assertThat(this.fixture.events).contains("lost a 100 REVOKED");
	}

	/** The next holder must not overlap with the cleanup of the previous one. */
	@ParameterizedTest
	@CsvSource({ "REVOKED, true", "REVOKED, false", "MAX_HOLD_EXCEEDED, true", "MAX_HOLD_EXCEEDED, false",
			"SHUTDOWN, true", "SHUTDOWN, false", "TAKEN_OVER, true", "TAKEN_OVER, false" })
	void invalidatedLeaseKeepsLockUntilReleaseOrExpiry(LossReason reason, boolean released) {
		this.request.granted(100);
		CompletableFuture<Lease> next = this.fixture.acquire("a");
		if (reason == LossReason.REVOKED) {
			this.fixture.store.listener().changed(this.request.id());
			this.fixture.time.advance(Duration.ZERO);
			this.fixture.nextRenewal().lost(reason, "it was force-released");
		}
		else {
			LeaseState held = ((LeaseHandle) this.lease.join()).lease();
			this.fixture.registry.session("a").locks().stateMachine("a", null).invalidate(held, reason, "a test");
		}
		assertThat(this.fixture.events).contains("lost a 100 " + reason);
		assertThat(this.fixture.store.isIdle()).isTrue();
		if (released) {
			this.fixture.release(this.lease);
			assertThat(this.fixture.nextRelease().id()).isEqualTo(this.request.id());
		}
		else {
			this.fixture.time.advance(RegistryFixture.TTL);
		}
		assertThat(this.fixture.nextAcquire().id().counter()).isGreaterThan(this.request.id().counter());
		assertThat(next).isNotDone();
	}

	@Test
	void notificationThatOvertakesGrantTriggersRenewal() {
		this.fixture.store.listener().changed(this.request.id());
		this.request.granted(100);
		this.fixture.time.advance(Duration.ZERO);
		this.fixture.nextRenewal().lost(LossReason.REVOKED, "it was force-released");
		assertThat(this.lease.join().isValid()).isFalse();
	}

	@Test
	void acquiredEventWhenNoThreadCanStartIsRetried() {
		this.fixture.threads.rejectNextTask();
		this.request.granted(100);
		assertThat(this.fixture.events).isEmpty();
		this.fixture.time.advance(Duration.ofMillis(100));
		assertThat(this.fixture.events).containsExactly("acquired a 100");
		assertThat(this.lease.join().isValid()).isTrue();
	}

	// Handing over

	@Test
	void releaseHandsGrantToLocalWaiterWithNextToken() {
		CompletableFuture<Lease> next = this.fixture.acquire("a");
		this.request.granted(100);
		assertThat(next).isNotDone();
		this.fixture.release(this.lease);
		assertThat(this.lease.join().isValid()).isFalse();
		assertThat(next.join().fencingToken()).isEqualTo(101);
		assertThat(this.fixture.store.isIdle()).isTrue();
		assertThat(this.fixture.events).contains("listening a behind this instance at 1", "released a 100",
				"acquired a 101");
	}

	@Test
	void releaseWhenTokensAreExhaustedReturnsGrantToStore() {
		List<CompletableFuture<Lease>> leases = new ArrayList<>(List.of(this.lease));
		for (int i = 0; i < LockStore.TOKENS_PER_GRANT; i++) {
			leases.add(this.fixture.acquire("a"));
		}
		this.request.granted(100);
		leases.subList(0, LockStore.TOKENS_PER_GRANT).forEach(this.fixture::release);
		assertThat(this.fixture.nextRelease().id()).isEqualTo(this.request.id());
		StubLockStore.Acquire next = this.fixture.nextAcquire();
		assertThat(next.id().counter()).isGreaterThan(this.request.id().counter());
		next.granted(200);
		assertThat(leases.get(LockStore.TOKENS_PER_GRANT).join().fencingToken()).isEqualTo(200);
	}

	@Test
	void requestIncludesWaitTimeOfNextWaiter() {
		this.fixture.addWaiter("a");
		this.request.granted(100);
		this.fixture.time.suspend(Duration.ofMillis(20));
		this.fixture.release(this.lease);
		this.fixture.nextRelease().confirmed();
		assertThat(this.fixture.nextAcquire().request().waited()).isEqualTo(Duration.ofMillis(20));
	}

	@Test
	void waiterWithDifferentTtlGetsNewGrant() {
		CompletableFuture<Lease> next = this.fixture.acquire("a",
				LockOptions.defaults().withTtl(Duration.ofSeconds(3)));
		this.request.granted(100);
		this.fixture.release(this.lease);
		this.fixture.nextRelease().confirmed();
		assertThat(this.fixture.nextAcquire().request().ttl()).isEqualTo(Duration.ofSeconds(3));
		assertThat(next).isNotDone();
	}

	@Test
	void leaseWithMinHoldNeverSharesGrant() {
		CompletableFuture<Optional<Lease>> job = this.fixture.acquire("a", Duration.ofSeconds(3));
		this.request.granted(100);
		this.fixture.release(this.lease);
		this.fixture.nextRelease().confirmed();
		this.fixture.nextAcquire().granted(200);
		this.fixture.addWaiter("a");
		this.fixture.release(job.thenApply(Optional::orElseThrow));
		assertThat(this.fixture.nextRelease()).as("the store decides how long the lock stays held").isNotNull();
	}

	// Losing

	@Test
	void leaseExpiresOnTimeEvenIfTimerIsLate() {
		this.request.granted(100);
		this.fixture.time.suspend(RegistryFixture.TTL.minus(RegistryFixture.MARGIN));
		assertThat(this.lease.join().isValid()).isFalse();
		assertThat(this.lease.join().remaining()).isZero();
		CompletableFuture<Optional<Lease>> attempt = this.fixture.tryAcquire("a");
		assertThat(this.fixture.events).containsExactly("acquired a 100", "lost a 100 EXPIRED");
		assertThat(attempt).as("waits for the store").isNotDone();
	}

	@Test
	void lossReleasesGrantAndRequestsLockForNextWaiter() {
		this.request.granted(100);
		CompletableFuture<Lease> next = this.fixture.acquire("a");
		List<LossReason> reasons = new ArrayList<>();
		this.lease.join().onLost(reasons::add);
		this.fixture.time.advance(RegistryFixture.TTL.dividedBy(3));
		this.fixture.nextRenewal().lost(LossReason.TAKEN_OVER, "held by x");
		this.lease.join().onLost(reasons::add);
		assertThat(this.lease.join().isValid()).isFalse();
		assertThat(reasons).containsExactly(LossReason.TAKEN_OVER, LossReason.TAKEN_OVER);
		assertThat(this.fixture.nextRelease().id()).isEqualTo(this.request.id());
		assertThat(this.fixture.nextAcquire().id()).isNotEqualTo(this.request.id());
		assertThat(next).isNotDone();
		assertThat(this.fixture.events).contains("lost a 100 TAKEN_OVER");
	}

	@Test
	void lostEventThatOvertakesAcquiredEventIsRedelivered() {
		List<String> received = new CopyOnWriteArrayList<>();
		CompletableFuture<Void> blocked = new CompletableFuture<>();
		CompletableFuture<Void> mayContinue = new CompletableFuture<>();
		try (RunningRegistry locks = new RunningRegistry((event) -> {
			if (event instanceof LockAcquiredEvent) {
				blocked.complete(null);
				mayContinue.join();
			}
			boolean redelivered = event instanceof LockLostEvent lost && lost.isRedelivered();
			received.add(event.getClass().getSimpleName() + (redelivered ? " redelivered" : ""));
		})) {
			CompletableFuture<Void> holder = CompletableFuture.runAsync(locks.registry().obtain("a")::lock,
					ThreadPerTask.EXECUTOR);
			blocked.join();
			assertThat(Operator.revoke(locks.registry(), "a")).isPresent();
			await().until(() -> !received.isEmpty());
			assertThat(received).containsExactly("LockLostEvent");
			mayContinue.complete(null);
			await().until(() -> received.size() == 3);
			assertThat(received).containsExactly("LockLostEvent", "LockAcquiredEvent", "LockLostEvent redelivered");
			assertThat(holder).succeedsWithin(Duration.ofSeconds(10));
		}
	}

	/**
	 * The start listener may have started the work after the stop listener has ended it.
	 */
	@Test
	void endOfTermIsRedeliveredIfStartListenerReturnsDuringStopListener() {
		CompletableFuture<Void> starting = new CompletableFuture<>();
		CompletableFuture<Void> stopping = new CompletableFuture<>();
		CompletableFuture<Void> redelivered = new CompletableFuture<>();
		try (RunningRegistry locks = new RunningRegistry((event) -> {
			if (event instanceof LockAcquiredEvent) {
				starting.complete(null);
				stopping.join();
			}
			else if (event instanceof LockLostEvent lost && lost.isRedelivered()) {
				redelivered.complete(null);
			}
			else if (event instanceof LockLostEvent && stopping.complete(null)) {
				Timing.sleep(Duration.ofMillis(200));
			}
		})) {
			locks.registry().joinElection("a");
			starting.join();
			assertThat(Operator.revoke(locks.registry(), "a")).isPresent();
			assertThat(redelivered).succeedsWithin(Duration.ofSeconds(30));
		}
	}

	// Becoming idle

	@Test
	void stateMachineIsDiscardedOnlyAfterReleaseIsSent() {
		this.request.granted(100);
		this.fixture.store.beforeRelease(() -> assertThat(this.fixture.keysInUse()).as("not yet discarded").isOne());
		this.fixture.release(this.lease);
		this.fixture.nextRelease().confirmed();
		assertThat(this.fixture.keysInUse()).isZero();
	}

}
