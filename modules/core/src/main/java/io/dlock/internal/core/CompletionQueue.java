package io.dlock.internal.core;

import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

import org.jspecify.annotations.Nullable;

/**
 * Completes asynchronous acquisitions and releases on a small number of event threads.
 * <p>
 * With a thread for each completion, a burst of acquisitions would start many threads,
 * all competing with the one thread that reads the store's responses. A completion runs
 * application code, however, which may block. More threads are therefore added for as
 * long as the queue moves slowly.
 */
final class CompletionQueue implements Executor {

	static final int THREADS = Math.max(4, Runtime.getRuntime().availableProcessors());

	private static final long CHECK_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

	/** A thread is added if fewer tasks than this have started since the last check. */
	private static final int MIN_PROGRESS = 10;

	private final Executor threads;

	private final Timer timer;

	private final Executor runner;

	/** Guarded by this, as are the remaining fields. */
	private final Queue<Runnable> waiting = new ArrayDeque<>();

	private int activeThreads;

	/** Stays raised while threads are blocked, so that tasks need not await a check. */
	private int threadLimit = THREADS;

	private int startedSinceCheck;

	private boolean checkScheduled;

	private boolean unlimited;

	/**
	 * Creates a queue.
	 * @param threads runs each task immediately, on a separate thread
	 * @param runner runs a task on the calling thread and handles its failure
	 */
	CompletionQueue(Executor threads, Timer timer, Executor runner) {
		this.threads = threads;
		this.timer = timer;
		this.runner = runner;
	}

	@Override
	public void execute(Runnable task) {
		if (reserveThreadOrEnqueue(task)) {
			this.threads.execute(() -> drain(task));
		}
		else {
			scheduleCheck();
		}
	}

	/** Gives every task a thread, because a closed timer can no longer add any. */
	void removeLimit() {
		List<Runnable> backlog;
		synchronized (this) {
			this.unlimited = true;
			backlog = List.copyOf(this.waiting);
			this.waiting.clear();
		}
		backlog.forEach(this::execute);
	}

	/** See {@link HeapRecovery}. The check also replaces threads that never started. */
	void repair() {
		synchronized (this) {
			this.checkScheduled = false;
		}
		scheduleCheck();
	}

	private synchronized boolean reserveThreadOrEnqueue(Runnable task) {
		if (this.activeThreads < this.threadLimit || this.unlimited) {
			this.activeThreads++;
			return true;
		}
		this.waiting.add(task);
		return false;
	}

	private void drain(@Nullable Runnable first) {
		for (Runnable task = (first != null) ? first : next(); task != null; task = next()) {
			this.runner.execute(task);
			Thread.interrupted(); // An interrupt must not affect the next task.
		}
	}

	/** Returns the next task, or {@code null} after giving up the calling thread. */
	private synchronized @Nullable Runnable next() {
		Runnable task = this.waiting.poll();
		if (task != null) {
			this.startedSinceCheck++;
		}
		else {
			this.activeThreads--;
			this.threadLimit = Math.min(this.threadLimit, this.activeThreads + THREADS);
		}
		return task;
	}

	private void scheduleCheck() {
		synchronized (this) {
			if (this.checkScheduled || this.waiting.isEmpty()) {
				return;
			}
			this.checkScheduled = true;
			this.startedSinceCheck = 0;
		}
		this.timer.schedule(CHECK_INTERVAL_NANOS, this::addThreadIfSlow);
	}

	private void addThreadIfSlow() {
		boolean slow;
		synchronized (this) {
			this.checkScheduled = false;
			slow = !this.waiting.isEmpty() && this.startedSinceCheck < MIN_PROGRESS;
			if (slow) {
				this.activeThreads++;
				this.threadLimit++;
			}
		}
		if (slow) {
			this.threads.execute(() -> drain(null));
		}
		scheduleCheck();
	}

}
