package io.dlock.benchmarks;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.ToDoubleFunction;
import java.util.stream.IntStream;

/**
 * Measures candidates and prints a row for each. The candidates run in short slices and
 * in random order, so that background load affects all of them alike.
 */
final class Table {

	private final String title;

	private final int threads;

	private final Duration slice;

	private final List<Row> rows = new ArrayList<>();

	Table(String title, int threads, Duration slice) {
		this.title = title;
		this.threads = threads;
		this.slice = slice;
	}

	/** Adds a candidate whose whole call is timed. */
	void add(String name, Call call) {
		addSelfTimed(name, (thread) -> {
			long start = System.nanoTime();
			call.run(thread);
			return System.nanoTime() - start;
		});
	}

	void addSelfTimed(String name, SelfTimedCall call) {
		this.rows.add(new Row(name, call, new ArrayList<>()));
	}

	/** Warms the candidates up, measures them and prints the results. */
	void run(Deployment store, Deployment database, int warmUpRounds, int rounds) throws Exception {
		ExecutorService executor = Executors.newFixedThreadPool(this.threads);
		try {
			List<Row> order = new ArrayList<>(this.rows);
			for (int round = -warmUpRounds; round < rounds; round++) {
				store.setDelayEnabled(round >= 0);
				database.setDelayEnabled(round >= 0);
				Collections.shuffle(order);
				for (Row row : order) {
					Usage before = Usage.of(store, database);
					List<Long> nanos = runSlice(executor, row.call());
					Slice slice = new Slice(nanos, before, Usage.of(store, database));
					if (round >= 0) {
						row.slices().add(slice);
					}
				}
			}
		}
		finally {
			executor.shutdownNow();
		}
		print();
	}

	private List<Long> runSlice(ExecutorService executor, SelfTimedCall call) throws Exception {
		long end = System.nanoTime() + this.slice.toNanos();
		List<Callable<List<Long>>> callers = IntStream.range(0, this.threads)
			.<Callable<List<Long>>>mapToObj((thread) -> () -> {
				List<Long> nanos = new ArrayList<>();
				do {
					nanos.add(call.run(thread));
				}
				while (System.nanoTime() - end < 0);
				return nanos;
			})
			.toList();
		List<Long> nanos = new ArrayList<>();
		for (Future<List<Long>> caller : executor.invokeAll(callers)) {
			nanos.addAll(caller.get());
		}
		return nanos;
	}

	private void print() {
		System.out.printf("%n| %s | Median, ms | Calls per second | Store requests | Database requests "
				+ "| Client CPU, us | Redis CPU, us |%n|---|---|---|---|---|---|---|%n", this.title);
		for (Row row : this.rows) {
			System.out.printf(Locale.ROOT, "| %s | %.2f | %.0f | %.1f | %.1f | %.0f | %.0f |%n", row.name(),
					row.medianMillis(), 1 / row.perCall(Usage::seconds), row.perCall(Usage::storeRequests),
					row.perCall(Usage::databaseRequests), 1e6 * row.perCall(Usage::clientCpuSeconds),
					1e6 * row.perCall(Usage::storeCpuSeconds));
		}
	}

	/** One call by the thread with the given index. */
	interface Call {

		void run(int thread) throws Exception;

	}

	/** A call that returns the nanoseconds of its relevant part. */
	interface SelfTimedCall {

		long run(int thread) throws Exception;

	}

	private record Row(String name, SelfTimedCall call, List<Slice> slices) {

		double medianMillis() {
			List<Long> nanos = this.slices.stream().flatMap((slice) -> slice.nanos().stream()).sorted().toList();
			return nanos.get(nanos.size() / 2) / 1e6;
		}

		/** Returns the increase of a counter per call, in the median slice. */
		double perCall(ToDoubleFunction<Usage> counter) {
			return this.slices.stream()
				.mapToDouble((slice) -> (counter.applyAsDouble(slice.after()) - counter.applyAsDouble(slice.before()))
						/ slice.nanos().size())
				.sorted()
				.toArray()[this.slices.size() / 2];
		}

	}

	private record Slice(List<Long> nanos, Usage before, Usage after) {
	}

	/** A reading of all counters. */
	private record Usage(double storeCpuSeconds, double clientCpuSeconds, long storeRequests, long databaseRequests,
			double seconds) {

		static Usage of(Deployment store, Deployment database) throws IOException {
			return new Usage(store.cpuSeconds(), ClientCpu.seconds(), store.requests(), database.requests(),
					System.nanoTime() / 1e9);
		}

	}

}
