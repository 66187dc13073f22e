package io.dlock.internal.core;

import java.util.ArrayDeque;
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

	/** The actions of the operation in progress, which no thread may run yet. */
	private final Queue<Runnable> staged = new ArrayDeque<>(4);

	private final Queue<Runnable> actions = new ConcurrentLinkedQueue<>();

	/** Runs an operation under the lock, and then the actions. Calls may be nested. */
	<T> T withLock(Supplier<T> operation) {
		lockState();
		try {
			return operation.get();
		}
		finally {
			unlockState();
			drain();
		}
	}

	/** A separate method, so that BlockHound can allow this wait and nothing else. */
	private void lockState() {
		this.stateLock.lock();
	}

	/** Queues the staged actions before unlocking, which keeps operations in order. */
	private void unlockState() {
		try {
			while (!this.staged.isEmpty() && this.stateLock.getHoldCount() == 1) {
				this.actions.add(this.staged.remove());
			}
		}
		finally {
			this.stateLock.unlock();
		}
	}

	/** Runs an action after any thread's current operation and all earlier actions. */
	void defer(Runnable action) {
		if (this.stateLock.isHeldByCurrentThread()) {
			this.staged.add(action);
		}
		else {
			withLock(() -> this.staged.add(action));
		}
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
