package io.dlock.internal.core;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;

import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests for {@link InternalRegistry#awaitInitialConnect}.
 */
class InitialConnectTests {

	private static final Duration FOREVER = Duration.ofHours(1);

	private final StubLockStore store = new StubLockStore();

	private final DefaultLockRegistry registry = new DefaultLockRegistry(this.store, RegistryFixture.SETTINGS,
			List.of(), ManualTimer::new);

	@AfterEach
	void stop() {
		this.registry.stop(Duration.ZERO, Duration.ZERO);
	}

	@Test
	void waitEndsWhenStoreConnects() throws Exception {
		Future<InstanceStatus> wait = startAndWait();
		this.store.listener().connected();
		assertThat(wait.get().unavailableReason()).isNull();
	}

	@Test
	void waitEndsWhenAttemptFailsAndIsNotRepeated() throws Exception {
		Future<InstanceStatus> wait = startAndWait();
		this.store.listener().disconnected(new IllegalStateException("refused"));
		assertThat(wait.get().unavailableReason()).isEqualTo("refused");
		this.registry.awaitInitialConnect(FOREVER);
	}

	@Test
	void waitEndsWhenShutdownBegins() throws Exception {
		Future<InstanceStatus> wait = startAndWait();
		this.registry.drain();
		wait.get();
		assertThat(this.registry.isReady()).isFalse();
	}

	@Test
	void waitEndsAfterTimeout() throws Exception {
		this.registry.start();
		this.registry.awaitInitialConnect(Duration.ofMillis(1));
		assertThat(this.registry.isReady()).isFalse();
	}

	@Test
	void waitBeforeStartNeitherBlocksNorOpensRegistry() throws Exception {
		this.registry.setOnDemandStarter(this.registry::open);
		this.registry.awaitInitialConnect(FOREVER);
		assertThat(this.registry.isRunning()).isFalse();
	}

	@Test
	void restartWaitsForNewAttempt() throws Exception {
		this.registry.start();
		this.store.listener().connected();
		stop();
		Future<InstanceStatus> wait = startAndWait();
		this.store.listener().connected();
		wait.get();
	}

	/** Returns the status that a blocked thread will see when its wait ends. */
	private Future<InstanceStatus> startAndWait() {
		this.registry.start();
		FutureTask<InstanceStatus> wait = new FutureTask<>(() -> {
			this.registry.awaitInitialConnect(FOREVER);
			return this.registry.describe(0);
		});
		Thread thread = new Thread(wait);
		thread.start();
		await().until(() -> thread.getState() == Thread.State.TIMED_WAITING);
		return wait;
	}

}
