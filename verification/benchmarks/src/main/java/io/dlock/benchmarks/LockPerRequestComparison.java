package io.dlock.benchmarks;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.function.ToDoubleFunction;
import java.util.stream.IntStream;

import io.dlock.benchmarks.RequestLoad.Result;

/**
 * Compares the throughput of the libraries under a {@link RequestLoad}, and prints a
 * table. The libraries alternate in short slices, so that background load affects all of
 * them alike.
 */
public final class LockPerRequestComparison {

	private static final List<Library> LIBRARIES = List.of(Library.DLOCK, Library.SPRING_INTEGRATION,
			Library.SPRING_INTEGRATION_PUB_SUB, Library.REDISSON);

	private static final Duration SLICE = Duration.ofSeconds(1);

	private LockPerRequestComparison() {
	}

	/**
	 * Runs the comparison.
	 * @param args optionally, the number of slices per library, and the network delay per
	 * round trip in microseconds. The warm-up has twice as many slices
	 */
	public static void main(String[] args) throws Exception {
		int slices = (args.length > 0) ? Integer.parseInt(args[0]) : 15;
		try (RedisServer redis = new RedisServer((args.length > 1) ? Integer.parseInt(args[1]) : 1000);
				RequestLoad load = new RequestLoad(redis)) {
			Map<Library, LockClient> clients = new EnumMap<>(Library.class);
			try {
				LIBRARIES.forEach((library) -> clients.put(library, library.connect(redis.port())));
				for (String phase : List.of("Warm-up 1", "Warm-up 2", "Measurement")) {
					print(phase, alternate(load, clients, slices));
				}
			}
			finally {
				clients.values().forEach(LockClient::close);
			}
		}
	}

	private static Map<Library, List<Result>> alternate(RequestLoad load, Map<Library, LockClient> clients, int slices)
			throws Exception {
		Map<Library, List<Result>> results = new EnumMap<>(Library.class);
		List<Map.Entry<Library, LockClient>> order = new ArrayList<>(clients.entrySet());
		for (int i = 0; i < slices; i++) {
			for (Map.Entry<Library, LockClient> client : order) {
				results.computeIfAbsent(client.getKey(), (library) -> new ArrayList<>())
					.add(load.saturate(client.getValue(), SLICE));
			}
			Collections.reverse(order);
		}
		return results;
	}

	private static void print(String phase, Map<Library, List<Result>> results) {
		System.out.printf("%n| %s | Cycles per second | dlock's relative rate (quartiles) "
				+ "| Client CPU per cycle | Redis CPU per cycle |%n|---|---|---|---|---|%n", phase);
		List<Result> dlock = results.getOrDefault(Library.DLOCK, List.of());
		results.forEach((library, slices) -> {
			double[] ratios = IntStream.range(0, slices.size())
				.mapToDouble((i) -> dlock.get(i).cyclesPerSecond() / slices.get(i).cyclesPerSecond())
				.sorted()
				.toArray();
			System.out.printf("| %s | %,.0f | %.2f (%.2f to %.2f) | %.0f us | %.0f us |%n", library.title,
					median(slices, Result::cyclesPerSecond), ratios[ratios.length / 2], ratios[ratios.length / 4],
					ratios[3 * ratios.length / 4], median(slices, Result::clientMicrosPerCycle),
					median(slices, Result::redisMicrosPerCycle));
		});
	}

	private static double median(List<Result> slices, ToDoubleFunction<Result> figure) {
		return slices.stream().mapToDouble(figure).sorted().toArray()[slices.size() / 2];
	}

}
