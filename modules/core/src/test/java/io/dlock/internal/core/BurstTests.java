package io.dlock.internal.core;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.IntStream;

import io.dlock.Lease;
import io.dlock.LockStoreUnavailableException;
import io.dlock.internal.core.StubLockStore.Acquire;
import io.dlock.internal.core.StubLockStore.Command;
import io.dlock.internal.core.StubLockStore.Release;
import io.dlock.internal.core.StubLockStore.Renew;
import io.dlock.internal.store.AcquireResult;
import io.dlock.internal.store.CommandRejectedException;
import io.dlock.internal.store.RowContentionException;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for more calls than the {@link CommandQueue} sends at a time.
 */
class BurstTests {

	private static final int LIMIT = CommandQueue.MAX_IN_FLIGHT;

	private static final int CALLS = 4 * LIMIT;

	private static final Duration SECOND = Duration.ofSeconds(1);

	private static final Duration COMMAND_TIMEOUT = RegistryFixture.SETTINGS.commandTimeout();

	private final RegistryFixture fixture = new RegistryFixture();

	private final ManualTimer time = this.fixture.time;

	@Test
	void acquisitionsAreLimitedAndSentInOrder() {
		List<CompletableFuture<Lease>> calls = burst(this.fixture::acquire);
		List<String> keys = new ArrayList<>();
		while (keys.size() < CALLS) {
			List<Acquire> batch = sent(Acquire.class);
			assertThat(batch).hasSize(LIMIT);
			batch.forEach((command) -> keys.add(command.id().key()));
			batch.forEach((command) -> command.granted(100));
		}
		assertThat(keys).isEqualTo(burst((key) -> key));
		assertThat(calls).allMatch((call) -> call.join().isValid());
	}

	@Test
	void callerDoesNotOvertakeBacklogBeforeTimerHasSentIt() {
		burst(this.fixture::acquire);
		sent(Acquire.class).forEach((command) -> command.granted(100));
		this.fixture.addWaiter("late");
		assertThat(respondToAll()).last()
			.isInstanceOfSatisfying(Acquire.class, (last) -> assertThat(last.id().key()).isEqualTo("late"));
	}

	@Test
	void queuedCommandsOfAllKindsAreCountedUntilTheyAreSent() {
		assertThat(this.fixture.registry.countQueuedCommands()).isZero();
		releaseBurst();
		assertThat(this.fixture.registry.countQueuedCommands()).isEqualTo(CALLS - LIMIT);
		burst(this.fixture::acquire);
		assertThat(this.fixture.registry.countQueuedCommands()).isEqualTo(2 * CALLS - LIMIT);
		respondToAll();
		assertThat(this.fixture.registry.countQueuedCommands()).isZero();
	}

	@Test
	void queriesAreLimited() {
		List<CompletableFuture<String>> responses = new ArrayList<>();
		burst((key) -> this.fixture.registry.session(key).sendWithRetry(key, CommandQueue.Kind.QUERY, (store) -> {
			responses.add(new CompletableFuture<>());
			return responses.get(responses.size() - 1);
		}));
		assertThat(responses).hasSize(LIMIT);
		responses.get(0).complete("free");
		this.time.advance(Duration.ZERO);
		assertThat(responses).hasSize(LIMIT + 1);
	}

	@Test
	void listingsAreLimited() {
		this.fixture.store.status = new CompletableFuture<>();
		List<CompletableFuture<?>> calls = burst((key) -> this.fixture.registry.listLocks(1).toCompletableFuture());
		assertThat(this.fixture.store.status.getNumberOfDependents()).isEqualTo(4);
		this.fixture.store.status.complete(null);
		this.time.advance(Duration.ZERO);
		assertThat(calls).allSatisfy((call) -> assertThat(call).isCompleted());
	}

	@Test
	void renewalOvertakesWaitingReleasesAndAcquisitions() {
		this.fixture.addWaiter("leader");
		releaseBurst();
		burst(this.fixture::acquire);
		this.time.advance(Duration.ofSeconds(4));
		assertThat(sent(Command.class)).hasSize(LIMIT + 1).last().isInstanceOf(Renew.class);
	}

	@Test
	void acquisitionsYieldToRenewalsButDoNotStarve() {
		this.fixture.addWaiter("a");
		burst(this.fixture::acquire);
		respondToAll();
		this.time.advance(Duration.ofSeconds(4));
		assertThat(sent(Renew.class)).hasSize(CommandQueue.MAX_RENEWALS_IN_FLIGHT);
		burst((key) -> this.fixture.acquire("other:" + key));
		assertThat(sent(Acquire.class)).hasSize(CommandQueue.MAX_IN_FLIGHT_BEHIND_RENEWALS);
	}

	@Test
	void renewalsAreLimitedAndSkipLeasesThatWereReleasedMeanwhile() {
		List<CompletableFuture<Lease>> leases = new ArrayList<>(burst(this.fixture::acquire));
		leases.addAll(burst((key) -> this.fixture.acquire("other:" + key)));
		respondToAll();
		this.time.advance(Duration.ofSeconds(4));
		leases.forEach(this.fixture::release);
		assertThat(respondToAll()).filteredOn(Renew.class::isInstance).hasSize(CommandQueue.MAX_RENEWALS_IN_FLIGHT);
	}

	/** Each batch visits all locks, so a batch per lock would have a quadratic cost. */
	@Test
	void failedRenewalsAreRetriedInBatches() {
		burst(this.fixture::acquire);
		respondToAll();
		this.time.advance(Duration.ofSeconds(4));
		for (Renew renewal : sent(Renew.class)) {
			renewal.failNotSent();
			this.time.suspend(Duration.ofNanos(20_000));
		}
		int batches = 0;
		for (int millis = 0; millis < 250; millis++) {
			this.time.advance(Duration.ofMillis(1));
			batches += sent(Renew.class).isEmpty() ? 0 : 1;
		}
		assertThat(batches).isBetween(1, 2);
	}

	@Test
	void validityAndAgeAreMeasuredWhenRequestIsSent() {
		List<CompletableFuture<Lease>> calls = burst(this.fixture::acquire);
		this.time.advance(SECOND);
		sent(Acquire.class).get(0).granted(100);
		Acquire delayed = sent(Acquire.class).get(0);
		this.time.advance(SECOND);
		delayed.granted(100);
		assertThat(delayed.request().waited()).isEqualTo(SECOND);
		assertThat(calls.get(LIMIT).join().remaining()).isEqualTo(Duration.ofSeconds(8));
	}

	@Test
	void acquisitionDoesNotOvertakeRelease() {
		releaseBurst();
		this.fixture.addWaiter("item:" + (CALLS - 1));
		assertThat(respondToAll()).hasSize(CALLS + 1).last().isInstanceOf(Acquire.class);
	}

	@Test
	void releaseWithMinHoldOvertakesPlainReleases() {
		CompletableFuture<Optional<Lease>> job = this.fixture.acquire("job", Duration.ofMinutes(1));
		releaseBurst();
		assertThat(job.join().orElseThrow().releaseAsync()).isNotDone();
		assertThat(sent(Release.class)).hasSize(LIMIT + 1).last().matches((last) -> last.id().key().equals("job"));
	}

	@Test
	void notifiedWaiterOvertakesNewAcquisitions() {
		this.fixture.addWaiter("a");
		Acquire request = this.fixture.nextAcquire();
		request.queued(RegistryFixture.TTL);
		burst(this.fixture::acquire);
		this.fixture.store.listener().changed(request.id());
		assertThat(sent(Acquire.class)).hasSize(LIMIT + 1).last().matches((last) -> last.id().equals(request.id()));
	}

	@Test
	void callThatIsCancelledBeforeItsTurnSendsNothing() {
		burst(this.fixture::acquire);
		this.fixture.acquire("a").cancel(false);
		assertThat(this.fixture.events).containsExactly("failed a INTERRUPTED");
		assertThat(respondToAll()).hasSize(CALLS);
		assertThat(this.fixture.keysInUse()).isEqualTo(CALLS);
	}

	@Test
	void timedCallsTimeOutWithoutReportingOutage() {
		burst(this.fixture::acquire);
		Duration timeout = Duration.ofSeconds(3);
		List<CompletableFuture<? extends Optional<?>>> calls = List.of(this.fixture.tryAcquire("b", timeout),
				SharedLeases.request(this.fixture.registry, 1, timeout),
				SharedLeases.request(this.fixture.registry, 1, timeout));
		grantOnePerSecond(3);
		assertThat(calls).allSatisfy((call) -> assertThat(call).isCompletedWithValueMatching(Optional::isEmpty));
		assertThat(this.fixture.registry.isAvailable()).isTrue();
	}

	@Test
	void requestThatIsSentJustBeforeItsTimeoutAwaitsItsResponse() {
		List<CompletableFuture<Optional<Lease>>> calls = burst((key) -> this.fixture.tryAcquire(key, COMMAND_TIMEOUT));
		this.time.advance(SECOND);
		sent(Acquire.class).forEach((command) -> command.granted(100));
		this.time.advance(SECOND);
		respondToAll();
		assertThat(calls).filteredOn((call) -> call.join().isPresent()).hasSize(2 * LIMIT);
	}

	@Test
	void pollingWaiterTimesOutWithoutWaitingForBacklog() {
		CompletableFuture<Optional<Lease>> call = this.fixture.tryAcquire("a", SECOND);
		Acquire request = this.fixture.nextAcquire();
		request.result().complete(new AcquireResult.Queued("other", RegistryFixture.TTL, 1, false));
		releaseBurst();
		this.time.advance(SECOND);
		assertThat(call).isCompletedWithValue(Optional.empty());
		assertThat(respondToAll()).last()
			.isInstanceOfSatisfying(Release.class, (release) -> assertThat(release.id()).isEqualTo(request.id()));
	}

	@Test
	void tryAcquireWaitsForItsTurnWhileStoreResponds() {
		burst(this.fixture::acquire);
		CompletableFuture<Optional<Lease>> call = this.fixture.tryAcquire("a");
		grantOnePerSecond(5);
		respondToAll();
		assertThat(call).isCompletedWithValueMatching(Optional::isPresent);
	}

	@Test
	void tryAcquireFailsAfterCommandTimeoutWhenStoreHangs() {
		List<CompletableFuture<Optional<Lease>>> calls = burst(this.fixture::tryAcquire);
		this.time.advance(COMMAND_TIMEOUT);
		calls.forEach(BurstTests::assertUnavailable);
	}

	@Test
	void backlogDoesNotHideFailureOfOwnRequest() {
		List<CompletableFuture<?>> calls = List.of(this.fixture.tryAcquire("a"), this.fixture.tryAcquire("b", SECOND));
		sent(Acquire.class)
			.forEach((command) -> command.result().completeExceptionally(new RowContentionException("locked row")));
		burst(this.fixture::acquire);
		grantOnePerSecond(2);
		calls.forEach(BurstTests::assertUnavailable);
	}

	@Test
	void timedCallReportsOutageThatBeganDuringBurst() {
		burst(this.fixture::acquire);
		CompletableFuture<Optional<Lease>> call = this.fixture.tryAcquire("a", Duration.ofMillis(2500));
		grantOnePerSecond(2);
		this.fixture.store.available = false;
		this.fixture.store.listener().disconnected(new IllegalStateException("connection lost"));
		this.time.advance(Duration.ofMillis(500));
		assertUnavailable(call);
	}

	@Test
	void waitingReleasesReturnWithFirstTimeoutAndAreRetried() {
		List<CompletableFuture<Void>> calls = releaseBurst();
		this.time.advance(COMMAND_TIMEOUT);
		sent(Release.class).forEach(Release::timeOut);
		this.time.advance(Duration.ZERO);
		assertThat(calls).allMatch(CompletableFuture::isDone);
		this.time.advance(SECOND);
		assertThat(respondToAll()).hasSize(CALLS);
	}

	@Test
	void rejectionOfOneKeyDoesNotFailWaitingCommands() {
		List<CompletableFuture<Void>> calls = releaseBurst();
		sent(Release.class).get(0).result().completeExceptionally(new CommandRejectedException("NOPERM"));
		this.time.advance(Duration.ZERO);
		assertThat(calls).filteredOn(CompletableFuture::isDone).hasSize(1);
	}

	@Test
	void hangingServerDoesNotDelayOtherServers() {
		this.fixture.store.servers = (key) -> key.startsWith("item:") ? "hanging" : "healthy";
		burst(this.fixture::acquire);
		assertThat(sent(Acquire.class)).hasSize(LIMIT);
		this.fixture.addWaiter("a");
		assertThat(this.fixture.nextAcquire().id().key()).isEqualTo("a");
	}

	@Test
	void retriesDoNotDelayOtherTimerTasks() {
		burst(this.fixture::acquire);
		for (int i = 0; i < CALLS / LIMIT; i++) {
			sent(Acquire.class).forEach(Acquire::failNotSent);
		}
		List<Acquire> sentFirst = new ArrayList<>();
		this.time.schedule(RegistrySettings.RETRY_DELAY_NANOS,
				() -> sentFirst.addAll(this.fixture.store.drain(Acquire.class)));
		this.time.advance(SECOND);
		assertThat(sentFirst).isEmpty();
		assertThat(respondToAll()).hasSize(CALLS);
	}

	@Test
	void shutdownInspectsOnlyOpenHandlesOfWaitingThread() {
		List<CompletableFuture<Lease>> leases = burst(this.fixture::acquire);
		respondToAll();
		List<LeaseHandle> owned = leases.stream()
			.limit(3)
			.map((lease) -> ((LeaseHandle) lease.join()).ownedByCurrentThread())
			.toList();
		owned.get(1).discard();
		owned.get(2).detachFromThread();
		List<String> inspected = new ArrayList<>();
		SharedLeases.enqueue(this.fixture.registry, 1, SECOND).isNestedIn((lease) -> !inspected.add(lease.key()));
		assertThat(inspected).containsExactly("item:0");
	}

	@Test
	void waitingCommandsFollowTheirKeysToAnotherServer() {
		burst(this.fixture::acquire);
		this.fixture.addWaiter("a");
		this.fixture.store.servers = (key) -> key.startsWith("item:") ? "hanging" : "healthy";
		sent(Acquire.class).get(0).granted(100);
		assertThat(sent(Acquire.class)).hasSize(LIMIT + 1).last().matches((last) -> last.id().key().equals("a"));
	}

	@Test
	void stopCompletesWaitingCalls() {
		List<CompletableFuture<Void>> releases = releaseBurst();
		List<CompletableFuture<Lease>> acquisitions = burst(this.fixture::acquire);
		this.fixture.registry.stop(Duration.ZERO, Duration.ZERO);
		sent(Command.class).forEach(Command::failNotSent);
		assertThat(releases).allMatch(CompletableFuture::isDone);
		assertThat(acquisitions).allMatch(CompletableFuture::isCompletedExceptionally);
	}

	/** The timer thread may still be running a retry when the registry stops. */
	@Test
	void commandThatIsQueuedAfterCloseGetsItsTurnWithoutTimer() {
		RegistrySession session = this.fixture.registry.session("a");
		StoreClient client = new StoreClient(this.fixture.store, "me");
		CommandTimeouts timeouts = new CommandTimeouts(client, RegistryFixture.SETTINGS, this.time,
				session.initialConnect(), session.outageTracker());
		CommandQueue commands = new CommandQueue(client, timeouts, this.time);
		commands.close();
		List<CommandQueue.Turn> turns = new ArrayList<>();
		commands.submitRetry("a", CommandQueue.Kind.RELEASE, turns::add);
		assertThat(turns).hasSize(1);
	}

	private static <T> List<T> burst(Function<String, T> call) {
		return IntStream.range(0, CALLS).mapToObj((i) -> call.apply("item:" + i)).toList();
	}

	private List<CompletableFuture<Void>> releaseBurst() {
		List<CompletableFuture<Lease>> leases = burst(this.fixture::acquire);
		respondToAll();
		return leases.stream().map((lease) -> lease.join().releaseAsync()).toList();
	}

	/** Returns the commands that have been sent since the previous call. */
	private <C extends Command> List<C> sent(Class<C> type) {
		this.time.advance(Duration.ZERO);
		return this.fixture.store.drain(type);
	}

	private void grantOnePerSecond(int seconds) {
		for (int i = 0; i < seconds; i++) {
			this.fixture.nextAcquire().granted(100);
			this.time.advance(SECOND);
		}
	}

	/** Accepts commands until none is left, and returns them in order. */
	private List<Command> respondToAll() {
		List<Command> all = new ArrayList<>();
		for (List<Command> batch = sent(Command.class); !batch.isEmpty(); batch = sent(Command.class)) {
			all.addAll(batch);
			batch.forEach(BurstTests::accept);
		}
		return all;
	}

	private static void accept(Command command) {
		if (command instanceof Acquire acquire) {
			acquire.granted(100);
		}
		else if (command instanceof Renew renew) {
			renew.renewed();
		}
		else {
			((Release) command).confirmed();
		}
	}

	private static void assertUnavailable(CompletableFuture<?> call) {
		assertThat(call).failsWithin(Duration.ZERO)
			.withThrowableThat()
			.withCauseInstanceOf(LockStoreUnavailableException.class);
	}

}
