package io.dlock.benchmarks;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;

import org.springframework.boot.json.JsonParserFactory;

/**
 * Prints a table from the JSON results of several JMH rounds.
 */
final class ResultsReport {

	/** A ratio is marked as noisy if it varies by more than this factor across rounds. */
	private static final double NOISE_THRESHOLD = 1.5;

	private static final List<Row> ROWS = List.of(
			new Row("FreeLockBenchmark.oneThread", "µs", "Acquire and release an uncontended lock"),
			new Row("FreeLockBenchmark.manyThreads", "µs", "16 threads, one lock each"),
			new Row("ContendedLockBenchmark.threads", "µs", "16 threads, the same lock"),
			new Row("ContendedLockBenchmark.processes", "µs", "Hand over a lock to a waiting process"),
			new Row("HeldLocksBenchmark.hold:acquireMillis", "ms", "Acquire 10,000 locks in one thread"),
			new Row("HeldLocksBenchmark.hold:clientMillis", "ms", "Hold them for 10 s: client CPU time"),
			new Row("HeldLocksBenchmark.hold:redisMillis", "ms", "Hold them for 10 s: Redis CPU time"));

	/** The scores of each round, keyed by metric and library. */
	private final List<Map<String, Double>> rounds = new ArrayList<>();

	public static void main(String[] files) throws IOException {
		ResultsReport report = new ResultsReport();
		for (String file : files) {
			report.read(Files.readString(Path.of(file)));
		}
		report.printTable();
	}

	private void read(String json) {
		Map<String, Double> round = new HashMap<>();
		for (Object result : JsonParserFactory.getJsonParser().parseList(json)) {
			String benchmark = get(result, "benchmark").toString().replace("io.dlock.benchmarks.", "");
			Object library = get(get(result, "params"), "library");
			round.put(benchmark + library, score(get(result, "primaryMetric")));
			((Map<?, ?>) get(result, "secondaryMetrics"))
				.forEach((name, metric) -> round.put(benchmark + ":" + name + library, score(metric)));
		}
		this.rounds.add(round);
	}

	private static Object get(Object map, String key) {
		return Objects.requireNonNull(((Map<?, ?>) map).get(key), key);
	}

	private static double score(Object metric) {
		return ((Number) get(metric, "score")).doubleValue();
	}

	private void printTable() {
		List<String> titles = Stream.of(Library.values()).map((library) -> library.title).toList();
		System.out.println("\n| | " + String.join(" | ", titles) + " |\n|---" + "|---".repeat(titles.size()) + "|");
		for (Row row : ROWS) {
			List<String> cells = Stream.of(Library.values())
				.map((library) -> cell(row.metric(), row.unit(), library))
				.toList();
			if (scores(row.metric(), Library.DLOCK, false).length > 0) {
				System.out.println("| " + row.title() + " | " + String.join(" | ", cells) + " |");
			}
		}
	}

	private String cell(String name, String unit, Library library) {
		if (library == Library.DLOCK) {
			return "%,.0f %s".formatted(median(scores(name, library, false)), unit);
		}
		double[] ratios = scores(name, library, true);
		if (ratios.length == 0) {
			return "";
		}
		boolean noisy = ratios[ratios.length - 1] > NOISE_THRESHOLD * ratios[0];
		return "%s%.2f".formatted(noisy ? "~ " : "", median(ratios));
	}

	/** Returns the sorted scores of all rounds, either absolute or relative to dlock. */
	private double[] scores(String name, Library library, boolean relative) {
		return this.rounds.stream()
			.mapToDouble((round) -> score(round, name, library) / (relative ? score(round, name, Library.DLOCK) : 1))
			.filter(Double::isFinite)
			.sorted()
			.toArray();
	}

	private static double score(Map<String, Double> round, String name, Library library) {
		return round.getOrDefault(name + library, Double.NaN);
	}

	private static double median(double[] sorted) {
		return (sorted.length > 0) ? sorted[sorted.length / 2] : Double.NaN;
	}

	private record Row(String metric, String unit, String title) {
	}

}
