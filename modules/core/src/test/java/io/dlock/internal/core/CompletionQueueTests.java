package io.dlock.internal.core;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.atomic.AtomicInteger;

import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link CompletionQueue}. A thread that the test does not run is blocked.
 */
class CompletionQueueTests {

	private final List<Runnable> threads = new ArrayList<>();

	private final Queue<Runnable> checks = new ArrayDeque<>();

	private final AtomicInteger completed = new AtomicInteger();

	private final CompletionQueue queue = new CompletionQueue(this.threads::add, new Timer() {

		@Override
		public Task schedule(long delayNanos, Runnable task) {
			CompletionQueueTests.this.checks.add(task);
			return () -> {
			};
		}

		@Override
		public void close() {
		}

	}, Runnable::run);

	@Test
	void burstRunsOnFewThreads() {
		submit(10_000);
		assertThat(this.threads).hasSize(CompletionQueue.THREADS);
		this.threads.forEach(Runnable::run);
		assertThat(this.completed).hasValue(10_000);
		this.checks.remove().run();
		assertThat(this.threads).hasSize(CompletionQueue.THREADS);
		assertThat(this.checks).isEmpty();
	}

	@Test
	void threadIsAddedWhileAllOthersAreBlocked() {
		submit(CompletionQueue.THREADS + 2);
		this.checks.remove().run();
		this.checks.remove().run();
		assertThat(this.threads).hasSize(CompletionQueue.THREADS + 2);
		this.threads.get(CompletionQueue.THREADS).run();
		assertThat(this.completed).hasValue(2);
	}

	@Test
	void blockedThreadsDelayOnlyFirstTask() {
		submit(CompletionQueue.THREADS + 1);
		this.checks.remove().run();
		this.threads.get(CompletionQueue.THREADS).run();
		submit(1);
		assertThat(this.threads).hasSize(CompletionQueue.THREADS + 2);
	}

	@Test
	void limitIsRestoredWhenThreadsAreNoLongerBlocked() {
		submit(CompletionQueue.THREADS + 1);
		this.checks.remove().run();
		this.threads.forEach(Runnable::run);
		this.threads.clear();
		submit(100);
		assertThat(this.threads).hasSize(CompletionQueue.THREADS);
	}

	@Test
	void noThreadIsAddedWhileQueueMovesQuickly() {
		submit(CompletionQueue.THREADS + 100);
		this.queue.execute(this.checks.remove());
		submit(100);
		this.threads.get(0).run();
		assertThat(this.threads).hasSize(CompletionQueue.THREADS);
	}

	private void submit(int count) {
		for (int i = 0; i < count; i++) {
			this.queue.execute(this.completed::incrementAndGet);
		}
	}

}
