package io.dlock.internal.core;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;

import io.dlock.Leadership;
import io.dlock.Lease;
import io.dlock.LossReason;
import io.dlock.event.LockAcquiredEvent;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link Leadership}.
 */
class LeadershipTests {

	private final RegistryFixture fixture = new RegistryFixture();

	private final Leadership leadership = this.fixture.registry.joinElection("a");

	private final StubLockStore.Acquire request = this.fixture.nextAcquire();

	@Test
	void isLeaderWhileLockIsHeld() {
		assertThat(this.leadership.isLeader()).isFalse();
		assertThat(this.leadership.lease()).isEmpty();
		this.fixture.nextEventAction = (event) -> assertThat(this.leadership.isLeader()).as("as seen by a listener")
			.isTrue();
		this.request.granted(100);
		assertThat(this.leadership.lease())
			.hasValueSatisfying((lease) -> assertThat(lease.fencingToken()).isEqualTo(100));
		assertThat(this.fixture.events).containsExactly("acquired a 100");
	}

	@Test
	void followerPublishesFailedAndListeningEventsOnce() {
		this.request.queued(RegistryFixture.TTL);
		for (int i = 0; i < 5; i++) {
			this.fixture.time.advance(RegistryFixture.TTL.dividedBy(3));
			this.fixture.nextAcquire().queued(RegistryFixture.TTL);
		}
		assertThat(this.fixture.events).containsExactly("failed a HELD", "listening a behind other at 1");
	}

	@Test
	void electionReelectionAndResignationAreLogged() {
		try (LogRecorder log = LogRecorder.of(DefaultLeadership.class)) {
			this.request.granted(100);
			lose();
			this.fixture.nextAcquire().granted(200);
			((DefaultLeadership) this.leadership).release();
			assertThat(log.lines()).containsExactly("INFO This instance became the leader for 'a' with token 100",
					"INFO This instance became the leader for 'a' with token 200",
					"INFO This instance resigned as the leader for 'a'");
		}
	}

	@Test
	void rejoinsElectionAfterLoss() {
		this.request.granted(100);
		lose();
		assertThat(this.leadership.isLeader()).isFalse();
		this.fixture.nextAcquire().granted(200);
		assertThat(this.leadership.isLeader()).isTrue();
		assertThat(this.fixture.events).containsExactly("acquired a 100", "lost a 100 TAKEN_OVER", "acquired a 200");
	}

	@Test
	void doesNotRejoinElectionDuringShutdown() {
		this.request.granted(100);
		this.fixture.registry.drain();
		assertThat(this.leadership.isLeader()).as("until the registry stops").isTrue();
		lose();
		assertThat(this.fixture.store.isIdle()).isTrue();
		assertThat(this.fixture.registry.joinElection("b").isLeader()).isFalse();
		assertThat(this.fixture.store.isIdle()).isTrue();
	}

	@Test
	void rejoinsElectionOnlyAfterListenersReceiveLoss() {
		this.request.granted(100);
		this.fixture.nextEventAction = (event) -> assertThat(this.fixture.store.toString()).doesNotContain("Acquire");
		lose();
		this.fixture.nextAcquire();
		assertThat(this.fixture.events).containsExactly("acquired a 100", "lost a 100 TAKEN_OVER");
	}

	/** By then, the listeners have stopped the leader's work. */
	@Test
	void releasesRevokedLockAfterListenersReceiveLoss() {
		this.request.granted(100);
		this.fixture.nextEventAction = (event) -> assertThat(this.fixture.store.isIdle()).isTrue();
		this.fixture.store.listener().changed(this.request.id());
		this.fixture.time.advance(Duration.ZERO);
		this.fixture.nextRenewal().lost(LossReason.REVOKED, "it was force-released");
		assertThat(this.fixture.nextRelease().id()).isEqualTo(this.request.id());
		this.fixture.nextAcquire();
		assertThat(this.fixture.events).containsExactly("acquired a 100", "lost a 100 REVOKED");
	}

	@Test
	void rejoinsElectionBehindExistingWaiter() {
		this.request.granted(100);
		CompletableFuture<Lease> waiter = this.fixture.acquire("a");
		lose();
		this.fixture.nextAcquire().granted(200);
		assertThat(this.leadership.isLeader()).isFalse();
		this.fixture.release(waiter);
		assertThat(this.leadership.lease())
			.hasValueSatisfying((lease) -> assertThat(lease.fencingToken()).isEqualTo(201));
	}

	@Test
	void keepsWaitingDuringOutage() {
		this.request.failNotSent();
		this.fixture.disconnectFor(Duration.ofHours(1));
		while (this.fixture.store.isIdle()) {
			this.fixture.time.advance(Duration.ofMillis(10));
		}
		this.fixture.nextAcquire().granted(100);
		assertThat(this.leadership.isLeader()).isTrue();
	}

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void closeOrShutdownWithdrawsFromElection(boolean shutdown) {
		this.request.queued(RegistryFixture.TTL);
		for (int i = 0; i < 2; i++) {
			Runnable close = shutdown ? this.fixture.registry::drain : this.leadership::close;
			close.run();
		}
		assertThat(this.fixture.nextRelease().id()).isEqualTo(this.request.id());
		assertThat(this.fixture.store.isIdle()).isTrue();
		assertThat(this.fixture.keysInUse()).isZero();
		assertThat(this.fixture.events).containsExactly("failed a HELD", "listening a behind other at 1");
	}

	@Test
	void closeReleasesLock() {
		this.request.granted(100);
		CompletableFuture<Void> closed = CompletableFuture.runAsync(this.leadership::close);
		this.fixture.store.await(StubLockStore.Release.class).confirmed();
		closed.join();
		assertThat(this.leadership.isLeader()).isFalse();
		assertThat(this.fixture.store.isIdle()).as("does not rejoin the election").isTrue();
		assertThat(this.fixture.events).containsExactly("acquired a 100", "released a 100");
	}

	@Test
	void resignReleasesLockAndRejoinsElection() {
		this.request.granted(100);
		CompletableFuture<Void> resigned = CompletableFuture.runAsync(this.leadership::resign);
		this.fixture.store.await(StubLockStore.Release.class).confirmed();
		resigned.join();
		assertThat(this.leadership.isLeader()).isFalse();
		this.fixture.nextAcquire().granted(200);
		assertThat(this.leadership.isLeader()).isTrue();
		assertThat(this.fixture.events).containsExactly("acquired a 100", "released a 100", "acquired a 200");
	}

	@Test
	void closeDuringAcquiredEventPublishesReleasedEventAfterwards() throws Exception {
		List<String> events = new CopyOnWriteArrayList<>();
		CompletableFuture<Leadership> leadership = new CompletableFuture<>();
		try (RunningRegistry locks = new RunningRegistry((event) -> {
			if (event instanceof LockAcquiredEvent) {
				CompletableFuture.runAsync(leadership.join()::close).join();
			}
			events.add(event.getClass().getSimpleName());
		})) {
			leadership.complete(locks.registry().joinElection("a"));
			Awaitility.await().until(() -> events.size() == 2);
			assertThat(events).containsExactly("LockAcquiredEvent", "LockReleasedEvent");
			assertThat(locks.registry().holder("a")).isEmpty();
		}
	}

	@Test
	void joinElectionReturnsSameLeadershipUntilClosed() {
		assertThat(this.fixture.registry.joinElection("a")).isSameAs(this.leadership);
		this.leadership.close();
		assertThat(this.fixture.registry.joinElection("a")).isNotSameAs(this.leadership);
	}

	private void lose() {
		this.fixture.time.advance(RegistryFixture.TTL.dividedBy(3));
		this.fixture.nextRenewal().lost(LossReason.TAKEN_OVER, "held by x");
		this.fixture.nextRelease().confirmed();
	}

}
