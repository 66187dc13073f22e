package io.dlock.benchmarks;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

import io.dlock.testing.RespClient;

/**
 * Compares dlock, with and without confirmation, and Redisson on a
 * {@link ReplicatedDeployment}, and prints a table. Each round takes one sample of every
 * measurement, so background load affects all of them equally.
 */
public final class ConfirmationComparison implements AutoCloseable {

	private static final int WARM_UP_CYCLES = 3000;

	private static final int WARM_UP_ROUNDS = 50;

	private static final int THROUGHPUT_SLICES = 15;

	private final ExecutorService waiterThread = Executors.newSingleThreadExecutor();

	private final List<LockClient> clients = new ArrayList<>();

	/** One client of each library. */
	private final Map<String, LockClient> holders = new LinkedHashMap<>();

	/** Each measurement returns its time in nanoseconds. */
	private final Map<String, Callable<Long>> measurements = new LinkedHashMap<>();

	/** Long enough for every library to start waiting. */
	private final Duration work;

	private ConfirmationComparison(int delayMicros) {
		this.work = Duration.ofMillis(10).plusNanos(5000L * delayMicros);
	}

	/**
	 * Runs the comparison.
	 * @param args {@code sentinel} or {@code cluster}, and optionally the number of
	 * rounds and the network delay per round trip in microseconds
	 */
	public static void main(String[] args) throws Exception {
		if (args.length == 0 || !List.of("sentinel", "cluster").contains(args[0])) {
			throw new IllegalArgumentException("The first argument must be sentinel or cluster");
		}
		int rounds = (args.length > 1) ? Integer.parseInt(args[1]) : 500;
		int delayMicros = (args.length > 2) ? Integer.parseInt(args[2]) : 1000;
		try (ReplicatedDeployment redis = args[0].equals("cluster") ? new ClusterDeployment(delayMicros)
				: new SentinelDeployment(delayMicros);
				RespClient plain = new RespClient("127.0.0.1", redis.master().port(), 10_000);
				ConfirmationComparison comparison = new ConfirmationComparison(delayMicros)) {
			redis.setDelayEnabled(false);
			comparison.measurements.put("PING |", () -> ping(plain));
			comparison.add("dlock", redis::connectDlock);
			comparison.add("dlock, min-acks=0", redis::connectDlockWithoutConfirmation);
			comparison.add("Redisson", redis::connectRedisson);
			redis.setDelayEnabled(true);
			comparison.run(WARM_UP_ROUNDS);
			print(comparison.run(rounds));
			comparison.printThroughput(redis.master());
		}
	}

	/** Connects two instances of a library, warms them up and adds their measurements. */
	private void add(String library, Supplier<LockClient> connector) throws Exception {
		LockClient holder = connector.get();
		this.clients.add(holder);
		this.holders.put(library, holder);
		LockClient waiter = connector.get();
		this.clients.add(waiter);
		for (int i = 0; i < WARM_UP_CYCLES; i++) {
			acquireAndRelease(holder, library);
		}
		this.measurements.put("Acquire | " + library, () -> acquire(holder, library));
		this.measurements.put("Acquire and release | " + library, () -> acquireAndRelease(holder, library));
		this.measurements.put("Handover | " + library, () -> handOver(holder, waiter, library));
	}

	private Map<String, List<Long>> run(int rounds) throws Exception {
		Map<String, List<Long>> samples = new LinkedHashMap<>();
		List<String> order = new ArrayList<>(this.measurements.keySet());
		order.forEach((title) -> samples.put(title, new ArrayList<>()));
		for (int round = 0; round < rounds; round++) {
			Collections.shuffle(order); // A sample also depends on what preceded it.
			for (String title : order) {
				long nanos = Objects.requireNonNull(this.measurements.get(title)).call();
				Objects.requireNonNull(samples.get(title)).add(nanos);
			}
		}
		return samples;
	}

	/** The libraries alternate in slices of one second. */
	private void printThroughput(RedisServer master) throws Exception {
		Map<String, List<Double>> rates = new LinkedHashMap<>();
		try (RequestLoad load = new RequestLoad(master)) {
			for (int slice = 0; slice < THROUGHPUT_SLICES; slice++) {
				for (Map.Entry<String, LockClient> holder : this.holders.entrySet()) {
					rates.computeIfAbsent(holder.getKey(), (library) -> new ArrayList<>())
						.add(load.saturate(holder.getValue(), Duration.ofSeconds(1)).cyclesPerSecond());
				}
			}
		}
		rates.forEach((library, slices) -> System.out.printf(Locale.ROOT, "| 64 threads | %s | %.0f per second | | |%n",
				library, slices.stream().sorted().toList().get(THROUGHPUT_SLICES / 2)));
	}

	private static long ping(RespClient client) throws Exception {
		long start = System.nanoTime();
		client.execute("PING");
		return System.nanoTime() - start;
	}

	private static long acquire(LockClient client, String key) throws Exception {
		long start = System.nanoTime();
		client.lock(key);
		long acquiredAt = System.nanoTime();
		client.unlock(key);
		return acquiredAt - start;
	}

	private static long acquireAndRelease(LockClient client, String key) throws Exception {
		long start = System.nanoTime();
		client.lock(key);
		client.unlock(key);
		return System.nanoTime() - start;
	}

	private long handOver(LockClient holder, LockClient waiter, String key) throws Exception {
		holder.lock(key);
		Future<Long> acquiredAt = this.waiterThread.submit(() -> {
			waiter.lock(key);
			long now = System.nanoTime();
			waiter.unlock(key);
			return now;
		});
		TimeUnit.NANOSECONDS.sleep(this.work.toNanos());
		long releasedAt = System.nanoTime();
		holder.unlock(key);
		return acquiredAt.get() - releasedAt;
	}

	private static void print(Map<String, List<Long>> samples) {
		System.out.println("| Operation | Library | Median | Quartiles | Median, relative to PING |");
		System.out.println("|---|---|---|---|---|");
		double roundTrip = millis(samples.values().iterator().next(), 50);
		samples.forEach((title, nanos) -> System.out.printf(Locale.ROOT, "| %s | %.2f ms | %.2f to %.2f ms | %.2f |%n",
				title, millis(nanos, 50), millis(nanos, 25), millis(nanos, 75), millis(nanos, 50) / roundTrip));
	}

	private static double millis(List<Long> nanos, int percentile) {
		return nanos.stream().sorted().toList().get(nanos.size() * percentile / 100) / 1e6;
	}

	@Override
	public void close() {
		this.waiterThread.shutdownNow();
		this.clients.forEach(LockClient::close);
	}

}
