package io.dlock.internal.core;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

import io.dlock.Lease;
import io.dlock.LossReason;
import io.dlock.internal.store.LockStore.Metadata;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for a renewal that is still in flight when its grant is released, and so may
 * restore that grant. {@link SharedGrantTests} covers permits.
 */
class LateRenewalTests {

	private static final Duration MIN_HOLD = Duration.ofMinutes(1);

	private static final Metadata OUTCOME = new Metadata("job", 163, "success", Duration.ofDays(30));

	private final RegistryFixture fixture = new RegistryFixture();

	private Lease lease;

	@ParameterizedTest
	@ValueSource(booleans = { true, false })
	void releaseIsRepeatedIfRenewalMayHaveSucceeded(boolean outcomeKnown) {
		StubLockStore.Renew renewal = holdAndRenew(Duration.ZERO);
		release().confirmed();
		if (outcomeKnown) {
			renewal.renewed();
		}
		else {
			renewal.timeOut();
		}
		assertThat(this.fixture.nextRelease().id()).isEqualTo(renewal.request().id());
		assertThat(this.fixture.events).containsExactly("acquired a 100", "released a 100");
		assertThat(this.fixture.keysInUse()).isZero();
	}

	@Test
	void releaseIsNotRepeatedIfRenewalWasRejected() {
		StubLockStore.Renew renewal = holdAndRenew(Duration.ZERO);
		release().confirmed();
		renewal.lost(LossReason.DELETED, "gone");
		assertThat(this.fixture.store.isIdle()).isTrue();
	}

	@Test
	void repeatedReleaseDoesNotAffectNextLease() {
		StubLockStore.Renew renewal = holdAndRenew(Duration.ZERO);
		release().confirmed();
		CompletableFuture<Lease> next = this.fixture.acquire("a");
		this.fixture.nextAcquire().granted(200);
		renewal.renewed();
		assertThat(this.fixture.nextRelease().id()).isEqualTo(renewal.request().id());
		assertThat(next.join().isValid()).isTrue();
	}

	@ParameterizedTest
	@ValueSource(strings = { "in flight", "awaiting retry", "confirmed" })
	void repeatedReleaseCarriesOutcomeAndRestOfMinHold(String firstRelease) {
		StubLockStore.Renew renewal = holdAndRenew(MIN_HOLD);
		LeaseControl.of(this.lease).writeOnRelease(OUTCOME);
		StubLockStore.Release first = release();
		if (firstRelease.equals("awaiting retry")) {
			first.failNotSent();
		}
		else if (firstRelease.equals("confirmed")) {
			first.confirmed();
		}
		this.fixture.time.advance(Duration.ofMillis(50));
		renewal.renewed();
		StubLockStore.Release second = this.fixture.nextRelease();
		assertThat(second.retention()).isEqualTo(MIN_HOLD.minusMillis(50));
		assertThat(second.request().metadata()).isEqualTo(OUTCOME);
	}

	@Test
	void releaseIsRepeatedEvenIfGrantHasExpiredSince() {
		StubLockStore.Renew renewal = holdAndRenew(Duration.ZERO);
		release().confirmed();
		this.fixture.time.advance(RegistryFixture.TTL);
		renewal.renewed();
		assertThat(this.fixture.nextRelease().id()).isEqualTo(renewal.request().id());
	}

	/** The work under the lease needs that time to stop. */
	@Test
	void expiredLockStaysTakenForRestOfTtl() {
		StubLockStore.Renew renewal = holdAndRenew(Duration.ZERO);
		this.fixture.time.advance(this.lease.remaining());
		renewal.renewed();
		assertThat(this.fixture.store.isIdle()).isTrue();
		this.fixture.time.advance(RegistryFixture.MARGIN);
		assertThat(this.fixture.nextRelease().id()).isEqualTo(renewal.request().id());
	}

	@Test
	void repeatedReleaseCarriesOutcomeThatWasRecordedAfterExpiry() {
		StubLockStore.Renew renewal = holdAndRenew(Duration.ZERO);
		this.fixture.time.advance(RegistryFixture.TTL);
		this.fixture.nextRelease().confirmed();
		LeaseControl.of(this.lease).writeOnRelease(OUTCOME);
		this.fixture.nextRelease().failNotSent();
		renewal.renewed();
		assertThat(this.fixture.nextRelease().request().metadata()).isEqualTo(OUTCOME);
	}

	private StubLockStore.Renew holdAndRenew(Duration minHold) {
		CompletableFuture<Optional<Lease>> acquired = this.fixture.acquire("a", minHold);
		this.fixture.nextAcquire().granted(100);
		this.lease = acquired.join().orElseThrow();
		this.fixture.store.listener().connected();
		this.fixture.time.advance(Duration.ZERO);
		return this.fixture.nextRenewal();
	}

	private StubLockStore.Release release() {
		this.fixture.release(CompletableFuture.completedFuture(this.lease));
		return this.fixture.nextRelease();
	}

}
