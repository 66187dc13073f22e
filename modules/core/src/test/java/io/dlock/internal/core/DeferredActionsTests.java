package io.dlock.internal.core;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;

import io.dlock.testing.ThreadPerTask;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.awaitility.Awaitility.await;

/**
 * Tests for {@link DeferredActions}.
 */
class DeferredActionsTests {

	private final DeferredActions guard = new DeferredActions();

	private final List<String> steps = new CopyOnWriteArrayList<>();

	@Test
	void drainingThreadDoesNotRunActionUntilOutermostOperationEnds() {
		CompletableFuture<Void> draining = new CompletableFuture<>();
		CompletableFuture<Void> deferred = new CompletableFuture<>();
		CompletableFuture<Void> drained = CompletableFuture.runAsync(() -> this.guard.defer(() -> {
			draining.complete(null);
			deferred.join();
		}), ThreadPerTask.EXECUTOR);
		draining.join();
		this.guard.withLock(() -> {
			this.guard.withLock(() -> defer("action"));
			deferred.complete(null);
			drained.join();
			return this.steps.add("operation");
		});
		assertThat(this.steps).containsExactly("operation", "action");
	}

	@Test
	void actionOfAnotherThreadFollowsOperationInProgress() throws InterruptedException {
		Thread other = new Thread(() -> defer("second"));
		this.guard.withLock(() -> {
			defer("first");
			other.start();
			await().until(() -> other.getState() == Thread.State.BLOCKED || !other.isAlive());
			return this.steps.add("operation");
		});
		other.join();
		assertThat(this.steps).containsExactly("operation", "first", "second");
	}

	@Test
	void actionsOfFailedOperationRun() {
		assertThatIllegalStateException().isThrownBy(() -> this.guard.withLock(() -> {
			defer("action");
			throw new IllegalStateException();
		}));
		assertThat(this.steps).containsExactly("action");
	}

	private boolean defer(String step) {
		this.guard.defer(() -> this.steps.add(step));
		return true;
	}

}
