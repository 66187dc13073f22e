package io.dlock.benchmarks;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;

import io.dlock.benchmarks.RequestLoad.Result;

/**
 * Measures what confirmation costs the master and the sentinels of a
 * {@link SentinelDeployment}, and how locks perform once the replicas are gone. Like
 * {@link RedisCapacity}, it uses the append-only file and no network delay.
 */
public final class SentinelCapacity {

	private static final int IDLE_INSTANCES = 4;

	private static final Duration MEASUREMENT = Duration.ofSeconds(5);

	private static final Duration SLICE = Duration.ofSeconds(1);

	private static final int SLICES = 5;

	private final SentinelDeployment redis;

	private final ServerUsage unusedMaster;

	/** The sentinels also send commands to each other. */
	private final ServerUsage unusedSentinel;

	private SentinelCapacity(SentinelDeployment redis) throws Exception {
		this.redis = redis;
		this.unusedMaster = ServerUsage.measure(redis.master(), MEASUREMENT);
		this.unusedSentinel = ServerUsage.measure(redis.firstSentinel(), MEASUREMENT);
	}

	/**
	 * Runs the measurements.
	 * @param args ignored
	 */
	public static void main(String[] args) throws Exception {
		try (SentinelDeployment redis = new SentinelDeployment(0, "--appendonly", "yes");
				RequestLoad load = new RequestLoad(redis.master())) {
			SentinelCapacity capacity = new SentinelCapacity(redis);
			capacity.measureIdleInstances();
			try (LockClient client = redis.connectDlock(Map.of())) {
				capacity.measureLoad(load, client);
				capacity.measureWithoutReplicas(load, client);
			}
		}
	}

	private void measureIdleInstances() throws Exception {
		List<LockClient> instances = new ArrayList<>();
		try {
			while (instances.size() < IDLE_INSTANCES) {
				instances.add(this.redis.connectDlock(Map.of()));
			}
			TimeUnit.SECONDS.sleep(5); // Instances connect in the background.
			printIdle("master", this.redis.master(), this.unusedMaster);
			printIdle("each sentinel", this.redis.firstSentinel(), this.unusedSentinel);
		}
		finally {
			instances.forEach(LockClient::close);
		}
	}

	private static void printIdle(String title, RedisServer server, ServerUsage without) throws Exception {
		ServerUsage with = ServerUsage.measure(server, MEASUREMENT);
		System.out.printf("Idle instance, %s: %.1f connections, %.1f commands per second%n", title,
				(with.connections() - without.connections()) / IDLE_INSTANCES,
				(with.commandsPerSecond() - without.commandsPerSecond()) / IDLE_INSTANCES);
	}

	private void measureLoad(RequestLoad load, LockClient confirmed) throws Exception {
		try (LockClient unconfirmed = this.redis.connectDlockWithoutConfirmation()) {
			compare("Warm-up", load, confirmed, unconfirmed, Duration.ZERO);
			compare("Saturation", load, confirmed, unconfirmed, Duration.ZERO);
			compare("1,000 locks per second", load, confirmed, unconfirmed, Duration.ofMillis(1));
		}
	}

	/** The clients alternate, so background load affects both equally. */
	private static void compare(String title, RequestLoad load, LockClient confirmed, LockClient unconfirmed,
			Duration interval) throws Exception {
		List<Result> with = new ArrayList<>();
		List<Result> without = new ArrayList<>();
		for (int i = 0; i < SLICES; i++) {
			with.add(load.run(confirmed, SLICE, interval));
			without.add(load.run(unconfirmed, SLICE, interval));
		}
		printSlices(title + ", with confirmation", with);
		printSlices(title + ", with min-acks=0", without);
	}

	private static void printSlices(String title, List<Result> slices) {
		double[] rates = slices.stream().mapToDouble(Result::cyclesPerSecond).sorted().toArray();
		double[] micros = slices.stream().mapToDouble(Result::redisMicrosPerCycle).sorted().toArray();
		System.out.printf("%s: %,.0f cycles per second, %.0f us of the master's CPU each (quartiles: %.0f to %.0f)%n",
				title, rates[SLICES / 2], micros[SLICES / 2], micros[SLICES / 4], micros[3 * SLICES / 4]);
	}

	private void measureWithoutReplicas(RequestLoad load, LockClient client) throws Exception {
		this.redis.killReplicas();
		load.saturate(client, SLICE);
		printWithoutReplicas("one thread", () -> {
			long end = System.nanoTime() + MEASUREMENT.toNanos();
			long cycles = 0;
			for (; System.nanoTime() - end < 0; cycles++) {
				client.lock("orders");
				client.unlock("orders");
			}
			return cycles;
		});
		printWithoutReplicas("64 threads", () -> load.saturate(client, MEASUREMENT).cycles());
		printWithoutReplicas("idle", () -> {
			TimeUnit.NANOSECONDS.sleep(MEASUREMENT.toNanos());
			return 0L;
		});
	}

	/** Runs a workload that returns its number of cycles. */
	private void printWithoutReplicas(String title, Callable<Long> workload) throws Exception {
		RedisServer sentinel = this.redis.firstSentinel();
		double commands = sentinel.info("total_commands_processed");
		long start = System.nanoTime();
		long cycles = workload.call();
		double seconds = (System.nanoTime() - start) / 1e9;
		double commandsPerSecond = (sentinel.info("total_commands_processed") - commands) / seconds;
		System.out.printf("Without replicas, %s: %,.0f cycles per second, %.0f commands per second to each sentinel%n",
				title, cycles / seconds, commandsPerSecond - this.unusedSentinel.commandsPerSecond());
	}

}
