package io.dlock.internal.core;

import java.time.Duration;
import java.util.Comparator;
import java.util.PriorityQueue;

/**
 * A clock and a timer that advance only when a test moves them.
 */
public final class ManualTimer implements Timer {

	private final PriorityQueue<ScheduledTask> tasks = new PriorityQueue<>(
			Comparator.comparingLong(ScheduledTask::at).thenComparingLong(ScheduledTask::sequence));

	/** Close to an overflow, which the code under test has to tolerate. */
	private final long origin = Long.MAX_VALUE - Duration.ofSeconds(5).toNanos();

	private long now = this.origin;

	private long sequence;

	private int readsUntilFailure = -1;

	/** Makes the clock throw an error after the given number of reads. */
	void failAfter(int reads) {
		this.readsUntilFailure = reads;
	}

	@Override
	public synchronized long nanoTime() {
		if (this.readsUntilFailure-- == 0) {
			throw new StackOverflowError();
		}
		return this.now;
	}

	@Override
	public synchronized Task schedule(long delayNanos, Runnable task) {
		long delay = Math.min(Math.max(0, delayNanos), Long.MAX_VALUE / 2);
		ScheduledTask added = new ScheduledTask(elapsed() + delay, this.sequence++, task);
		this.tasks.add(added);
		return () -> cancel(added);
	}

	@Override
	public synchronized void close() {
		this.tasks.clear();
	}

	/** Advances the time and runs each task when it is due. */
	public void advance(Duration time) {
		long until = elapsed() + time.toNanos();
		ScheduledTask due = nextUntil(until);
		while (due != null) {
			this.now = this.origin + Math.max(elapsed(), due.at());
			due.task().run();
			due = nextUntil(until);
		}
		this.now = this.origin + until;
	}

	/** Advances the time without running tasks, like a process pause. */
	public void suspend(Duration time) {
		this.now += time.toNanos();
	}

	synchronized int tasks() {
		return this.tasks.size();
	}

	private synchronized ScheduledTask nextUntil(long until) {
		return (!this.tasks.isEmpty() && this.tasks.peek().at() <= until) ? this.tasks.poll() : null;
	}

	private synchronized void cancel(ScheduledTask task) {
		this.tasks.remove(task);
	}

	private long elapsed() {
		return this.now - this.origin;
	}

	private record ScheduledTask(long at, long sequence, Runnable task) {
	}

}
