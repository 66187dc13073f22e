package io.dlock.internal.core;

import java.lang.StackWalker.StackFrame;
import java.lang.reflect.Field;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.stream.Collectors;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.ThrowableProxyUtil;
import ch.qos.logback.core.read.ListAppender;
import io.dlock.internal.core.Cluster.Kind;
import io.dlock.internal.core.RemoteStore.Transport;
import kotlin.Unit;
import org.pastalab.fray.core.observers.TimelineCoverageType;
import org.pastalab.fray.core.randomness.ControlledRandomProvider;
import org.pastalab.fray.junit.plain.FrayInTestLauncher;
import org.slf4j.LoggerFactory;

import org.springframework.util.ReflectionUtils;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Runs a scenario under many schedules. A schedule fails if a thread throws an exception,
 * if the threads deadlock, or if the engine logs an error.
 */
final class Search {

	private static final int SCHEDULES = Integer.getInteger("schedules", 300);

	private static final int TIME_LIMIT_SECONDS = 86_400;

	private static final ListAppender<ILoggingEvent> errors = new ListAppender<>();

	private static final ThreadPoolExecutor repeatedInterrupts;

	static {
		Logger root = (Logger) LoggerFactory.getLogger(Logger.ROOT_LOGGER_NAME);
		root.detachAndStopAllAppenders();
		root.setLevel(Level.ERROR);
		root.addAppender(errors);
		errors.start();
		// Fray waits for every thread that a schedule starts, so no schedule may start
		// one of the engine's two static threads.
		LeaseHandle.startLeakDetection();
		Field field = ReflectionUtils.findField(InterruptibleCall.class, "interruptScheduler");
		ReflectionUtils.makeAccessible(field);
		repeatedInterrupts = (ThreadPoolExecutor) ReflectionUtils.getField(field, null);
		repeatedInterrupts.setThreadFactory((task) -> null);
	}

	private final List<StackFrame> preemptions = new ArrayList<>();

	private int completed;

	private String variant = "one class";

	private Search() {
	}

	/** Explores a scenario for the whole engine, with every kind of lock. */
	static void explore(Scenario<Cluster> scenario) {
		explore(List.of(Kind.values()), scenario);
	}

	/**
	 * Explores a scenario with each combination of a given kind and a transport in turn.
	 */
	static void explore(List<Kind> kinds, Scenario<Cluster> scenario) {
		List<Transport> transports = List.of(Transport.values());
		Search search = new Search();
		search.run((threads) -> {
			Kind kind = kinds.get(search.completed % kinds.size());
			Transport transport = transports.get(search.completed / kinds.size() % transports.size());
			search.variant = kind + ", " + transport;
			Cluster cluster = new Cluster(kind, transport, threads);
			scenario.run(cluster);
			cluster.verify();
		});
	}

	/** Explores a scenario that needs no registry. */
	static void exploreClass(Scenario<Threads> scenario) {
		new Search().run(scenario);
	}

	private void run(Scenario<Threads> scenario) {
		ControlledRandomProvider random = new ControlledRandomProvider();
		try {
			FrayInTestLauncher.INSTANCE.launchFray(() -> runSchedule(scenario),
					new PreemptingScheduler(random.getRandomness(), this.preemptions), random, SCHEDULES,
					TIME_LIMIT_SECONDS, false, TimelineCoverageType.NONE, (configuration) -> Unit.INSTANCE);
		}
		catch (Throwable ex) {
			String places = this.preemptions.stream().map((frame) -> "\n  " + frame).collect(Collectors.joining());
			throw new AssertionError("Schedule %d (%s) failed with %s%nThreads were preempted at:%s"
				.formatted(this.completed + 1, this.variant, ex, places), ex);
		}
		assertThat(this.completed).as("completed schedules").isEqualTo(SCHEDULES);
	}

	private void runSchedule(Scenario<Threads> scenario) {
		this.preemptions.clear();
		errors.list.clear();
		repeatedInterrupts.getQueue().clear();
		Threads threads = new Threads();
		try {
			scenario.run(threads);
			threads.joinAll();
		}
		catch (Exception ex) {
			throw new AssertionError(ex);
		}
		assertThat(errors.list).map((error) -> error + " " + ThrowableProxyUtil.asString(error.getThrowableProxy()))
			.isEmpty();
		this.completed++;
	}

	interface Scenario<T> {

		void run(T fixture) throws Exception;

	}

}
