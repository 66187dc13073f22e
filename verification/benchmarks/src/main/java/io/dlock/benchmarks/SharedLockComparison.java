package io.dlock.benchmarks;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReadWriteLock;

import io.dlock.LockRegistry;
import org.redisson.api.RPermitExpirableSemaphore;
import org.redisson.api.RedissonClient;

import org.springframework.context.ConfigurableApplicationContext;

/**
 * Compares the semaphores and read-write locks of dlock and Redisson, and prints a table.
 */
public final class SharedLockComparison {

	private static final List<Scenario> SCENARIOS = List.of(Scenario.semaphore(20, 1, 0), Scenario.semaphore(3, 12, 50),
			Scenario.semaphore(20, 60, 200), Scenario.readWriteLock(12, 2, 10));

	/** The time for the callers to start and form a queue, which is not measured. */
	private static final Duration RAMP_UP = Duration.ofSeconds(1);

	private SharedLockComparison() {
	}

	/**
	 * Runs the comparison.
	 * @param args optionally, the duration of each measurement in seconds
	 */
	public static void main(String[] args) throws IOException, InterruptedException, ExecutionException {
		Duration duration = Duration.ofSeconds((args.length > 0) ? Long.parseLong(args[0]) : 6);
		try (StandaloneDeployment redis = new StandaloneDeployment(Integer.getInteger("delayMicros", 1000));
				Instance first = new Instance(redis);
				Instance second = new Instance(redis)) {
			List<Instance> instances = List.of(first, second);
			List<Library> libraries = List.of(Library.DLOCK, Library.REDISSON);
			for (Library library : libraries) { // Warms up the JIT compiler.
				run(Scenario.semaphore(3, 12, 0), library, instances, duration.dividedBy(2));
				run(Scenario.readWriteLock(4, 2, 0), library, instances, duration.dividedBy(4));
				run(Scenario.semaphore(20, 1, 0), library, instances, duration);
			}
			System.out.println("| Scenario | Library | Callers | Calls per second | Utilisation | Longest wait |");
			System.out.println("|---|---|---|---|---|---|");
			for (Scenario scenario : SCENARIOS) {
				for (Library library : libraries) {
					print(scenario, library, run(scenario, library, instances, duration));
				}
			}
		}
	}

	/** Lets all callers loop, and waits until the last one has been served. */
	private static Measurement run(Scenario scenario, Library library, List<Instance> instances, Duration duration)
			throws InterruptedException, ExecutionException {
		long from = System.nanoTime() + RAMP_UP.toNanos();
		long to = from + duration.toNanos();
		List<Callable<List<Call>>> callers = new ArrayList<>();
		for (Role role : scenario.roles()) {
			Instance instance = instances.get(callers.size() % instances.size());
			Guard guard = instance.guard(library, scenario, role);
			callers.add(() -> callUntil(to, guard, role, scenario.workMillis()));
		}
		ExecutorService threads = Executors.newCachedThreadPool();
		try {
			List<Call> calls = new ArrayList<>();
			for (Future<List<Call>> caller : threads.invokeAll(callers)) {
				calls.addAll(caller.get());
			}
			return new Measurement(from, to, calls);
		}
		finally {
			threads.shutdown();
		}
	}

	private static List<Call> callUntil(long end, Guard guard, Role role, int workMillis) throws Exception {
		List<Call> calls = new ArrayList<>();
		while (System.nanoTime() - end < 0) {
			long requestedAt = System.nanoTime();
			try (AutoCloseable held = guard.acquire()) {
				long acquiredAt = System.nanoTime();
				TimeUnit.MILLISECONDS.sleep(workMillis);
				calls.add(new Call(role, requestedAt, acquiredAt, System.nanoTime()));
			}
		}
		return calls;
	}

	private static void print(Scenario scenario, Library library, Measurement measurement) {
		String utilisation = (scenario.workMillis() > 0)
				? "%.1f%%".formatted(100 * measurement.utilisation(scenario.capacity())) : "";
		for (Role role : scenario.roles().stream().distinct().toList()) {
			System.out.printf("| %s | %s | %d%s | %,.1f | %s | %,d ms |%n", scenario.title(), library,
					scenario.roles().stream().filter(role::equals).count(), role.suffix,
					measurement.callsPerSecond(role), utilisation, measurement.longestWait(role).toMillis());
		}
	}

	private enum Role {

		PERMIT(""), READER(" readers"), WRITER(" writers");

		final String suffix;

		Role(String suffix) {
			this.suffix = suffix;
		}

	}

	/**
	 * A workload.
	 *
	 * @param capacity the number of holders at which the key is fully utilised
	 * @param roles one element per caller
	 */
	private record Scenario(String title, int capacity, List<Role> roles, int workMillis) {

		static Scenario semaphore(int permits, int callers, int workMillis) {
			return new Scenario("%d permits, %d ms of work".formatted(permits, workMillis), permits,
					Collections.nCopies(callers, Role.PERMIT), workMillis);
		}

		static Scenario readWriteLock(int readers, int writers, int workMillis) {
			List<Role> roles = new ArrayList<>(Collections.nCopies(readers, Role.READER));
			roles.addAll(Collections.nCopies(writers, Role.WRITER));
			return new Scenario("Read-write lock, %d ms of work".formatted(workMillis), 1, roles, workMillis);
		}

	}

	private record Call(Role role, long requestedAt, long acquiredAt, long finishedAt) {
	}

	/** The calls of a run, which are evaluated between two points in time. */
	private record Measurement(long from, long to, List<Call> calls) {

		double callsPerSecond(Role role) {
			long count = this.calls.stream()
				.filter((call) -> call.role() == role && call.acquiredAt() >= this.from && call.acquiredAt() < this.to)
				.count();
			return count * 1e9 / (this.to - this.from);
		}

		/** Includes the waits that only ended because the other callers stopped. */
		Duration longestWait(Role role) {
			return Duration.ofNanos(this.calls.stream()
				.filter((call) -> call.role() == role && call.acquiredAt() >= this.from)
				.mapToLong((call) -> call.acquiredAt() - call.requestedAt())
				.max()
				.orElseThrow());
		}

		/** Returns the average share of the capacity that was used for work. */
		double utilisation(int capacity) {
			TreeMap<Long, Integer> changes = new TreeMap<>();
			for (Call call : this.calls) {
				changes.merge(clamp(call.acquiredAt()), 1, Integer::sum);
				changes.merge(clamp(call.finishedAt()), -1, Integer::sum);
			}
			double busyNanos = 0;
			int holders = 0;
			long previous = this.from;
			for (var change : changes.entrySet()) {
				busyNanos += (double) Math.min(holders, capacity) * (change.getKey() - previous);
				holders += change.getValue();
				previous = change.getKey();
			}
			return busyNanos / capacity / (this.to - this.from);
		}

		private long clamp(long time) {
			return Math.max(this.from, Math.min(time, this.to));
		}

	}

	private enum Library {

		DLOCK, REDISSON

	}

	/** A semaphore, or one side of a read-write lock. */
	private interface Guard {

		AutoCloseable acquire() throws InterruptedException;

		static Guard of(Lock lock) {
			return () -> {
				lock.lockInterruptibly();
				return lock::unlock;
			};
		}

	}

	/** An application instance, with a separate client for each library. */
	private record Instance(ConfigurableApplicationContext dlock, RedissonClient redisson) implements AutoCloseable {

		Instance(RedisDeployment redis) {
			this(redis.startDlock(), redis.startRedisson());
		}

		Guard guard(Library library, Scenario scenario, Role role) {
			String key = scenario.title();
			LockRegistry locks = this.dlock.getBean(LockRegistry.class);
			if (role == Role.PERMIT) {
				return (library == Library.DLOCK) ? locks.obtainSemaphore(key, scenario.capacity())::acquire
						: redissonSemaphore(key, scenario.capacity());
			}
			ReadWriteLock lock = (library == Library.DLOCK) ? locks.obtainReadWriteLock(key)
					: this.redisson.getReadWriteLock(key);
			return Guard.of((role == Role.READER) ? lock.readLock() : lock.writeLock());
		}

		private Guard redissonSemaphore(String key, int permits) {
			RPermitExpirableSemaphore semaphore = this.redisson.getPermitExpirableSemaphore(key);
			semaphore.trySetPermits(permits);
			return () -> {
				String permit = semaphore.acquire(Deployment.TTL.toMillis(), TimeUnit.MILLISECONDS);
				return () -> semaphore.release(permit);
			};
		}

		@Override
		public void close() {
			this.dlock.close();
			this.redisson.shutdown();
		}

	}

}
