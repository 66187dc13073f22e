package io.dlock.internal.core;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

import io.dlock.LockKind;
import io.dlock.LockRegistryClosedException;
import io.dlock.LockStoreUnavailableException;
import io.dlock.internal.store.AcquireResult;
import io.dlock.internal.store.memory.InMemoryLockStore;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests for {@link SharedWaiterQueue}.
 */
class SharedWaiterQueueTests {

	private static final int READER = SharedLeases.READER;

	private static final int MAX_REQUESTS = SharedWaiterQueue.MAX_REQUESTS;

	private static final Duration LONG = Duration.ofHours(1);

	private static final Duration SHORT = Duration.ofSeconds(1);

	private final RegistryFixture fixture = new RegistryFixture();

	// The cost of waiting

	@Test
	void onlyOneRequestPerPermitIsSentAndResent() {
		request(1000, 3, LONG);
		assertThat(queueRequests()).hasSize(3);
		assertThat(this.fixture.keysInUse()).as("three state machines and the queue").isEqualTo(4);
		this.fixture.time.advance(RegistryFixture.TTL.dividedBy(3));
		assertThat(queueRequests()).hasSize(3);
	}

	@Test
	void anyNumberOfReadersHoldTogetherWithBoundedRequests() {
		List<CompletableFuture<Optional<LeaseState>>> readers = request(10 * MAX_REQUESTS, READER, LONG);
		for (int round = 0; round < 10; round++) {
			assertThat(sentRequests()).hasSize(MAX_REQUESTS).allSatisfy((request) -> request.granted(100));
		}
		assertThat(readers).allMatch(this::isAcquired);
		assertThat(this.fixture.events).allMatch((event) -> event.startsWith("acquired"));
	}

	@Test
	void lateRequestCarriesAgeOfItsWaiter() {
		request(2, 1, LONG);
		StubLockStore.Acquire first = this.fixture.nextAcquire();
		this.fixture.time.advance(SHORT);
		first.granted(100);
		assertThat(this.fixture.nextAcquire().request().waited()).isEqualTo(SHORT);
	}

	@Test
	void waitersWithDifferentLimitsAreSubmittedInOrderOfArrival() {
		request(1, 5, LONG);
		request(1, 1, LONG);
		request(2, READER, LONG);
		List<StubLockStore.Acquire> first = sentRequests();
		assertThat(first).extracting((each) -> each.request().limit()).containsExactly(5);
		first.get(0).granted(100);
		assertThat(sentRequests()).extracting((each) -> each.request().limit()).containsExactly(1, READER, READER);
	}

	@Test
	void queueIsRemovedWithItsLastWaiter() {
		List<CompletableFuture<Optional<LeaseState>>> waiters = request(2, 1, LONG);
		queueRequests();
		waiters.get(1).cancel(false);
		assertThat(this.fixture.store.isIdle()).isTrue();
		waiters.get(0).cancel(false);
		this.fixture.nextRelease().confirmed();
		assertThat(this.fixture.keysInUse()).isZero();
		assertThat(this.fixture.time.tasks()).isZero();
	}

	@Test
	void instancesAreServedInOrderOfArrivalRegardlessOfTheirBacklog() {
		ManualTimer time = new ManualTimer();
		InMemoryLockStore store = new InMemoryLockStore(time::nanoTime);
		List<DefaultLockRegistry> instances = Stream
			.generate(() -> new DefaultLockRegistry(store.forAnotherInstance(), RegistryFixture.SETTINGS, List.of(),
					() -> time, SameThreadExecutor::new, new Random()))
			.limit(3)
			.toList();
		instances.forEach(DefaultLockRegistry::start);
		List<CompletableFuture<Optional<LeaseState>>> waiters = new ArrayList<>();
		for (int i = 0; i < 240; i++) { // Ten of every twelve belong to the last
										// instance.
			waiters.add(SharedLeases.request(instances.get(Math.min(i % 12, 2)), 2, LONG));
			time.advance(Duration.ofMillis(1));
		}
		assertThat(instances.get(0).describe("a").waiters()).hasSize(3 * 2);
		for (CompletableFuture<Optional<LeaseState>> waiter : waiters) {
			assertThat(waiter).matches(this::isAcquired);
			waiter.join().orElseThrow().release();
		}
	}

	// What a locally queued waiter reports

	@Test
	void eventsHaveHolderAndPositionOnceStoreHasReportedThem() {
		request(3, 2, LONG);
		List<StubLockStore.Acquire> requests = sentRequests();
		assertThat(this.fixture.events).isEmpty();
		queueAt(requests.get(0), 5);
		queueAt(requests.get(1), 8);
		request(1, 2, LONG);
		assertThat(this.fixture.events).containsExactlyInAnyOrder("listening a behind writer at 5",
				"listening a behind writer at 8", "listening a behind writer at 7", "listening a behind writer at 10");
		assertThat(this.fixture.registry.describe(10).awaited())
			.containsExactly(new InstanceStatus.AwaitedLock("a", LockKind.SEMAPHORE, 2, 4, "writer", 5));
	}

	// Calls that do not wait

	@Test
	void callThatDoesNotWaitFailsBehindLocalWaiter() {
		request(2, 1, LONG);
		queueRequests();
		assertThat(request(1, Duration.ZERO)).isCompletedWithValue(Optional.empty());
		assertThat(this.fixture.events).endsWith("failed a HELD");
		assertThat(this.fixture.store.isIdle()).isTrue();
	}

	@Test
	void callThatDoesNotWaitFollowsLocalWaitersWhileKeyMayBeFree() {
		request(MAX_REQUESTS + 1, READER, LONG);
		CompletableFuture<Optional<LeaseState>> attempt = request(READER, Duration.ZERO);
		assertThat(sentRequests()).hasSize(MAX_REQUESTS).allSatisfy((request) -> request.granted(100));
		assertThat(this.fixture.nextAcquire().request().waited()).isNotNull();
		this.fixture.nextAcquire().granted(100);
		assertThat(attempt).matches(this::isAcquired);
	}

	@Test
	void concurrentCallsThatDoNotWaitAllReachStore() {
		List<CompletableFuture<Optional<LeaseState>>> attempts = request(100, 100, Duration.ZERO);
		assertThat(sentRequests()).hasSize(100).allSatisfy((request) -> request.granted(100));
		assertThat(attempts).allMatch(this::isAcquired);
	}

	// Timeouts, interrupts, outages and shutdown

	@Test
	void localWaiterTimesOutWithoutCommand() {
		request(1, 1, LONG);
		CompletableFuture<Optional<LeaseState>> local = request(1, SHORT);
		queueRequests();
		this.fixture.time.advance(SHORT);
		assertThat(local).isCompletedWithValue(Optional.empty());
		assertThat(this.fixture.events).endsWith("failed a TIMED_OUT");
		assertThat(this.fixture.store.isIdle()).isTrue();
	}

	@Test
	void waiterThatIsSubmittedJustBeforeItsTimeoutStaysForResponse() {
		CompletableFuture<Optional<LeaseState>> first = request(1, LONG);
		CompletableFuture<Optional<LeaseState>> second = request(1, SHORT);
		queueRequests();
		first.cancel(false);
		this.fixture.nextRelease().confirmed();
		this.fixture.time.advance(SHORT);
		this.fixture.nextAcquire().granted(100);
		assertThat(second).matches(this::isAcquired);
	}

	@ParameterizedTest
	@CsvSource({ "1, 0", "1, 1", "1, 3", READER + ", 1", READER + ", 3" })
	void backlogTimesOutWhileStoreGrantsEarlierRequests(int limit, int timeoutSeconds) {
		Duration timeout = Duration.ofSeconds(timeoutSeconds);
		List<CompletableFuture<Optional<LeaseState>>> backlog = request(6 * MAX_REQUESTS, limit, timeout.plusMillis(1));
		CompletableFuture<Optional<LeaseState>> last = request(limit, timeout);
		for (int round = 0; round < 4; round++) {
			this.fixture.time.advance(Duration.ofMillis(800));
			this.fixture.store.drain(StubLockStore.Acquire.class).forEach((request) -> request.granted(100));
		}
		assertThat(last).isCompletedWithValue(Optional.empty());
		assertThat(backlog).allSatisfy((waiter) -> assertThat(waiter).isCompleted());
	}

	@Test
	void backlogOfReadersDoesNotMakeReadLockAppearHeld() {
		request(6 * MAX_REQUESTS, READER, LONG);
		CompletableFuture<Optional<LeaseState>> attempt = request(READER, Duration.ZERO);
		for (int round = 0; round < 4; round++) {
			this.fixture.time.advance(Duration.ofMillis(800));
			this.fixture.store.drain(StubLockStore.Acquire.class).forEach((request) -> request.granted(100));
		}
		assertThat(attempt).matches(this::isAcquired);
	}

	@Test
	void backlogReportsOutageOneCommandTimeoutAfterLastResponse() {
		request(1, 1, LONG);
		List<CompletableFuture<Optional<LeaseState>>> backlog = request(10, 1, SHORT);
		this.fixture.time.advance(SHORT.dividedBy(2));
		this.fixture.nextAcquire().granted(100);
		this.fixture.time.advance(RegistryFixture.SETTINGS.commandTimeout());
		assertFailed(backlog, LockStoreUnavailableException.class);
	}

	@Test
	void interruptRemovesLocalWaiter() {
		request(1, 1, LONG);
		queueRequests();
		this.fixture.nextEventAction = (event) -> Thread.currentThread().interrupt();
		assertThatExceptionOfType(InterruptedException.class)
			.isThrownBy(() -> SharedLeases.enqueue(this.fixture.registry, 1, LONG).await(true));
		assertThat(this.fixture.events).endsWith("failed a INTERRUPTED");
		assertThat(this.fixture.registry.describe(10).awaited()).extracting(InstanceStatus.AwaitedLock::waiters)
			.containsExactly(1);
	}

	@Test
	void timeoutDuringOutageReportsUnavailableStore() {
		request(1, 1, LONG);
		CompletableFuture<Optional<LeaseState>> local = request(1, Duration.ofSeconds(5));
		queueRequests();
		this.fixture.disconnectFor(Duration.ofSeconds(4));
		CompletableFuture<Optional<LeaseState>> attempt = request(1, Duration.ZERO);
		this.fixture.disconnectFor(Duration.ofSeconds(3));
		assertFailed(List.of(local, attempt), LockStoreUnavailableException.class);
	}

	@Test
	void timeoutAfterOutageIsOrdinary() {
		request(1, 1, LONG);
		CompletableFuture<Optional<LeaseState>> local = request(1, SHORT);
		this.fixture.nextAcquire().timeOut();
		this.fixture.time.advance(Duration.ofNanos(RegistrySettings.RETRY_DELAY_NANOS));
		queueRequests();
		this.fixture.time.advance(SHORT);
		assertThat(local).isCompletedWithValue(Optional.empty());
	}

	@Test
	void allWaitersGiveUpTogetherAfterOutageOfOneTtl() {
		List<CompletableFuture<Optional<LeaseState>>> waiters = request(100, 1, LONG);
		this.fixture.store.available = false;
		this.fixture.nextAcquire().timeOut();
		this.fixture.disconnectFor(RegistryFixture.TTL.minus(SHORT));
		assertThat(waiters).noneMatch(CompletableFuture::isDone);
		this.fixture.time.advance(SHORT.multipliedBy(2));
		this.fixture.nextAcquire().timeOut();
		assertFailed(waiters, LockStoreUnavailableException.class);
	}

	@Test
	void deniedRequestFailsAllWaiters() {
		List<CompletableFuture<Optional<LeaseState>>> waiters = request(100, 1, LONG);
		this.fixture.nextAcquire().deny();
		assertFailed(waiters, LockStoreUnavailableException.class);
	}

	@Test
	void shutdownCancelsAllWaitersWithoutSubmittingAny() {
		List<CompletableFuture<Optional<LeaseState>>> waiters = request(100, 1, LONG);
		queueRequests();
		this.fixture.registry.session("a").locks().rejectWaiters((waiter) -> true);
		assertFailed(waiters, LockRegistryClosedException.class);
		this.fixture.nextRelease().confirmed();
		assertThat(this.fixture.store.isIdle()).isTrue();
	}

	@Test
	void waiterThatShutdownRejectsIsNotQueued() {
		request(2, 1, LONG);
		queueRequests();
		this.fixture.registry.session("a").locks().rejectWaiters((waiter) -> waiter.definition().limit() == 2);
		assertFailed(request(1, 2, LONG), LockRegistryClosedException.class);
	}

	@Test
	void waitLimitOfShutdownAppliesToLocalWaiters() {
		List<CompletableFuture<Optional<LeaseState>>> old = request(100, 1, LONG);
		queueRequests();
		this.fixture.time.advance(SHORT.multipliedBy(2));
		CompletableFuture<Optional<LeaseState>> young = request(1, LONG);
		this.fixture.registry.session("a").locks().limitWaits(SHORT.toNanos());
		assertFailed(old, LockRegistryClosedException.class);
		this.fixture.nextAcquire().granted(100);
		assertThat(young).matches(this::isAcquired);
	}

	private CompletableFuture<Optional<LeaseState>> request(int limit, Duration timeout) {
		return SharedLeases.request(this.fixture.registry, limit, timeout);
	}

	private List<CompletableFuture<Optional<LeaseState>>> request(int count, int limit, Duration timeout) {
		return Stream.generate(() -> request(limit, timeout)).limit(count).toList();
	}

	private List<StubLockStore.Acquire> sentRequests() {
		List<StubLockStore.Acquire> requests = new ArrayList<>();
		while (!this.fixture.store.isIdle()) {
			requests.add(this.fixture.nextAcquire());
		}
		return requests;
	}

	private List<StubLockStore.Acquire> queueRequests() {
		List<StubLockStore.Acquire> requests = sentRequests();
		requests.forEach((request) -> request.queued(RegistryFixture.TTL));
		return requests;
	}

	private void queueAt(StubLockStore.Acquire request, int position) {
		request.result().complete(new AcquireResult.Queued("writer", RegistryFixture.TTL, position, true));
	}

	private boolean isAcquired(CompletableFuture<Optional<LeaseState>> waiter) {
		return waiter.getNow(Optional.empty()).isPresent();
	}

	private void assertFailed(List<CompletableFuture<Optional<LeaseState>>> waiters, Class<? extends Throwable> type) {
		assertThat(waiters).allSatisfy((
				waiter) -> assertThat(waiter).failsWithin(Duration.ZERO).withThrowableThat().withCauseInstanceOf(type));
	}

}
