package io.dlock.internal.transaction.comparison;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.stream.Stream;

import io.dlock.internal.transaction.comparison.Step.Manager;
import org.awaitility.core.ConditionTimeoutException;
import org.jspecify.annotations.Nullable;

import static org.awaitility.Awaitility.await;

/**
 * Compares what programs do with dlock and with an ordinary lock.
 */
final class Comparison implements AutoCloseable {

	/** A program takes milliseconds, and dlock's default wait timeout is 30 seconds. */
	static final Duration STALL = Duration.ofSeconds(Long.getLong("stall", 20));

	/** Most simplifications of a stalled program stall too. */
	private static final Duration STALL_WHILE_SHRINKING = Duration.ofSeconds(1);

	private static final List<Manager> DATABASES = List.of(Manager.FIRST, Manager.SECOND);

	/** How many runs had each kind of outcome, which shows that the test is not idle. */
	final Map<String, Integer> counts = new TreeMap<>();

	private final Environment environment;

	private final List<String> properties;

	private Instance control;

	private List<Instance> instances;

	/**
	 * Starts the control, and two instances with dlock.
	 * @param properties the databases and the store of the instances
	 */
	Comparison(Environment environment, List<String> properties) {
		this.environment = environment;
		this.properties = properties;
		startInstances();
	}

	private void startInstances() {
		this.control = this.environment
			.start(Stream.concat(this.properties.stream(), Stream.of("dlock.enabled=false")).toList());
		for (Manager database : DATABASES) {
			this.control.update(database,
					"CREATE TABLE IF NOT EXISTS work (run INT, step VARCHAR(99), PRIMARY KEY (run, step))");
		}
		this.instances = List.of(this.environment.start(this.properties), this.environment.start(this.properties));
		// A store that has just been created grants no lock for a moment.
		this.instances.forEach((instance) -> instance.locks().obtain("ready").run(Thread::onSpinWait));
	}

	/**
	 * Runs the threads of a program separately and, if they cannot deadlock, together.
	 * @return a minimal program with which dlock is worse, or null if there is none
	 */
	@Nullable String findFault(Program program) throws InterruptedException {
		Fault fault = compareEachWay(program, STALL);
		if (fault == null) {
			return null;
		}
		if (findHeld(program) != null) {
			return fault.toString(); // The leak would make any program fail.
		}
		Fault minimal = fault;
		for (Fault simpler = fault; simpler != null; simpler = simplify(simpler)) {
			minimal = simpler;
		}
		// Under load, the short timeout can mistake a slow program for a stalled one.
		Fault confirmed = compare(minimal.program(), STALL, new ArrayList<>());
		return ((confirmed != null) ? confirmed : fault).toString();
	}

	private @Nullable Fault simplify(Fault fault) throws InterruptedException {
		for (Program simpler : fault.program().simplifications().toList()) {
			Fault remaining = compare(simpler, STALL_WHILE_SHRINKING, new ArrayList<>());
			if (remaining != null) {
				return remaining;
			}
		}
		return null;
	}

	private @Nullable Fault compareEachWay(Program program, Duration timeout) throws InterruptedException {
		List<TransactionModel> models = new ArrayList<>();
		for (Program thread : program.separately().toList()) {
			Fault fault = compare(thread, timeout, models);
			if (fault != null) {
				return fault;
			}
		}
		if (canDeadlock(models)) {
			count("could deadlock");
			return null;
		}
		return compare(program, timeout, new ArrayList<>());
	}

	/** Adds the models of the threads with dlock to a list. */
	private @Nullable Fault compare(Program program, Duration timeout, List<TransactionModel> models)
			throws InterruptedException {
		Run actual = Run.withDlock(program, this.environment, this.instances);
		// Every other run has both threads on one instance, where they share a queue.
		Instance second = this.instances.get(Math.floorMod(program.toString().hashCode(), 2));
		boolean completed = actual.execute(List.of(this.instances.getFirst(), second), timeout);
		models.addAll(actual.models());
		if (!completed) {
			// An interrupted request is withdrawn in the background.
			findLeak(program);
			return canDeadlock(actual.models()) ? null : new Fault(program, "It stalls where row locks would not");
		}
		if (!actual.violations().isEmpty()) {
			return new Fault(program, actual.violations().getFirst());
		}
		if (canDeadlock(actual.models())) {
			return findLeak(program); // The control might stall.
		}
		Run expected = actual.control();
		if (!expected.execute(List.of(this.control, this.control), STALL) || !expected.violations().isEmpty()) {
			return new Fault(program, "The control fails " + expected.violations());
		}
		List<String> actualResult = actual.result(this.control);
		List<String> expectedResult = expected.result(this.control);
		if (!actualResult.equals(expectedResult)) {
			return new Fault(program, "With dlock: %s%nControl:    %s".formatted(actualResult, expectedResult));
		}
		count(actual.refusals.isEmpty() ? "equal on " + program.threads().size() : "refused");
		return findLeak(program);
	}

	private static boolean canDeadlock(List<TransactionModel> models) {
		return models.size() == 2 && TransactionModel.canDeadlock(models.get(0), models.get(1));
	}

	/**
	 * With some programs, Spring leaks a connection even under an ordinary lock. New
	 * instances then keep that leak from hiding a later one.
	 */
	private @Nullable Fault findLeak(Program program) {
		boolean controlLeaks = !eventually(
				() -> DATABASES.stream().allMatch((it) -> this.control.connectionsInUse(it) == 0));
		Fault leak = eventually(() -> findHeld(program) == null) ? null : findHeld(program);
		if (controlLeaks && leak == null) {
			count("leaks in the control");
			close();
			startInstances();
		}
		return leak;
	}

	/** A reactive transaction does not wait for the release of its locks. */
	private static boolean eventually(Callable<Boolean> condition) {
		try {
			await().pollInSameThread()
				.pollDelay(Duration.ZERO)
				.pollInterval(Duration.ofMillis(2))
				.atMost(STALL)
				.until(condition);
			return true;
		}
		catch (ConditionTimeoutException _) {
			return false;
		}
	}

	private @Nullable Fault findHeld(Program program) {
		for (String key : ProgramGenerator.KEYS) {
			if (this.instances.getLast().locks().holder(key).isPresent()) {
				return new Fault(program, "Lock '" + key + "' is still held");
			}
		}
		for (Manager database : DATABASES) {
			int actual = this.instances.stream().mapToInt((instance) -> instance.connectionsInUse(database)).sum();
			int expected = this.control.connectionsInUse(database);
			if (actual > expected) {
				return new Fault(program,
						"Connections in use: %s with dlock, %s in the control".formatted(actual, expected));
			}
		}
		return null;
	}

	private void count(String outcome) {
		this.counts.merge(outcome, 1, Integer::sum);
	}

	@Override
	public void close() {
		this.instances.forEach(Instance::close);
		this.control.close();
	}

	private record Fault(Program program, String description) {

		@Override
		public String toString() {
			return this.description + "\n" + this.program;
		}

	}

}
