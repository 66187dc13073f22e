package io.dlock.internal.core;

import java.lang.ref.SoftReference;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;

/**
 * Resumes the work of a session after the heap has been full. An {@link OutOfMemoryError}
 * can end any task halfway or drop it on its way to a thread, including the next renewal
 * and the response to a command. The timer's heartbeat allocates nothing and therefore
 * survives. It drives two remedies:
 * <ul>
 * <li>A <em>repair</em> derives from the current state whatever may have been dropped,
 * such as a request that has to be sent again. It must do no harm if nothing was.
 * <li>A {@link Step} runs listeners, whose progress no state reveals. It is retried until
 * it ends without the error, or keeps failing although the heap has room.
 * </ul>
 * This class is thread-safe.
 */
final class HeapRecovery {

	/** A listener that needs more memory than the heap has must not keep its lock. */
	private static final int MAX_ATTEMPTS_WITH_ROOM = 3;

	private final Executor eventThreads;

	private final Set<Runnable> repairs = ConcurrentHashMap.newKeySet();

	private final Set<Step> steps = ConcurrentHashMap.newKeySet();

	/**
	 * The JVM clears all soft references before it throws the error on any thread, which
	 * includes those of the store's client. Confined to the timer thread.
	 */
	private SoftReference<Object> probe = new SoftReference<>(new Object());

	/** Whether the previous heartbeat found the probe cleared. */
	private boolean wasFull;

	private volatile BooleanSupplier hasRoom = HeapRecovery::isTenthOfHeapFree;

	HeapRecovery(Executor eventThreads) {
		this.eventThreads = eventThreads;
	}

	void addRepair(Runnable repair) {
		this.repairs.add(repair);
	}

	void removeRepair(Runnable repair) {
		this.repairs.remove(repair);
	}

	/**
	 * Creates a step. This allocates, so it has to precede the change of state after
	 * which the step {@linkplain Step#markDue() is due}.
	 */
	Step prepare(Action action) {
		Step step = new Step(action);
		this.steps.add(step);
		return step;
	}

	/**
	 * Runs the repairs once more than seems necessary, because a thread may not have
	 * received its error yet when the probe is cleared. If a repair fails for lack of
	 * memory, the new probe is cleared too.
	 */
	void onHeartbeat() {
		boolean full = this.probe.get() == null;
		if (full) {
			this.probe = new SoftReference<>(new Object());
		}
		boolean repairsDue = full || this.wasFull;
		this.wasFull = full;
		if (repairsDue) {
			this.repairs.forEach(TimerThread::runAndLogFailure);
		}
		for (Step step : this.steps) {
			if (step.due.get()) {
				this.eventThreads.execute(step);
			}
		}
	}

	/** Acts as if the heap had been full, for tests. */
	void clearProbe() {
		this.probe.clear();
	}

	/** Replaces the measurement of the heap, for tests. */
	void simulateRoom(BooleanSupplier hasRoom) {
		this.hasRoom = hasRoom;
	}

	private static boolean isTenthOfHeapFree() {
		Runtime runtime = Runtime.getRuntime();
		return runtime.totalMemory() - runtime.freeMemory() < runtime.maxMemory() * 0.9;
	}

	/** The code of a {@link Step}. */
	interface Action {

		/**
		 * Makes an attempt.
		 * @param last whether no retry would follow, so that the action has to continue
		 * after a listener's error
		 */
		void run(boolean last);

	}

	/** A step in stopping work. Of concurrent attempts to run it, only one has effect. */
	final class Step implements Runnable {

		private final Action action;

		/** Only the thread that has reset {@link #due} accesses this field. */
		private int attemptsWithRoom;

		private final AtomicBoolean due = new AtomicBoolean();

		private Step(Action action) {
			this.action = action;
		}

		/** Ensures that this step will run, without allocating anything. */
		void markDue() {
			this.due.set(true);
		}

		/** Discards a step that has not become due. */
		void discard() {
			HeapRecovery.this.steps.remove(this);
		}

		@Override
		public void run() {
			if (!this.due.compareAndSet(true, false)) {
				return;
			}
			boolean last = HeapRecovery.this.hasRoom.getAsBoolean()
					&& ++this.attemptsWithRoom >= MAX_ATTEMPTS_WITH_ROOM;
			try {
				this.action.run(last);
			}
			catch (RuntimeException | Error ex) {
				if (ex instanceof OutOfMemoryError && !last) {
					markDue();
					return;
				}
				discard();
				throw ex;
			}
			discard();
		}

	}

}
