package io.dlock.internal.core;

import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;

import io.dlock.LockedRunnable;

import org.springframework.core.task.support.ExecutorServiceAdapter;

/**
 * The threads of one schedule. None of them idles, so the system is at rest when all have
 * ended.
 */
final class Threads {

	private final Queue<Thread> started = new ArrayDeque<>();

	Thread start(LockedRunnable<? extends Exception> work) {
		Thread thread = new Thread(() -> {
			try {
				work.run();
			}
			catch (Exception ex) {
				throw new AssertionError(ex);
			}
		});
		thread.start();
		synchronized (this) {
			this.started.add(thread);
		}
		return thread;
	}

	void joinAll() throws InterruptedException {
		for (Thread thread = next(); thread != null; thread = next()) {
			thread.join();
		}
	}

	private synchronized Thread next() {
		return this.started.poll();
	}

	/** Returns an executor that starts a thread for each task. */
	ExecutorService newPool() {
		return new ExecutorServiceAdapter((task) -> start(task::run)) {

			@Override
			public void shutdown() {
			}

		};
	}

	/** Returns an executor that runs its tasks in order, like an event loop. */
	Executor newEventLoop() {
		Queue<Runnable> tasks = new ArrayDeque<>();
		return (task) -> {
			synchronized (tasks) {
				tasks.add(task);
				if (tasks.size() > 1) {
					return;
				}
			}
			start(() -> runAll(task, tasks));
		};
	}

	private static void runAll(Runnable first, Queue<Runnable> tasks) {
		Runnable task = first;
		while (task != null) {
			task.run();
			synchronized (tasks) {
				tasks.remove();
				task = tasks.peek();
			}
		}
	}

}
