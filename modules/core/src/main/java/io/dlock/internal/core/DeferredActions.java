package io.dlock.internal.core;

import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;

/**
 * A lock with a queue of actions that run only after it has been released. The actions
 * run one at a time, in the order in which they were added. Store commands therefore
 * cannot overtake each other, and neither I/O nor user code runs under the lock.
 */
final class DeferredActions {

	/** Not a monitor, which would pin the carriers of virtual threads before JDK 24. */
	private final ReentrantLock stateLock = new ReentrantLock();

	/** Held by the thread that is running the actions. */
	private final ReentrantLock drainLock = new ReentrantLock();

	private final Queue<Runnable> actions = new ConcurrentLinkedQueue<>();

	/** Runs an operation under the lock, and then the actions. Calls may be nested. */
	<T> T withLock(Supplier<T> operation) {
		lockState();
		try {
			return operation.get();
		}
		finally {
			this.stateLock.unlock();
			drain();
		}
	}

	/** A separate method, so that BlockHound can allow this wait and nothing else. */
	private void lockState() {
		this.stateLock.lock();
	}

	/** Runs an action after the current operation, if any, and all earlier actions. */
	void defer(Runnable action) {
		this.actions.add(action);
		drain();
	}

	/**
	 * Runs the queued actions, unless this thread is inside an operation or an action. If
	 * another thread is already draining, that thread runs them: it checks the queue
	 * again after unlocking, so no action is left behind.
	 */
	private void drain() {
		if (this.stateLock.isHeldByCurrentThread() || this.drainLock.isHeldByCurrentThread()) {
			return;
		}
		while (!this.actions.isEmpty() && this.drainLock.tryLock()) {
			try {
				for (Runnable action = this.actions.poll(); action != null; action = this.actions.poll()) {
					TimerThread.runAndLogFailure(action);
				}
			}
			finally {
				this.drainLock.unlock();
			}
		}
	}

}
