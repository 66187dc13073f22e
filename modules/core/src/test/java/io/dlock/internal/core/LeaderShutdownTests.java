package io.dlock.internal.core;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

import io.dlock.Leadership;
import io.dlock.Lease;
import io.dlock.LockRegistryClosedException;
import io.dlock.event.LockAcquiredEvent;
import io.dlock.event.LockEvent;
import io.dlock.internal.store.memory.InMemoryLockStore;
import io.dlock.testing.ThreadPerTask;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;

/**
 * Tests how a {@link GracefulShutdown} treats a {@link Term} that is slow to end.
 */
class LeaderShutdownTests {

	private static final Duration STEP_TIMEOUT = Duration.ofMillis(10);

	private final ManualTimer time = new ManualTimer();

	private final CompletableFuture<Void> stopListenerMayReturn = new CompletableFuture<>();

	private final DefaultLockRegistry registry = new DefaultLockRegistry(new InMemoryLockStore(this.time::nanoTime),
			RegistryFixture.SETTINGS, List.of(this::onEvent), () -> this.time);

	private final Leadership leadership = this.registry.joinElection("a");

	private Lease lease;

	@BeforeEach
	void becomeLeader() {
		this.registry.start();
		Elections.awaitStartListeners(this.registry);
		this.lease = this.leadership.lease().orElseThrow();
	}

	@AfterEach
	void stop() {
		this.stopListenerMayReturn.complete(null);
		this.registry.stop(Duration.ZERO, Duration.ofMinutes(1));
	}

	/** Otherwise work would keep starting until no time is left to finish it. */
	@Test
	void newWorkIsRejectedWhileOnlyCallOfLeaderRemains() {
		this.stopListenerMayReturn.complete(null);
		CompletableFuture<Void> stopped;
		try (DefaultLeaseGroup call = PinnedLeases.pin(List.of(this.lease))) {
			stopped = stopInBackground();
			await().untilAsserted(() -> assertThatExceptionOfType(LockRegistryClosedException.class)
				.isThrownBy(() -> this.registry.obtain("b").acquire().close()));
			assertThat(call.isValid()).isTrue();
		}
		stopped.join();
	}

	@Test
	void shutdownWaitsForStopListenerOfLostTerm() {
		this.time.suspend(RegistryFixture.TTL);
		CompletableFuture<Void> stopped = stopInBackground();
		await().during(STEP_TIMEOUT.multipliedBy(30)).until(() -> !stopped.isDone());
		this.stopListenerMayReturn.complete(null);
		stopped.join();
	}

	@Test
	void restartedRegistryReportsAndAwaitsPreviousTerm() {
		this.registry.stop(Duration.ZERO, STEP_TIMEOUT);
		this.time.suspend(RegistryFixture.TTL.multipliedBy(2));
		try (LogRecorder log = LogRecorder.ofAllThreads(DefaultLeadership.class)) {
			this.registry.start();
			await().untilAsserted(() -> assertThat(log.lines()).anyMatch((line) -> line.contains("previous term")));
		}
		assertThat(this.registry.holder("a")).isEmpty();
		this.stopListenerMayReturn.complete(null);
		await().until(this.leadership::isLeader);
	}

	private CompletableFuture<Void> stopInBackground() {
		return CompletableFuture.runAsync(() -> this.registry.stop(Duration.ofHours(1), STEP_TIMEOUT),
				ThreadPerTask.EXECUTOR);
	}

	private void onEvent(LockEvent event) {
		if (!(event instanceof LockAcquiredEvent)) {
			this.stopListenerMayReturn.join();
		}
	}

}
