package io.dlock.internal.core;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;

import io.dlock.Lease;
import io.dlock.LockOptions;
import io.dlock.LossReason;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for the commands that a {@link LockStateMachine} sends for shared requests.
 */
class SharedGrantTests {

	private static final Duration INTERVAL = RegistryFixture.TTL.dividedBy(3);

	private final RegistryFixture fixture = new RegistryFixture();

	@Test
	void eachWaiterHasSeparateRequestAndNotification() {
		CompletableFuture<Lease> first = acquirePermit();
		CompletableFuture<Lease> second = acquirePermit();
		this.fixture.nextAcquire().granted(100);
		StubLockStore.Acquire queued = this.fixture.nextAcquire();
		assertThat(queued.request().limit()).isEqualTo(3);
		queued.queued(RegistryFixture.TTL);
		this.fixture.release(first);
		this.fixture.nextRelease().confirmed();
		assertThat(second).as("no local handover").isNotDone();
		this.fixture.store.listener().changed(queued.id());
		this.fixture.nextAcquire().granted(100);
		this.fixture.release(second);
		assertThat(this.fixture.nextRelease().id()).isEqualTo(queued.id());
		assertThat(this.fixture.store.isIdle()).isTrue();
		assertThat(this.fixture.keysInUse()).isZero();
	}

	@Test
	void grantThatExpiredBeforeArrivalIsRequestedAgainWithoutRelease() {
		CompletableFuture<Lease> permit = acquirePermit();
		StubLockStore.Acquire late = this.fixture.nextAcquire();
		this.fixture.time.suspend(RegistryFixture.TTL);
		late.granted(100);
		StubLockStore.Acquire again = this.fixture.nextAcquire();
		assertThat(again.id()).isEqualTo(late.id());
		again.granted(200);
		assertThat(permit.join().fencingToken()).isEqualTo(200);
	}

	@Test
	void renewalThatMayHaveFollowedReleaseIsReleasedAgain() {
		CompletableFuture<Lease> permit = holdUntilRenewalIsDue();
		StubLockStore.Renew renewal = this.fixture.nextRenewal();
		this.fixture.release(permit);
		this.fixture.nextRelease().confirmed();
		renewal.renewed();
		assertThat(this.fixture.nextRelease().id()).isEqualTo(renewal.request().id());
		assertThat(this.fixture.keysInUse()).isZero();
	}

	/** The work under the permit needs that time to stop. */
	@Test
	void expiredPermitStaysTakenForRestOfTtlDespiteLateRenewalResponse() {
		CompletableFuture<Lease> permit = holdUntilRenewalIsDue();
		StubLockStore.Renew renewal = this.fixture.nextRenewal();
		this.fixture.time.advance(permit.join().remaining());
		renewal.renewed();
		assertThat(this.fixture.events).endsWith("lost a 100 EXPIRED");
		assertThat(this.fixture.store.isIdle()).isTrue();
		this.fixture.time.advance(RegistryFixture.MARGIN);
		assertThat(this.fixture.nextRelease().id()).isEqualTo(renewal.request().id());
	}

	@Test
	void lossOfOnePermitDoesNotAffectAnother() {
		CompletableFuture<Lease> lost = holdUntilRenewalIsDue();
		StubLockStore.Renew renewal = this.fixture.nextRenewal();
		CompletableFuture<Lease> kept = acquirePermit();
		this.fixture.nextAcquire().granted(100);
		renewal.lost(LossReason.TAKEN_OVER, "held by shared");
		assertThat(lost.join().isValid()).isFalse();
		assertThat(kept.join().isValid()).isTrue();
	}

	@Test
	void notificationForAbandonedMemberReleasesIt() {
		CompletableFuture<Lease> cancelled = acquirePermit();
		StubLockStore.Acquire abandoned = this.fixture.nextAcquire();
		abandoned.queued(Duration.ofSeconds(10));
		cancelled.cancel(false);
		this.fixture.nextRelease().confirmed();
		CompletableFuture<Lease> permit = acquirePermit();
		this.fixture.nextAcquire().granted(100);
		this.fixture.store.listener().changed(abandoned.id());
		assertThat(this.fixture.nextRelease().id()).isEqualTo(abandoned.id());
		assertThat(permit.join().isValid()).isTrue();
	}

	private CompletableFuture<Lease> holdUntilRenewalIsDue() {
		CompletableFuture<Lease> permit = acquirePermit();
		this.fixture.nextAcquire().granted(100);
		this.fixture.time.advance(INTERVAL);
		return permit;
	}

	private CompletableFuture<Lease> acquirePermit() {
		return PermitLeases.asLock(this.fixture.registry, "a", 3, LockOptions.defaults()).acquireAsync();
	}

}
