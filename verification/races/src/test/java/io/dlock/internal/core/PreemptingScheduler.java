package io.dlock.internal.core;

import java.lang.StackWalker.StackFrame;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

import org.pastalab.fray.core.ThreadContext;
import org.pastalab.fray.core.randomness.Randomness;
import org.pastalab.fray.core.scheduler.Scheduler;

/**
 * Runs threads in a random order of priority, and preempts them at a few random places in
 * dlock's code. A preempted thread continues only when the others cannot, as if the
 * operating system had suspended it for a long time. Fray's own schedulers spend most of
 * their choices inside the JDK's futures and queues.
 */
final class PreemptingScheduler extends Scheduler {

	/** After this many steps at one place, a thread is spinning inside the JDK. */
	private static final int SPIN_LIMIT = 200;

	private static final StackWalker stackWalker = StackWalker.getInstance(Set.of(), 20);

	/** Where the threads of the current schedule were preempted. */
	private final List<StackFrame> preemptions;

	private final List<ThreadContext> byPriority = new ArrayList<>();

	private final Map<Integer, Boolean> chosenPlaces = new HashMap<>();

	/** The share of places that are chosen in this schedule, from 2 to 32 percent. */
	private final double density = 0.02 * (1 << (nextInt() % 5));

	private ThreadContext running;

	private int previousPlace;

	private int stepsAtPlace;

	PreemptingScheduler(Randomness random, List<StackFrame> preemptions) {
		super(random);
		this.preemptions = preemptions;
	}

	@Override
	public Scheduler nextIteration(Randomness random) {
		return new PreemptingScheduler(random, this.preemptions);
	}

	@Override
	public ThreadContext scheduleNextOperation(List<ThreadContext> runnable, Collection<ThreadContext> all) {
		for (ThreadContext thread : runnable) {
			if (!this.byPriority.contains(thread)) {
				this.byPriority.add(nextInt() % (this.byPriority.size() + 1), thread);
			}
		}
		if (runnable.size() > 1 && runnable.contains(this.running) && shouldPreempt()) {
			this.byPriority.remove(this.running);
			this.byPriority.add(this.running);
		}
		for (ThreadContext thread : this.byPriority) {
			if (runnable.contains(thread)) {
				this.running = thread;
				break;
			}
		}
		return this.running;
	}

	private boolean shouldPreempt() {
		StackFrame frame = stackWalker.walk((frames) -> frames.filter(this::isUnderTest).findFirst()).orElse(null);
		if (frame == null) {
			return false;
		}
		if (frame.getClassName().equals(GracefulShutdown.class.getName()) && frame.getMethodName().equals("await")) {
			return true; // It polls, and would starve the threads that it waits for.
		}
		int place = Objects.hash(frame.getClassName(), frame.getMethodName(), frame.getByteCodeIndex());
		boolean arrived = place != this.previousPlace;
		this.previousPlace = place;
		this.stepsAtPlace = arrived ? 0 : this.stepsAtPlace + 1;
		if (this.stepsAtPlace > SPIN_LIMIT) {
			return true;
		}
		boolean preempt = arrived && this.chosenPlaces.computeIfAbsent(place, (key) -> nextDouble() < this.density)
				&& nextDouble() < 0.5;
		if (preempt) {
			this.preemptions.add(frame);
		}
		return preempt;
	}

	private boolean isUnderTest(StackFrame frame) {
		return frame.getClassName().startsWith("io.dlock.") && !frame.getClassName().equals(getClass().getName());
	}

}
