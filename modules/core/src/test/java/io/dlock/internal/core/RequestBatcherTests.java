package io.dlock.internal.core;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;

import io.dlock.LockOptions;
import io.dlock.LockStoreUnavailableException;
import io.dlock.LockTimeoutException;
import io.dlock.internal.core.StubLockStore.Acquire;
import io.dlock.internal.core.StubLockStore.Release;
import io.dlock.testing.Timing;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for the requests with which a {@link RequestBatcher} acquires several locks.
 */
class RequestBatcherTests {

	private static final Duration TIMEOUT = Duration.ofSeconds(5);

	private final RegistryFixture fixture = new RegistryFixture();

	@Test
	void freeLocksAreRequestedTogetherAndReportedInOrder() {
		CompletableFuture<Admission> group = acquire(TIMEOUT, "c", "a", "b");
		List<Acquire> requests = requests("a", "b", "c");
		requests.reversed().forEach((request) -> request.granted(1));
		assertThat(group.join().keys()).isEqualTo("a, b, c");
		assertThat(this.fixture.events).containsExactly("acquired a 1", "acquired b 1", "acquired c 1");
		assertThat(this.fixture.store.isIdle()).isTrue();
	}

	@Test
	void freeReadLocksAreRequestedTogether() {
		CompletableFuture<Admission> group = new LockRequest(
				Stream.of("a", "b").map((key) -> this.fixture.registry.obtainReadWriteLock(key).readLock()).toList(),
				TIMEOUT)
			.acquireAsync(List.of());
		requests("a", "b").forEach((request) -> request.granted(1));
		assertThat(group.join().keys()).isEqualTo("a, b");
	}

	@Test
	void lockBehindBusyOneIsGivenBackWithoutEvent() {
		CompletableFuture<Admission> group = acquire(TIMEOUT, "a", "b", "c");
		List<Acquire> requests = requests("a", "b", "c");
		requests.get(2).granted(1);
		requests.get(1).held();
		assertThat(this.fixture.nextRelease().id()).isEqualTo(requests.get(2).id());
		requests.get(0).granted(1);
		requests("b").getFirst().queued(Duration.ofSeconds(1));
		assertThat(this.fixture.events).containsExactly("acquired a 1", "listening b behind other at 1");
		this.fixture.time.advance(Duration.ofMillis(1100));
		requests("b").getFirst().granted(2);
		requests("c").getFirst().granted(2);
		assertThat(group.join().keys()).isEqualTo("a, b, c");
	}

	@Test
	void lockThatIsLostBeforeItsTurnIsRequestedAgainWithoutEvent() {
		CompletableFuture<Admission> group = acquire(TIMEOUT, "a", "b");
		List<Acquire> requests = requests("a", "b");
		requests.get(1).granted(1);
		this.fixture.registry.session("b").locks().leases().forEach((lease) -> lease.reportStaleToken(2));
		requests.get(0).granted(1);
		this.fixture.nextRelease().confirmed();
		requests("b").getFirst().granted(3);
		assertThat(group.join().keys()).isEqualTo("a, b");
		assertThat(this.fixture.events).containsExactly("acquired a 1", "acquired b 3");
	}

	@Test
	void locksAreGivenBackWhenFirstOneIsBusy() {
		var _ = acquire(TIMEOUT, "a", "b");
		List<Acquire> requests = requests("a", "b");
		requests.get(1).granted(1);
		requests.get(0).queued(Duration.ofSeconds(9));
		assertThat(this.fixture.nextRelease().id()).isEqualTo(requests.get(1).id());
		assertThat(this.fixture.events).containsExactly("listening a behind other at 1");
	}

	@Test
	void lockThatIsFoundBusyInItsTurnIsAwaited() {
		var _ = acquire(TIMEOUT, "a", "b", "c");
		List<Acquire> requests = requests("a", "b", "c");
		requests.get(0).granted(1);
		requests.get(2).granted(1);
		requests.get(1).held();
		requests("b").getFirst().queued(Duration.ofSeconds(9));
		assertThat(this.fixture.nextRelease().id()).isEqualTo(requests.get(2).id());
		assertThat(this.fixture.events).containsExactly("acquired a 1", "listening b behind other at 1");
	}

	@Test
	void nothingIsRequestedBehindLockThatThisInstanceHolds() {
		this.fixture.addWaiter("b");
		requests("b").getFirst().granted(1);
		var _ = acquire(TIMEOUT, "a", "b", "c");
		requests("a").getFirst().granted(1);
		assertThat(this.fixture.store.isIdle()).isTrue();
	}

	@Test
	void requestThatDoesNotWaitKeepsToTheOrder() {
		var _ = acquire(Duration.ZERO, "a", "b");
		requests("a").getFirst().granted(1);
		requests("b");
	}

	@Test
	void locksAreGivenBackWhenEarlierRequestFails() {
		var _ = acquire(TIMEOUT, "a", "b");
		List<Acquire> requests = requests("a", "b");
		requests.get(1).granted(1);
		requests.get(0).timeOut();
		assertThat(this.fixture.nextRelease().id()).isEqualTo(requests.get(1).id());
	}

	@Test
	void outageEndsRequestAtItsTimeout() {
		CompletableFuture<Admission> group = acquire(TIMEOUT, "a", "b");
		requests("a", "b").getFirst().granted(1);
		this.fixture.time.advance(TIMEOUT);
		this.fixture.store.drain(Release.class).forEach(Release::confirmed);
		assertThat(group.exceptionNow()).isInstanceOf(LockStoreUnavailableException.class);
	}

	@Test
	void cancellationLeavesNothingBehind() {
		CompletableFuture<Admission> group = acquire(TIMEOUT, "a", "b", "c");
		List<Acquire> requests = requests("a", "b", "c");
		requests.get(1).granted(1);
		group.cancel(false);
		requests.forEach((request) -> request.granted(1));
		assertThat(this.fixture.store.drain(Release.class)).extracting(Release::id)
			.containsAll(requests.stream().map(Acquire::id).toList());
		assertThat(this.fixture.keysInUse()).isZero();
		assertThat(this.fixture.events).noneMatch((event) -> event.matches("\\w+ [bc] .*"));
	}

	@Test
	void timeoutNamesHolderAndSetting() {
		CompletableFuture<Admission> group = new LockRequest(List.of(this.fixture.registry.obtain("a")), TIMEOUT,
				LockRequest.TIMEOUT_PROPERTY)
			.acquireAsync(List.of());
		requests("a").getFirst().queued(Duration.ofSeconds(9));
		this.fixture.time.advance(TIMEOUT);
		this.fixture.store.drain(Release.class).forEach(Release::confirmed);
		assertThat(group.exceptionNow()).isInstanceOf(LockTimeoutException.class)
			.hasMessageContainingAll("'a'", "PT5S", "dlock.wait-timeout", "instance 'other'");
	}

	@Test
	void batchAfterBusyLockIsSmall() {
		var _ = acquire(TIMEOUT, IntStream.range(100, 200).mapToObj(String::valueOf).toArray(String[]::new));
		this.fixture.store.drain(Acquire.class).getFirst().queued(Duration.ofSeconds(1));
		this.fixture.time.advance(Duration.ofMillis(1100));
		this.fixture.store.drain(Acquire.class).getFirst().granted(1);
		assertThat(this.fixture.store.drain(Acquire.class)).hasSize(16);
	}

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void maxHoldStartsWhenAllLocksAreHeld(boolean shared) {
		LockOptions options = LockOptions.defaults().withMaxHold(Duration.ofMillis(500));
		CompletableFuture<Admission> group = new LockRequest(Stream.of("a", "b")
			.map((key) -> this.fixture.registry.obtainReadWriteLock(key, options))
			.map((lock) -> shared ? lock.readLock() : lock.writeLock())
			.toList(), TIMEOUT).acquireAsync(List.of());
		List<Acquire> requests = requests("a", "b");
		requests.get(0).granted(1);
		this.fixture.time.advance(Duration.ofSeconds(1));
		requests.get(1).granted(1);
		this.fixture.time.advance(Duration.ofMillis(499));
		assertThat(group).isCompleted();
		assertThat(this.fixture.events).containsExactly("acquired a 1", "acquired b 1");
		this.fixture.time.advance(Duration.ofMillis(2));
		assertThat(this.fixture.events).contains("lost a 1 MAX_HOLD_EXCEEDED", "lost b 1 MAX_HOLD_EXCEEDED");
	}

	@Test
	void largeGroupsQueueFewRequestsAheadOfOtherCallers() {
		for (String group : List.of("a", "b", "c")) {
			var _ = acquire(TIMEOUT, IntStream.range(0, 1000).mapToObj((id) -> group + id).toArray(String[]::new));
		}
		this.fixture.addWaiter("other");
		for (int roundTrip = 0; roundTrip < 2; roundTrip++) {
			this.fixture.store.drain(Acquire.class).forEach((request) -> request.granted(1));
			this.fixture.time.advance(Duration.ofMillis(1));
		}
		assertThat(this.fixture.store.drain(Acquire.class)).anyMatch((request) -> request.id().key().equals("other"));
	}

	/** The wait timeout of a group is measured by the system's clock. */
	@Test
	void freeLocksAreNotRequestedAfterGracePeriod() {
		CompletableFuture<Admission> group = acquire(Duration.ZERO, "a", "b", "c");
		requests("a").getFirst().granted(1);
		Timing.sleep(Duration.ofMillis(2050));
		requests("b").getFirst().granted(1);
		this.fixture.store.drain(Release.class).forEach(Release::confirmed);
		assertThat(group.exceptionNow()).isInstanceOf(LockTimeoutException.class).hasMessageContaining("3 keys");
		assertThat(this.fixture.events).contains("failed c TIMED_OUT");
		assertThat(this.fixture.keysInUse()).isZero();
	}

	private CompletableFuture<Admission> acquire(Duration timeout, String... keys) {
		return new LockRequest(Stream.of(keys).map(this.fixture.registry::obtain).toList(), timeout)
			.acquireAsync(List.of());
	}

	/** Returns the next commands, which must be all and must request the given keys. */
	private List<Acquire> requests(String... keys) {
		List<Acquire> requests = Stream.of(keys).map((_) -> this.fixture.nextAcquire()).toList();
		assertThat(requests).extracting((request) -> request.id().key()).containsExactly(keys);
		assertThat(this.fixture.store.isIdle()).as("Further commands: %s", this.fixture.store).isTrue();
		return requests;
	}

}
