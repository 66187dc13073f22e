package io.dlock.internal.core;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;

import io.dlock.Lease;
import io.dlock.LockStoreUnavailableException;
import io.dlock.internal.store.CommandNotSentException;
import io.dlock.internal.store.CommandRejectedException;
import io.dlock.internal.store.CorruptLockDataException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link OutageTracker} and the behavior of waiters during an outage.
 */
class OutageTests {

	private final LogRecorder log = LogRecorder.of(OutageTracker.class);

	private final RegistryFixture fixture = new RegistryFixture();

	private final OutageTracker outageTracker = this.fixture.registry.session("a").outageTracker();

	@AfterEach
	void close() {
		this.log.close();
	}

	private void disconnect() {
		this.fixture.store.available = false;
		this.fixture.store.listener().disconnected(new IllegalStateException("connection lost"));
	}

	@Test
	void allWaitersFailOneTtlAfterOutageStarts() {
		disconnect();
		CompletableFuture<Lease> first = this.fixture.acquire("a");
		this.fixture.disconnectFor(RegistryFixture.TTL.dividedBy(2));
		CompletableFuture<Lease> second = this.fixture.acquire("b");
		this.fixture.disconnectFor(RegistryFixture.TTL.dividedBy(2).minusMillis(200));
		assertThat(first).isNotDone();
		assertThat(second).isNotDone();
		this.fixture.disconnectFor(Duration.ofMillis(400));
		assertThat(first).isCompletedExceptionally();
		assertThat(second).as("has waited for half a TTL").isCompletedExceptionally();
	}

	@Test
	void outageIsMeasuredAgainstConfiguredTtl() {
		ManualTimer time = new ManualTimer();
		StubLockStore store = new StubLockStore();
		DefaultLockRegistry registry = new DefaultLockRegistry(store,
				new RegistrySettings("app", Duration.ofSeconds(30), Duration.ofHours(1)), List.of(), () -> time,
				SameThreadExecutor::new, new Random());
		registry.start();
		store.available = false;
		store.status = CompletableFuture.failedFuture(store.probeFailure);
		store.listener().disconnected(new IllegalStateException("connection lost"));
		CompletableFuture<?> query = registry.describeAsync("a");
		time.advance(Duration.ofSeconds(28));
		CompletableFuture<Lease> waiter = registry.obtain("a").acquireAsync();
		store.next(StubLockStore.Acquire.class).failNotSent();
		assertThat(List.of(query, waiter)).noneMatch(CompletableFuture::isDone);
		time.advance(Duration.ofSeconds(4));
		store.next(StubLockStore.Acquire.class).failNotSent();
		assertThat(List.of(query, waiter)).allMatch(CompletableFuture::isCompletedExceptionally);
	}

	/** If it cannot start a thread, the Redis client does not even report a failure. */
	@ParameterizedTest
	@ValueSource(booleans = { true, false })
	void tryAcquireWhenStoreNeverConnectsFails(boolean connectFails) {
		ManualTimer time = new ManualTimer();
		StubLockStore store = new StubLockStore();
		DefaultLockRegistry starting = new DefaultLockRegistry(store, RegistryFixture.SETTINGS, List.of(), () -> time,
				SameThreadExecutor::new, new Random());
		starting.start();
		CompletableFuture<Optional<Lease>> waiter = starting.obtain("a").tryAcquireAsync();
		time.advance(Duration.ofSeconds(connectFails ? 1 : 31));
		if (connectFails) {
			store.listener().disconnected(new IllegalStateException("It uses TLS"));
		}
		assertThat(waiter).as("the client may take seconds to initialize").isNotDone();
		time.advance(Duration.ofSeconds(2));
		assertThat(waiter).isCompletedExceptionally();
	}

	@Test
	void outageEndsWhenStoreRejectsKeyOfProbe() {
		disconnect();
		this.fixture.time.advance(Duration.ofSeconds(1));
		assertThat(this.outageTracker.longestOutage()).isNotNull();
		this.fixture.store.probeFailure = new CorruptLockDataException("not representable in LATIN1");
		this.fixture.time.advance(Duration.ofSeconds(1));
		assertThat(this.outageTracker.longestOutage()).isNull();
	}

	@Test
	void outageOfDeniedKeyEndsOneTtlAfterItsLastFailure() {
		RuntimeException denial = new CommandRejectedException("NOPERM");
		this.fixture.store.rejectedKeys = (key) -> key.startsWith("denied");
		this.fixture.store.probeFailure = denial;
		for (int i = 0; i < 4; i++) {
			this.outageTracker.recordFailure("denied", denial);
			this.fixture.time.advance(RegistryFixture.TTL.minusSeconds(1));
			assertThat(this.outageTracker.longestOutage()).isNotNull();
		}
		this.fixture.time.advance(Duration.ofSeconds(2));
		assertThat(this.outageTracker.longestOutage()).isNull();
	}

	@Test
	void outageOfOneServerIsNotEndedByAnother() {
		Predicate<String> onFailedServer = (key) -> key.matches("[^}]*:7(}.*)?");
		this.fixture.store.servers = (key) -> onFailedServer.test(key) ? "failed" : "healthy";
		this.fixture.store.rejectedKeys = onFailedServer;
		this.outageTracker.recordFailure("order:7", new IllegalStateException("timed out"));
		this.fixture.time.advance(RegistryFixture.TTL.multipliedBy(3));
		assertThat(this.outageTracker.longestOutage()).isNotNull();
		this.fixture.store.rejectedKeys = (key) -> key.startsWith("order");
		this.fixture.time.advance(Duration.ofSeconds(1));
		assertThat(this.outageTracker.longestOutage()).isNull();
	}

	@Test
	void acquireDuringLongOutageFailsImmediately() {
		disconnect();
		this.fixture.time.advance(Duration.ofMinutes(5));
		CompletableFuture<Lease> late = this.fixture.acquire("a");
		this.fixture.nextAcquire().failNotSent();
		assertThat(late).failsWithin(Duration.ZERO)
			.withThrowableThat()
			.withCauseInstanceOf(LockStoreUnavailableException.class)
			.withMessageContaining("connection lost");
		assertThat(this.fixture.keysInUse()).isZero();
	}

	/** During the pause, the store may have responded or the outage may have ended. */
	@ParameterizedTest
	@ValueSource(booleans = { true, false })
	void processPauseDoesNotCountAsOutage(boolean duringOutage) {
		if (duringOutage) {
			disconnect();
			this.fixture.time.advance(Duration.ofMillis(100));
		}
		CompletableFuture<Lease> waiter = this.fixture.acquire("a");
		this.fixture.time.suspend(RegistryFixture.TTL.multipliedBy(2));
		this.fixture.nextAcquire().timeOut();
		assertThat(waiter).isNotDone();
		this.fixture.time.advance(Duration.ofMillis(100));
		this.fixture.nextAcquire().granted(100);
		assertThat(waiter).isCompleted();
	}

	@Test
	void newOutageIsMeasuredFromItsOwnStart() {
		disconnect();
		this.fixture.time.advance(Duration.ofMinutes(5));
		this.fixture.store.available = true;
		this.fixture.time.advance(Duration.ofSeconds(1));
		disconnect();
		CompletableFuture<Lease> waiter = this.fixture.acquire("a");
		this.fixture.disconnectFor(RegistryFixture.TTL.dividedBy(2));
		assertThat(waiter).isNotDone();
	}

	// Availability

	@Test
	void startAndEndOfOutageAreLogged() {
		this.fixture.store.available = false;
		this.outageTracker.disconnected(new IllegalStateException("connection lost"));
		this.fixture.time.advance(Duration.ofSeconds(7));
		assertThat(this.outageTracker.longestOutage()).isNotNull();
		this.fixture.store.available = true;
		this.fixture.time.advance(Duration.ofMillis(200));
		assertThat(this.outageTracker.longestOutage()).isNull();
		assertThat(this.log.lines()).containsExactly(
				"WARN the stub store is unavailable (connection lost)."
						+ " Retrying; a lock that cannot be renewed within its TTL is lost",
				"INFO the stub store is available again after 7100 ms");
	}

	@Test
	void reasonForOutageIsLoggedAsOneLine() {
		this.fixture.store.available = false;
		this.outageTracker.disconnected(new IllegalStateException("FATAL: denied\n  Detail: \u001b[31m"));
		this.fixture.time.advance(Duration.ofSeconds(7));
		assertThat(this.log.lines()).singleElement().asString().contains("(FATAL: denied Detail: ?[31m)");
	}

	@Test
	void outageEndsWithSuccessfulProbeRatherThanReconnect() {
		this.fixture.store.available = false;
		this.outageTracker.recordFailure("a", new CommandRejectedException("NOREPLICAS"));
		for (int second = 0; second < 60; second++) {
			this.fixture.registry.session("a").connected();
			this.outageTracker.recordFailure("a", new CommandRejectedException("NOREPLICAS"));
			this.fixture.time.advance(Duration.ofSeconds(1));
			assertThat(this.outageTracker.longestOutage()).isNotNull();
		}
		assertThat(this.log.lines()).as("one outage").hasSize(1);
		this.fixture.store.available = true;
		this.fixture.time.advance(Duration.ofSeconds(1));
		assertThat(this.outageTracker.longestOutage()).as("even without application commands").isNull();
	}

	@Test
	void shortOutageIsNotLogged() {
		this.outageTracker.recordFailure("a", new IllegalStateException("reset by peer"));
		assertThat(this.outageTracker.longestOutage()).isNotNull();
		this.fixture.time.advance(Duration.ofMillis(1));
		assertThat(this.outageTracker.longestOutage()).isNull();
		assertThat(this.log.lines()).isEmpty();
	}

	@Test
	void changedReasonIsLoggedOnlyIfOutageContinues() {
		this.fixture.store.available = false;
		for (String reason : List.of("connection reset", "connection refused", "certificate expired")) {
			this.outageTracker.disconnected(new IllegalStateException(reason));
			this.fixture.time.advance(Duration.ofSeconds(5));
		}
		assertThat(this.log.lines()).singleElement().asString().contains("(connection reset)");
		this.fixture.time.advance(Duration.ofMinutes(5));
		assertThat(this.log.lines()).hasSize(2).last().asString().contains("(certificate expired)");
	}

	/** On a slow machine, the first reason may be a timeout that hides the real one. */
	@Test
	void eachDistinctReasonIsLoggedOnceBeforeFirstConnection() {
		StoreClient client = new StoreClient(this.fixture.store, "starting");
		OutageTracker starting = new OutageTracker(client, RegistryFixture.SETTINGS, this.fixture.time,
				this.fixture.registry.session("a").events(), new InitialConnect(this.fixture.time),
				new ReconnectWindow(client, RegistryFixture.SETTINGS, this.fixture.time), (probe) -> {
				});
		this.fixture.store.available = false;
		for (String reason : List.of("timed out after 1 s", "timed out after 2 s", "wrong password",
				"timed out after 3 s")) {
			starting.disconnected(new IllegalStateException(reason));
			this.fixture.time.advance(Duration.ofSeconds(2));
		}
		assertThat(this.log.lines()).hasSize(2)
			.anyMatch((line) -> line.contains("(timed out after 1 s)"))
			.anyMatch((line) -> line.contains("(wrong password)"));
	}

	/** Otherwise each due job would block a scheduler thread for the command timeout. */
	@Test
	void commandDuringLongOutageIsNotRetried() {
		RegistrySession session = this.fixture.registry.session("a");
		this.fixture.store.available = false;
		this.outageTracker.disconnected(new IllegalStateException("connection lost"));
		this.fixture.time.advance(RegistryFixture.TTL.plusSeconds(1));
		assertThat(session.sendWithRetry("a", CommandQueue.Kind.QUERY,
				(store) -> CompletableFuture.failedFuture(new IllegalStateException("connection lost"))))
			.isCompletedExceptionally();
	}

	@Test
	void unsentCommandDoesNotStartOutage() {
		this.outageTracker.recordFailure("a", new CommandNotSentException("no connection", null, false));
		assertThat(this.outageTracker.longestOutage()).isNull();
	}

	@Test
	void exceptionIncludesStartAndCauseOfOutage() {
		this.outageTracker.recordFailure("a", new IllegalStateException("reset by peer"));
		assertThat(this.outageTracker.createException("a", null)).isInstanceOf(LockStoreUnavailableException.class)
			.hasMessageMatching(
					"Key 'a' is unavailable: the stub store has been failing since .+Z" + " \\(reset by peer\\)");
	}

}
