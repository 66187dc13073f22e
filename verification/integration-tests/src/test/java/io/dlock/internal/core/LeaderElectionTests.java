package io.dlock.internal.core;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.function.Consumer;

import io.dlock.Leadership;
import io.dlock.Lease;
import io.dlock.LockedRunnable;
import io.dlock.context.CurrentLock;
import io.dlock.event.LockAcquiredEvent;
import io.dlock.event.LockEvent;
import io.dlock.event.LockLostEvent;
import io.dlock.event.LockReleasedEvent;
import io.dlock.testing.RedisServer;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplications;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.autoconfigure.context.LifecycleAutoConfiguration;
import org.springframework.context.event.EventListener;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests the work of leaders that use event listeners, on two instances.
 */
@Tag("oldest")
@Tag("database")
class LeaderElectionTests {

	private static final String KEY = "imports";

	private static final Duration TTL = Duration.ofSeconds(5);

	/** Long enough for a premature handover on Redis to show. */
	private static final Duration MOMENT = Duration.ofMillis(150);

	@RegisterExtension
	final TestApplications applications = new TestApplications(TTL, Duration.ofSeconds(2));

	private final List<String> work = new CopyOnWriteArrayList<>();

	private final CountDownLatch proceed = new CountDownLatch(1);

	private RedisServer server;

	@BeforeEach
	void startServer() {
		this.server = this.applications.redis();
	}

	@AfterEach
	void unblock() {
		this.proceed.countDown();
	}

	@ParameterizedTest
	@EnumSource
	void nextLeaderStartsAfterStopListenerAndCallsHaveReturned(Ending ending) {
		Candidate first = start("first").lead();
		start("second").follow();
		CountDownLatch finishCall = new CountDownLatch(1);
		CompletableFuture<Void> call = first.callUntil(finishCall);
		first.onStop = () -> {
			this.work.add("first is leader: " + first.leadership.isLeader());
			this.proceed.await();
			// As a listener container does while it drains its consumers.
			inBackground(() -> first.application.locks().obtain("offsets").run(() -> this.work.add("flushed"))).join();
		};
		CompletableFuture<Void> ended = inBackground(() -> ending.action.accept(first));
		awaitLatest("first is leader: false", MOMENT);
		this.proceed.countDown();
		awaitLatest("first stopped", MOMENT);
		finishCall.countDown();
		awaitLatest("second started", Duration.ZERO);
		CompletableFuture.allOf(call, ended).join();
		assertThat(this.work).containsSubsequence("first started", "flushed", "first stopped", "call returned",
				"second started");
	}

	@ParameterizedTest
	@EnumSource(names = { "SHUTDOWN", "CONTEXT_STOP" })
	@Tag("slow")
	void stopListenerCanOutlastTtlAndCommandTimeout(Ending ending) {
		Candidate first = start("first").lead();
		start("second").follow();
		first.onStop = this.proceed::await;
		CompletableFuture<Void> ended = inBackground(() -> ending.action.accept(first));
		awaitLatest("first started", TTL.multipliedBy(2));
		assertThat(ended).isNotDone();
		this.proceed.countDown();
		awaitLatest("second started", Duration.ZERO);
		ended.join();
	}

	@Test
	void shutdownTimeoutInterruptsCallBeforeNextLeaderStarts() {
		Candidate first = start("first", "spring.lifecycle.timeout-per-shutdown-phase=200ms").lead();
		start("second").follow();
		CompletableFuture<Void> call = first.callUntil(this.proceed);
		first.application.close();
		awaitLatest("second started", Duration.ZERO);
		assertThat(call).failsWithin(Duration.ofMinutes(1))
			.withThrowableThat()
			.withCauseInstanceOf(InterruptedException.class);
		assertThat(this.work).containsSubsequence("call returned", "second started");
	}

	@Test
	@Tag("slow")
	void operatorCanForceReleaseTermThatCannotEnd() {
		Candidate first = start("first").lead();
		Candidate second = start("second").follow();
		first.onStop = this.proceed::await;
		first.leadership.resign();
		assertThat(Operator.revoke(second.application.locks(), KEY)).isPresent();
		awaitLatest("second started", Duration.ZERO);
		this.proceed.countDown();
		second.leadership.close();
		awaitLatest("first started", Duration.ZERO);
	}

	@Test
	void failedStartPassesLeadershipOn() {
		Candidate first = start("first");
		first.onStart = () -> {
			this.proceed.await();
			throw new IllegalStateException("The broker is unreachable");
		};
		first.enterStartListener();
		start("second").follow();
		this.proceed.countDown();
		awaitLatest("second started", Duration.ZERO);
		assertThat(this.work).containsExactly("first started", "first stopped", "second started");
	}

	@Test
	void shutdownStopsStartListenerThatIsStillRunning() {
		Candidate first = start("first");
		first.onStart = this.proceed::await;
		first.onStop = this.proceed::countDown;
		first.enterStartListener();
		start("second").follow();
		first.application.close();
		awaitLatest("second started", Duration.ZERO);
		assertThat(this.work).containsExactly("first started", "first stopped", "first stopped", "second started");
	}

	@Test
	@Tag("slow")
	void stopListenerThatClosesContextDoesNotWaitForItself() {
		Candidate first = start("first").lead();
		start("second").follow();
		first.onStop = first.application::close;
		first.leadership.resign();
		await().untilAsserted(() -> assertThat(this.work).contains("first stopped", "second started"));
	}

	private Candidate start(String name, String... properties) {
		String[] settings = (properties.length > 0) ? properties
				: new String[] { "spring.lifecycle.timeout-per-shutdown-phase=2m" };
		TestApplication application = this.applications.start(name,
				this.applications.storeProperties(this.server, settings), Candidate.class);
		Candidate candidate = application.bean(Candidate.class);
		candidate.name = name;
		candidate.application = application;
		candidate.work = this.work;
		return candidate;
	}

	/** Waits until a step is the latest one, and has remained so for the given time. */
	private void awaitLatest(String step, Duration time) {
		await().during(time).untilAsserted(() -> assertThat(this.work).endsWith(step));
	}

	private static CompletableFuture<Void> inBackground(LockedRunnable<? extends Exception> task) {
		CompletableFuture<Void> result = new CompletableFuture<>();
		new Thread(() -> {
			try {
				task.run();
				result.complete(null);
			}
			catch (Throwable ex) {
				result.completeExceptionally(ex);
			}
		}).start();
		return result;
	}

	@SuppressWarnings("ImmutableEnumChecker") // The lambdas are stateless.
	enum Ending {

		SHUTDOWN((leader) -> leader.application.close()),

		CONTEXT_STOP((leader) -> leader.application.context().stop()),

		RESIGN((leader) -> leader.leadership.resign()),

		CLOSE((leader) -> leader.leadership.close()),

		CLOSE_LEASE((leader) -> leader.leadership.lease().orElseThrow().close());

		private final Consumer<Candidate> action;

		Ending(Consumer<Candidate> action) {
			this.action = action;
		}

	}

	@ImportAutoConfiguration(LifecycleAutoConfiguration.class)
	static class Candidate {

		private String name;

		private TestApplication application;

		private List<String> work;

		private Leadership leadership;

		private volatile LockedRunnable<? extends Exception> onStart = () -> {
		};

		private volatile LockedRunnable<? extends Exception> onStop = () -> {
		};

		@EventListener(condition = "#event.key == 'imports'")
		void start(LockAcquiredEvent event) throws Exception {
			this.work.add(this.name + " started");
			this.onStart.run();
		}

		@EventListener(classes = { LockLostEvent.class, LockReleasedEvent.class },
				condition = "#event.key == 'imports'")
		void stop(LockEvent event) throws Exception {
			this.onStop.run();
			this.work.add(this.name + " stopped");
		}

		Candidate lead() {
			this.leadership = Elections.win(this.application.locks(), KEY);
			return this;
		}

		void enterStartListener() {
			this.leadership = this.application.locks().joinElection(KEY);
			await().until(() -> this.work.contains(this.name + " started"));
		}

		Candidate follow() {
			this.leadership = this.application.locks().joinElection(KEY);
			this.application.events().await("Listening " + KEY);
			return this;
		}

		CompletableFuture<Void> callUntil(CountDownLatch latch) {
			Lease lease = this.leadership.lease().orElseThrow();
			CompletableFuture<Void> call = inBackground(() -> lease.run(() -> {
				this.work.add("call began");
				try {
					latch.await();
					CurrentLock.assertHeld();
				}
				finally {
					this.work.add("call returned");
				}
			}));
			await().until(() -> this.work.contains("call began"));
			return call;
		}

	}

}
