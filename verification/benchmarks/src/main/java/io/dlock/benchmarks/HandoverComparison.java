package io.dlock.benchmarks;

import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Scanner;

/**
 * Compares how long the libraries take to hand a lock over to a waiting process: from the
 * holder's call of {@code unlock()} until the waiter's {@code lock()} returns. It prints
 * a table and writes {@code performance.svg} to the working directory. It does not use
 * JMH, which cannot time an operation that ends in another process.
 */
public final class HandoverComparison {

	static final List<Library> LIBRARIES = List.of(Library.DLOCK, Library.REDISSON, Library.REDISSON_FAIR,
			Library.SPRING_INTEGRATION, Library.SPRING_INTEGRATION_PUB_SUB);

	/** The libraries take turns, so background load affects all of them alike. */
	private static final int ROUNDS = 3;

	private final List<Process> processes = new ArrayList<>();

	private final Path sharedFile;

	private final Map<Scenario, Map<Library, List<Long>>> handoverNanos = new EnumMap<>(Scenario.class);

	private HandoverComparison(Path sharedFile) {
		this.sharedFile = sharedFile;
	}

	/**
	 * Runs the comparison.
	 * @param args optionally, the duration of each measurement in seconds, and the
	 * network delay per round trip in microseconds
	 */
	public static void main(String[] args) throws IOException {
		Duration duration = Duration.ofSeconds((args.length > 0) ? Long.parseLong(args[0]) : 4);
		int delayMicros = (args.length > 1) ? Integer.parseInt(args[1]) : 1000;
		HandoverComparison comparison = new HandoverComparison(Files.createTempFile("handover", ""));
		try (RedisServer redis = new RedisServer(delayMicros)) {
			try {
				comparison.measure(redis, duration);
			}
			finally {
				comparison.close();
			}
		}
		comparison.printTable();
		Files.writeString(Path.of("performance.svg"), comparison.chart(delayMicros));
	}

	private void measure(RedisServer redis, Duration duration) throws IOException {
		for (int i = 0; i < Scenario.WARM_UP.processes; i++) {
			Process process = new ProcessBuilder(ProcessHandle.current().info().command().orElseThrow(), "-cp",
					System.getProperty("java.class.path"), HandoverProcess.class.getName(),
					Integer.toString(redis.port()), this.sharedFile.toString())
				.redirectError(Redirect.INHERIT)
				.start();
			this.processes.add(process);
			readLine(process); // Waits until it has connected.
		}
		redis.setDelayEnabled(false);
		for (Library library : LIBRARIES) {
			run(library, Scenario.WARM_UP, duration.multipliedBy(2));
		}
		redis.setDelayEnabled(true);
		for (int round = 0; round < ROUNDS; round++) {
			for (Scenario scenario : Scenario.MEASURED) {
				for (Library library : LIBRARIES) {
					samples(scenario, library).addAll(run(library, scenario, duration));
				}
			}
		}
	}

	/** Lets the processes compete, and returns the durations of the handovers. */
	private List<Long> run(Library library, Scenario scenario, Duration duration) throws IOException {
		Files.write(this.sharedFile, new byte[HandoverProcess.FILE_SIZE], StandardOpenOption.WRITE);
		List<Process> competitors = this.processes.subList(0, scenario.processes);
		for (Process process : competitors) {
			process.outputWriter().append(library + " " + scenario + " " + duration + "\n").flush();
		}
		List<Long> nanos = new ArrayList<>();
		for (Process process : competitors) {
			try (Scanner scanner = new Scanner(readLine(process))) {
				scanner.tokens().map(Long::valueOf).forEach(nanos::add);
			}
		}
		return nanos;
	}

	private static String readLine(Process process) throws IOException {
		String line = process.inputReader().readLine();
		if (line == null) {
			throw new IOException("A competing process has failed");
		}
		return line;
	}

	private void close() throws IOException {
		this.processes.forEach((process) -> process.destroyForcibly().onExit().join());
		Files.delete(this.sharedFile);
	}

	private List<Long> samples(Scenario scenario, Library library) {
		return this.handoverNanos.computeIfAbsent(scenario, (absent) -> new EnumMap<>(Library.class))
			.computeIfAbsent(library, (absent) -> new ArrayList<>());
	}

	/**
	 * Returns a percentile of the handovers in milliseconds, or NaN if there were none.
	 */
	private double millis(Scenario scenario, Library library, int percentile) {
		List<Long> sorted = samples(scenario, library).stream().sorted().toList();
		return sorted.isEmpty() ? Double.NaN : sorted.get(sorted.size() * percentile / 100) / 1e6;
	}

	private void printTable() {
		System.out.println("| Scenario | Library | Handovers | Median | 90th percentile | Median, relative to dlock |");
		System.out.println("|---|---|---|---|---|---|");
		for (Scenario scenario : Scenario.MEASURED) {
			for (Library library : LIBRARIES) {
				double median = millis(scenario, library, 50);
				System.out.printf(Locale.ROOT, "| %s | %s | %,d | %.2f ms | %.2f ms | %.2f |%n", scenario.title,
						library.title, samples(scenario, library).size(), median, millis(scenario, library, 90),
						median / millis(scenario, Library.DLOCK, 50));
			}
		}
	}

	/** Renders an SVG bar chart. It omits polling, which would dwarf the other bars. */
	private String chart(int delayMicros) {
		List<Library> libraries = LIBRARIES.stream().filter((each) -> each != Library.SPRING_INTEGRATION).toList();
		StringBuilder chart = new StringBuilder(String.format(Locale.ROOT, """
				<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 760 146' role='img'>
				<style>
				text { font: 14px sans-serif; fill: #24292f; }
				rect { fill: #8c959f; }
				.dlock { fill: #1a7f37; }
				@media (prefers-color-scheme: dark) {
				text { fill: #e6edf3; }
				rect { fill: #6e7681; }
				.dlock { fill: #3fb950; }
				}
				</style>
				<text x='10' y='24' font-weight='bold'>Median handover between two processes, with %.1f ms \
				per round trip (shorter is better)</text>
				""", delayMicros / 1000.0));
		double max = libraries.stream().mapToDouble((each) -> millis(Scenario.ALTERNATING, each, 50)).max().orElse(1);
		int y = 40;
		for (Library library : libraries) {
			double median = millis(Scenario.ALTERNATING, library, 50);
			double width = 450 * median / max;
			chart.append(String.format(Locale.ROOT, """
					<text x='212' y='%1$d' text-anchor='end'>%2$s</text>
					<rect x='220' y='%3$d' width='%4$.0f' height='18' class='%2$s'/>
					<text x='%5$.0f' y='%1$d'>%6$.1f ms</text>
					""", y + 14, library.title, y, width, 226 + width, median));
			y += 24;
		}
		return chart.append("</svg>\n").toString();
	}

	/** A workload, in which each process has one thread. */
	enum Scenario {

		/**
		 * A process requests the lock once the other one holds it. The work lasts long
		 * enough for every library to start waiting.
		 */
		ALTERNATING("Two processes, alternating", 2, 10, true),

		/** A process requests the lock again as soon as it has released it. */
		SATURATED("Four processes, saturated", 4, 1, false),

		/** Causes as many handovers as possible, for the JIT compiler. */
		WARM_UP("Warm-up", 4, 0, false);

		static final List<Scenario> MEASURED = List.of(ALTERNATING, SATURATED);

		final String title;

		final int processes;

		final int workMillis;

		final boolean alternates;

		Scenario(String title, int processes, int workMillis, boolean alternates) {
			this.title = title;
			this.processes = processes;
			this.workMillis = workMillis;
			this.alternates = alternates;
		}

	}

}
