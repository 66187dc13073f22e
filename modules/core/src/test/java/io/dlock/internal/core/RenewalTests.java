package io.dlock.internal.core;

import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.Stream;

import io.dlock.Lease;
import io.dlock.LockLostException;
import io.dlock.LockOptions;
import io.dlock.LossReason;
import io.dlock.internal.store.RenewResult;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.within;
import static org.assertj.core.api.InstanceOfAssertFactories.STRING;

/**
 * Tests for {@link LeaseRenewer}.
 */
class RenewalTests {

	private static final Duration INTERVAL = RegistryFixture.TTL.dividedBy(3);

	private static final Duration VALID = RegistryFixture.TTL.minus(RegistryFixture.MARGIN);

	private final RegistryFixture fixture = new RegistryFixture();

	/** Keeps the handles reachable, so that they are not reported as leaks. */
	private final List<Lease> held = new ArrayList<>();

	@Test
	void renewalIsSentShortlyBeforeIntervalEnds() {
		Lease lease = hold("a");
		this.fixture.time.advance(INTERVAL.multipliedBy(3).dividedBy(4).minusMillis(26));
		assertThat(this.fixture.store.isIdle()).isTrue();
		this.fixture.time.advance(INTERVAL.dividedBy(4).plusMillis(26));
		StubLockStore.Renew renewal = this.fixture.nextRenewal();
		Duration before = lease.remaining();
		renewal.renewed();
		assertThat(lease.remaining()).isGreaterThan(before).isLessThanOrEqualTo(VALID);
	}

	@Test
	void revalidationSendsRenewalOnlyAfterHeadStart() {
		LeaseState lease = ((LeaseHandle) hold("a")).lease();
		this.fixture.time.advance(Duration.ofMillis(200));
		assertThat(lease.revalidate()).isDone();
		assertThat(this.fixture.store.isIdle()).isTrue();
		this.fixture.time.advance(Duration.ofMillis(1));
		CompletableFuture<Void> first = lease.revalidate();
		StubLockStore.Renew renewal = this.fixture.nextRenewal();
		this.fixture.time.advance(Duration.ofMillis(201));
		CompletableFuture<Void> second = lease.revalidate();
		assertThat(this.fixture.store.isIdle()).isTrue();
		renewal.renewed();
		assertThat(first).isDone();
		assertThat(second).as("needs a later renewal").isNotDone();
		this.fixture.nextRenewal().renewed();
		assertThat(second).isDone();
	}

	/** The lock may have been force-released, or taken over after data loss. */
	@Test
	void lossWithLongTtlIsDetectedPromptly() {
		CompletableFuture<Lease> lease = this.fixture.acquire("a", LockOptions.defaults().withTtl(Duration.ofHours(1)));
		this.fixture.nextAcquire().granted(100);
		this.held.add(lease.join());
		this.fixture.time.advance(INTERVAL);
		this.fixture.nextRenewal().lost(LossReason.TAKEN_OVER, "held by another");
		assertThat(this.fixture.events).endsWith("lost a 100 TAKEN_OVER");
	}

	@Test
	void failedRenewalIsRetriedAndDoesNotExtendLease() {
		Lease lease = hold("a");
		this.fixture.time.advance(INTERVAL);
		this.fixture.nextRenewal().result().completeExceptionally(new IllegalStateException("TRYAGAIN"));
		assertThat(lease.remaining()).isEqualTo(VALID.minus(INTERVAL));
		this.fixture.time.advance(Duration.ofMillis(250));
		this.fixture.nextRenewal().timeOut();
		this.fixture.time.advance(Duration.ofMillis(250));
		this.fixture.nextRenewal().renewed();
		assertThat(this.fixture.events).containsExactly("acquired a 100");
	}

	@Test
	void partlySafeRenewalExtendsLeaseOnlyThatFarAndIsRetried() {
		Lease lease = hold("a");
		this.fixture.time.advance(INTERVAL);
		this.fixture.nextRenewal().result().complete(new RenewResult.Renewed(Duration.ofMillis(700)));
		assertThat(lease.remaining()).isEqualTo(VALID.minus(INTERVAL));
		this.fixture.time.advance(Duration.ofMillis(250));
		this.fixture.nextRenewal().result().complete(new RenewResult.Renewed(VALID.minusMillis(1)));
		assertThat(lease.remaining()).isBetween(VALID.minusMillis(251), VALID.minusMillis(1));
		this.fixture.time.advance(Duration.ofMillis(250));
		this.fixture.nextRenewal().result().complete(new RenewResult.Renewed(Duration.ofHours(1)));
		assertThat(lease.remaining()).isBetween(VALID.minusMillis(250), VALID);
		this.fixture.time.advance(Duration.ofSeconds(1));
		assertThat(this.fixture.store.isIdle()).isTrue();
	}

	@Test
	void renewalsAreMarkedAfterReconnectUntilOneSucceeds() {
		hold("a");
		this.fixture.time.advance(INTERVAL);
		StubLockStore.Renew onFormerConnection = nextRenewal(false);
		this.fixture.reconnect();
		StubLockStore.Renew first = nextRenewal(true);
		onFormerConnection.renewed();
		first.timeOut();
		this.fixture.time.advance(Duration.ofSeconds(1));
		nextRenewal(true).renewed();
		this.fixture.time.advance(INTERVAL);
		nextRenewal(false);
	}

	@Test
	void renewalIsMarkedBeforeStoreReportsReconnect() {
		hold("a");
		this.fixture.store.listener().disconnected(new IllegalStateException("closed"));
		this.fixture.time.advance(INTERVAL);
		nextRenewal(true);
	}

	@Test
	void renewalOfLockAcquiredAfterReconnectIsNotMarked() {
		this.fixture.reconnect();
		hold("a");
		this.fixture.time.advance(INTERVAL);
		nextRenewal(false);
	}

	private StubLockStore.Renew nextRenewal(boolean afterReconnect) {
		StubLockStore.Renew renewal = this.fixture.nextRenewal();
		assertThat(renewal.request().afterReconnect()).isEqualTo(afterReconnect);
		return renewal;
	}

	@Test
	void lossMessageIncludesLastRenewalError() {
		hold("a");
		try (LogRecorder log = LogRecorder.of(LeaseState.class)) {
			this.fixture.time.advance(INTERVAL);
			this.fixture.nextRenewal().result().completeExceptionally(new IllegalStateException("TRYAGAIN"));
			this.fixture.time.advance(VALID);
			assertThat(log.lines()).singleElement(STRING).contains("no renewal was confirmed in time (TRYAGAIN)");
		}
	}

	/** Either the timer or a thread that uses the lease may notice the expiry first. */
	@ParameterizedTest
	@ValueSource(booleans = { true, false })
	void lossDuringProcessPauseReportsTimeOfExpiry(boolean timerFiresFirst) {
		Lease lease = hold("a");
		try (LogRecorder log = LogRecorder.of(LeaseState.class)) {
			Instant before = Instant.now();
			this.fixture.time.suspend(VALID.plusSeconds(20));
			if (timerFiresFirst) {
				this.fixture.time.advance(Duration.ZERO);
			}
			assertThatExceptionOfType(LockLostException.class).isThrownBy(lease::assertHeld)
				.satisfies((lost) -> assertThat(lost.getLostAt()).isCloseTo(before.minusSeconds(20),
						within(10, ChronoUnit.SECONDS)));
			this.fixture.time.advance(Duration.ofSeconds(1));
			assertThat(log.lines()).singleElement(STRING).contains("this process was paused for at least ");
		}
	}

	@Test
	void grantsInBatchHaveIndependentResultsAndExpiry() {
		hold("a");
		hold("b");
		CompletableFuture<Lease> shorter = this.fixture.acquire("c",
				LockOptions.defaults().withTtl(Duration.ofSeconds(4)));
		this.fixture.nextAcquire().granted(100);
		this.held.add(shorter.join());
		this.fixture.store.listener().connected();
		this.fixture.time.advance(Duration.ZERO);
		Map<String, StubLockStore.Renew> renewals = Stream.generate(this.fixture::nextRenewal)
			.limit(3)
			.collect(Collectors.toMap((each) -> each.request().id().key(), (each) -> each));
		this.fixture.time.advance(Duration.ofMillis(3600));
		assertThat(this.fixture.events).endsWith("lost c 100 EXPIRED");
		assertThat(this.fixture.store.isIdle()).as("the work has the rest of the TTL to stop").isTrue();
		this.fixture.time.advance(Duration.ofMillis(400));
		this.fixture.nextRelease().confirmed();
		renewals.get("a").renewed();
		renewals.get("b").lost(LossReason.DELETED, "gone");
		renewals.get("c").renewed();
		assertThat(this.fixture.events).endsWith("lost c 100 EXPIRED", "lost b 100 DELETED");
		assertThat(this.held).filteredOn(Lease::isValid).extracting(Lease::key).containsExactly("a");
	}

	@Test
	void renewalsAreSpreadOverInterval() {
		for (int i = 0; i < 1000; i++) {
			hold("key-" + i);
		}
		int renewals = 0;
		int maxPerStep = 0;
		for (int step = 0; step < 100; step++) {
			this.fixture.time.advance(INTERVAL.dividedBy(10));
			int inStep = 0;
			while (!this.fixture.store.isIdle()) {
				this.fixture.nextRenewal().renewed();
				inStep++;
			}
			renewals += inStep;
			maxPerStep = (step > 50) ? Math.max(maxPerStep, inStep) : 0;
		}
		assertThat(this.fixture.events).allMatch((event) -> event.startsWith("acquired"));
		assertThat(renewals).isBetween(9_000, 13_500);
		assertThat(maxPerStep).as("renewals in a tenth of the interval").isLessThan(400);
	}

	private Lease hold(String key) {
		CompletableFuture<Lease> lease = this.fixture.acquire(key);
		this.fixture.nextAcquire().granted(100);
		this.held.add(lease.join());
		return lease.join();
	}

}
