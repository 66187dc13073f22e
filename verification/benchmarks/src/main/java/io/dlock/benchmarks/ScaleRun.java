package io.dlock.benchmarks;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import java.util.stream.IntStream;

import io.dlock.Lease;
import io.dlock.LeaseGroup;

import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.util.Assert;

/**
 * Runs a large workload, and prints the outcome and duration of each step and the number
 * of lost locks.
 */
public final class ScaleRun {

	private static final Duration WAIT = Duration.ofMinutes(1);

	private static final int WARM_UP_CALLS = 2000;

	private static final int BATCH_SIZE = 100;

	private final Fleet fleet;

	private final int size;

	private ScaleRun(Fleet fleet, int size) {
		this.fleet = fleet;
		this.size = size;
	}

	/**
	 * Runs a workload.
	 * @param args the workload, the store (for a failover, the number of instances), and
	 * the number of locks or calls per instance
	 */
	public static void main(String[] args) throws Exception {
		Assert.isTrue(args.length == 3,
				"Usage: burst|hold|group|transaction redis|sentinel|postgres|mariadb|mysql <size>, or failover <instances> <size>");
		String workload = args[0];
		int size = Integer.parseInt(args[2]);
		if (workload.equals("failover")) {
			failOver(Integer.parseInt(args[1]), size);
		}
		else if (args[1].equals("redis")) {
			try (StandaloneDeployment redis = new StandaloneDeployment(0)) {
				run(workload, size, redis::startDlock);
			}
		}
		else if (args[1].equals("sentinel")) {
			try (SentinelDeployment redis = SentinelDeployment.withRecommendedSettings()) {
				run(workload, size, redis::startDlock);
			}
		}
		else {
			try (DatabaseDeployment database = new DatabaseDeployment(args[1], 0)) {
				run(workload, size, database::startDlock);
			}
		}
	}

	private static void failOver(int instances, int locksPerInstance) throws Exception {
		try (SentinelDeployment redis = SentinelDeployment.withRecommendedSettings();
				Fleet fleet = new Fleet(instances, redis::startDlock)) {
			ScaleRun run = new ScaleRun(fleet, instances * locksPerInstance);
			List<Lease> leases = run.hold();
			measure("Failover", () -> {
				redis.failOver();
				return "replica promoted";
			});
			run.observe();
			release(leases);
		}
	}

	private static void run(String workload, int size, Supplier<ConfigurableApplicationContext> starter)
			throws Exception {
		try (Fleet fleet = new Fleet(1, starter)) {
			ScaleRun run = new ScaleRun(fleet, size);
			measure("Warm-up", () -> callConcurrently(WARM_UP_CALLS, run::acquireAndRelease));
			switch (workload) {
				case "burst" -> measure("Burst", () -> callConcurrently(size, run::acquireAndRelease));
				case "hold" -> release(run.hold());
				case "group" -> measure("Group", run::group);
				case "transaction" -> measure("Transaction", run::transaction);
				default -> throw new IllegalArgumentException("Unknown workload '" + workload + "'");
			}
			run.observe();
		}
	}

	private CompletableFuture<Lease> acquire(int call) {
		return this.fleet.locks(call)
			.obtain("item:" + call)
			.tryAcquireAsync(WAIT)
			.thenCompose((lease) -> lease.map(CompletableFuture::completedFuture)
				.orElseGet(() -> CompletableFuture.failedFuture(new TimeoutException())));
	}

	private CompletableFuture<Void> acquireAndRelease(int call) {
		return acquire(call).thenCompose(Lease::releaseAsync);
	}

	/** Acquires the locks in small batches to avoid a burst, and keeps them. */
	private List<Lease> hold() throws Exception {
		List<Lease> leases = new ArrayList<>();
		measure("Acquisition", () -> {
			while (leases.size() < this.size) {
				int end = Math.min(leases.size() + BATCH_SIZE, this.size);
				List<CompletableFuture<Lease>> batch = IntStream.range(leases.size(), end)
					.mapToObj(this::acquire)
					.toList();
				batch.forEach((lease) -> leases.add(lease.join()));
			}
			return leases.size() + " completed";
		});
		observe();
		return leases;
	}

	private static void release(List<Lease> leases) throws Exception {
		measure("Release", () -> callConcurrently(leases.size(), (call) -> leases.get(call).releaseAsync()));
	}

	private String group() throws InterruptedException {
		String[] keys = IntStream.range(0, this.size).mapToObj((i) -> "item:" + i).toArray(String[]::new);
		try (LeaseGroup group = this.fleet.locks(0).acquireAll(WAIT, keys)) {
			return group.call(() -> "completed under " + group.leases().size() + " locks");
		}
	}

	/** Each call registers a synchronization, as a transactional event does. */
	private String transaction() {
		this.fleet.instance(0).getBean(TransactionTemplate.class).executeWithoutResult((status) -> {
			for (int i = 0; i < this.size; i++) {
				this.fleet.locks(0)
					.obtain("catalog")
					.run(() -> TransactionSynchronizationManager
						.registerSynchronization(new TransactionSynchronization() {
						}));
			}
		});
		return this.size + " completed";
	}

	/**
	 * Waits until any lock that is no longer renewed has expired, and prints the losses.
	 */
	private void observe() throws InterruptedException {
		TimeUnit.SECONDS.sleep(2 * Deployment.TTL.toSeconds());
		this.fleet.printLosses();
	}

	/** Starts all calls before it waits for any, and counts their outcomes. */
	private static String callConcurrently(int calls, IntFunction<CompletableFuture<Void>> call) {
		Map<String, Integer> outcomes = new TreeMap<>();
		for (CompletableFuture<Void> result : IntStream.range(0, calls).mapToObj(call).toList()) {
			String outcome = result.thenApply((done) -> "completed")
				.exceptionally(
						(ex) -> "failed with " + Objects.requireNonNull(ex.getCause()).getClass().getSimpleName())
				.join();
			outcomes.merge(outcome, 1, Integer::sum);
		}
		return String.join(", ",
				outcomes.entrySet().stream().map((entry) -> entry.getValue() + " " + entry.getKey()).toList());
	}

	private static void measure(String title, Callable<String> step) throws Exception {
		long start = System.nanoTime();
		String outcome = step.call();
		System.out.printf("%s: %s in %s ms%n", title, outcome,
				TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - start));
	}

}
