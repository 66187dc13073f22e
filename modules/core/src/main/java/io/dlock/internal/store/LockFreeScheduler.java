package io.dlock.internal.store;

import java.util.concurrent.ConcurrentNavigableMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

import org.jspecify.annotations.Nullable;

/**
 * Runs delayed tasks on one thread, in the order of their deadlines. This class is
 * thread-safe.
 * <p>
 * The JDK's scheduler has a lock, which wakes its waiters in order. If the first is a
 * virtual thread that has no carrier, all others wait too. With 50,000 callers, that
 * stalled the renewals and Lettuce's event loop for up to 3 seconds.
 */
public final class LockFreeScheduler {

	/** Longer delays are capped so that deadlines cannot overflow. */
	private static final long MAX_DELAY_NANOS = Long.MAX_VALUE / 2;

	private final ConcurrentNavigableMap<Deadline, Runnable> tasks = new ConcurrentSkipListMap<>();

	private final AtomicLong sequence = new AtomicLong();

	private final long startNanos = System.nanoTime();

	private final Thread thread;

	/** A task that is due before this time has to wake the thread. */
	private volatile long wakeAt = Long.MAX_VALUE;

	private volatile boolean shutDown;

	/** Starts the thread now, so that no task depends on the creation of a thread. */
	public LockFreeScheduler(ThreadFactory threadFactory) {
		this.thread = threadFactory.newThread(this::run);
		this.thread.start();
	}

	/**
	 * Schedules a task, which must not block and must report its own failures.
	 * @return the action that cancels the task, or {@code null} after a shutdown
	 */
	public @Nullable Runnable schedule(long delayNanos, Runnable task) {
		long dueAt = elapsedNanos() + Math.min(Math.max(0, delayNanos), MAX_DELAY_NANOS);
		Deadline deadline = new Deadline(dueAt, this.sequence.incrementAndGet());
		this.tasks.put(deadline, task);
		if (this.shutDown && cancel(deadline)) { // The thread may have ended.
			return null;
		}
		if (dueAt < this.wakeAt) {
			LockSupport.unpark(this.thread);
		}
		return () -> cancel(deadline);
	}

	private boolean cancel(Deadline deadline) {
		boolean cancelled = this.tasks.remove(deadline) != null;
		if (this.shutDown) {
			LockSupport.unpark(this.thread);
		}
		return cancelled;
	}

	/** Rejects new tasks, and ends the thread once the scheduled ones have run. */
	public void shutdown() {
		this.shutDown = true;
		LockSupport.unpark(this.thread);
	}

	/** Rejects new tasks, and cancels the scheduled ones. */
	public void shutdownNow() {
		shutdown();
		this.tasks.keySet().forEach(this::cancel);
	}

	private void run() {
		while (!this.shutDown || !this.tasks.isEmpty()) {
			try {
				runOrAwaitFirstTask();
			}
			catch (Throwable ex) {
				// The thread must survive even an OutOfMemoryError.
			}
		}
	}

	private void runOrAwaitFirstTask() {
		Thread.interrupted(); // An interrupted thread cannot park.
		// First, so that a task that the next statement misses wakes the thread.
		this.wakeAt = Long.MAX_VALUE;
		Deadline first = this.tasks.ceilingKey(Deadline.EARLIEST);
		long dueAt = (first != null) ? first.dueAt() : Long.MAX_VALUE;
		this.wakeAt = dueAt;
		long delayNanos = dueAt - elapsedNanos();
		if (first == null || delayNanos > 0) {
			LockSupport.parkNanos(this, delayNanos);
			return;
		}
		Runnable task = this.tasks.remove(first);
		if (task != null) {
			task.run();
		}
	}

	private long elapsedNanos() {
		return System.nanoTime() - this.startNanos;
	}

	private record Deadline(long dueAt, long sequence) implements Comparable<Deadline> {

		static final Deadline EARLIEST = new Deadline(Long.MIN_VALUE, 0);

		@Override
		public int compareTo(Deadline other) {
			int byTime = Long.compare(this.dueAt, other.dueAt);
			return (byTime != 0) ? byTime : Long.compare(this.sequence, other.sequence);
		}

	}

}
