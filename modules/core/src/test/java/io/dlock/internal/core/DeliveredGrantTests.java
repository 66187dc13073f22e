package io.dlock.internal.core;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;

import io.dlock.Lease;
import io.dlock.internal.store.AcquireResult;
import io.dlock.internal.store.Handover;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for a {@link Handover} that the store delivers to a queued request.
 */
class DeliveredGrantTests {

	private final RegistryFixture fixture = new RegistryFixture();

	private final CompletableFuture<Handover> handover = new CompletableFuture<>();

	private final CompletableFuture<Lease> waiting = this.fixture.acquire("a");

	private final StubLockStore.Acquire request = this.fixture.nextAcquire();

	@BeforeEach
	void queueRequest() {
		this.request.result().complete(new AcquireResult.Queued("other", RegistryFixture.TTL, 1, true, this.handover));
	}

	@Test
	void shortenedGrantExpiresAndIsRenewedSooner() {
		this.fixture.time.advance(Duration.ofSeconds(1));
		this.handover.complete(new Handover(100, Duration.ofSeconds(9)));
		assertThat(this.waiting.join().remaining()).isEqualTo(Duration.ofMillis(7100));
		assertThat(this.fixture.store.isIdle()).isTrue();
		this.fixture.time.advance(Duration.ofMillis(1434));
		assertThat(this.fixture.nextRenewal().request().token()).isEqualTo(100);
	}

	/** Its validity starts before the reconnect, but its request was sent afterwards. */
	@Test
	void shortenedGrantIsNotMistakenForOneFromBeforeReconnect() {
		this.fixture.reconnect();
		CompletableFuture<Handover> delivery = CompletableFuture
			.completedFuture(new Handover(100, Duration.ofSeconds(9)));
		this.fixture.nextAcquire()
			.result()
			.complete(new AcquireResult.Queued("other", RegistryFixture.TTL, 1, true, delivery));
		this.fixture.time.advance(Duration.ofSeconds(3));
		assertThat(this.fixture.nextRenewal().request().afterReconnect()).isFalse();
	}

	/** The store's clock has been set back. */
	@Test
	void longerTtlThanRequestedExtendsNothing() {
		this.handover.complete(new Handover(100, Duration.ofHours(1)));
		assertThat(this.waiting.join().remaining()).isEqualTo(Duration.ofSeconds(9));
	}

	/** Only 5.2 s would remain, whereas a held lease has at least 5.67 s. */
	@Test
	void grantWithLessValidityThanHeldLeaseIsRequestedAgain() {
		this.fixture.time.advance(Duration.ofSeconds(2));
		this.handover.complete(new Handover(100, Duration.ofSeconds(8)));
		assertThat(this.waiting).isNotDone();
		assertThat(this.fixture.nextAcquire().id()).isEqualTo(this.request.id());
	}

	@Test
	void grantForEarlierCommandIsRequestedAgain() {
		this.fixture.store.listener().connected();
		this.fixture.nextAcquire().timeOut();
		this.handover.complete(new Handover(100, RegistryFixture.TTL));
		assertThat(this.waiting).isNotDone();
		this.fixture.time.advance(Duration.ZERO);
		assertThat(this.fixture.nextAcquire().id()).isEqualTo(this.request.id());
	}

	@Test
	void grantForReleasedRequestDoesNotServeNextWaiter() {
		this.waiting.cancel(false);
		this.fixture.nextRelease().confirmed();
		CompletableFuture<Lease> next = this.fixture.acquire("a");
		this.fixture.nextAcquire().queued(RegistryFixture.TTL);
		this.handover.complete(new Handover(100, RegistryFixture.TTL));
		assertThat(next).isNotDone();
		assertThat(this.fixture.nextRelease().id()).isEqualTo(this.request.id());
	}

}
