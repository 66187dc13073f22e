package io.dlock.internal.transaction.comparison;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Stream;

import io.dlock.internal.transaction.comparison.Step.Manager;

/**
 * One execution of a {@link Program}, with dlock or with ordinary locks.
 */
final class Run {

	private static final AtomicInteger ids = new AtomicInteger();

	/** Identifies the rows of this run. */
	final int id = ids.incrementAndGet();

	final Environment environment;

	final Rendezvous rendezvous;

	/** What dlock has refused, or what the control has to refuse, by path. */
	final Map<String, RuntimeException> refusals;

	volatile boolean aborted;

	private final Program program;

	/** All instances of the application, whether or not they run a thread. */
	private final List<Instance> fleet;

	private final boolean control;

	private final Map<String, ReentrantLock> ordinaryLocks = new ConcurrentHashMap<>();

	private final List<Interpreter> interpreters = new ArrayList<>();

	private Run(Program program, Environment environment, List<Instance> fleet, boolean control,
			Map<String, RuntimeException> refusals) {
		this.program = program;
		this.fleet = fleet;
		this.environment = environment;
		this.control = control;
		this.refusals = new ConcurrentHashMap<>(refusals);
		this.rendezvous = new Rendezvous(program.threads().size());
	}

	static Run withDlock(Program program, Environment environment, List<Instance> fleet) {
		return new Run(program, environment, fleet, false, Map.of());
	}

	/** Returns a run with ordinary locks that repeats the refusals of this one. */
	Run control() {
		return new Run(this.program, this.environment, List.of(), true, this.refusals);
	}

	boolean isControl() {
		return this.control;
	}

	/**
	 * Runs each thread on its instance.
	 * @return false if the threads had to be interrupted
	 */
	boolean execute(List<Instance> instances, Duration timeout) throws InterruptedException {
		List<Thread> threads = new ArrayList<>();
		for (List<Step> steps : this.program.threads()) {
			Interpreter interpreter = new Interpreter(this, instances.get(threads.size()), threads.size());
			this.interpreters.add(interpreter);
			threads.add(Thread.ofPlatform()
				.uncaughtExceptionHandler((_, failure) -> interpreter.violations.add("Failed with " + failure))
				.start(() -> interpreter.run(steps)));
		}
		for (Thread thread : threads) {
			while (!thread.join(this.aborted ? Duration.ofMillis(100) : timeout)) {
				this.aborted = true;
				threads.forEach(Thread::interrupt);
			}
		}
		return !this.aborted;
	}

	/** Returns another instance. The control has only one. */
	Instance rivalOf(Instance instance) {
		return this.fleet.stream().filter((other) -> !other.equals(instance)).findFirst().orElse(instance);
	}

	ReentrantLock lockOrdinarily(String key) throws InterruptedException {
		ReentrantLock lock = this.ordinaryLocks.computeIfAbsent(key, (_) -> new ReentrantLock());
		lock.lockInterruptibly();
		return lock;
	}

	void replayRefusal(String path) {
		RuntimeException refusal = this.refusals.get(path);
		if (refusal != null) {
			throw refusal;
		}
	}

	List<TransactionModel> models() {
		return this.interpreters.stream().map((interpreter) -> interpreter.model).toList();
	}

	List<String> violations() {
		return this.interpreters.stream().flatMap((interpreter) -> interpreter.violations.stream()).toList();
	}

	/**
	 * Returns what the threads have observed, followed by the rows that they have left.
	 */
	List<String> result(Instance reader) {
		Stream<String> rows = Stream.of(Manager.FIRST, Manager.SECOND)
			.map((database) -> database + " has "
					+ reader.query(database, "SELECT step FROM work WHERE run = " + this.id + " ORDER BY step"));
		return Stream.concat(this.interpreters.stream().flatMap((interpreter) -> interpreter.trace.stream()), rows)
			.toList();
	}

}
