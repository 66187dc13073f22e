package io.dlock.benchmarks;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;

import io.dlock.benchmarks.RequestLoad.Result;

/**
 * Measures what idle instances, a {@link RequestLoad} and held locks cost a Redis server.
 * The server uses the append-only file, as the Redis guide recommends.
 */
public final class RedisCapacity {

	private static final int IDLE_INSTANCES = 20;

	private static final Duration MEASUREMENT = Duration.ofSeconds(10);

	private static final int HELD_LOCKS = 13_000;

	private RedisCapacity() {
	}

	/**
	 * Runs the measurements.
	 * @param args ignored
	 */
	public static void main(String[] args) throws Exception {
		try (StandaloneDeployment redis = new StandaloneDeployment(0, "--appendonly", "yes")) {
			measureIdleInstances(redis);
			try (LockClient dlock = redis.connectDlock(Map.of()); LockClient redisson = redis.connectRedisson()) {
				measureLoad(redis.master(), dlock);
				for (String phase : List.of("Warm-up", "Measurement")) {
					measureRenewals(phase + ", dlock", redis.master(), dlock);
					measureRenewals(phase + ", Redisson", redis.master(), redisson);
				}
			}
		}
	}

	private static void measureIdleInstances(RedisDeployment deployment) throws Exception {
		RedisServer redis = deployment.master();
		ServerUsage without = ServerUsage.measure(redis, MEASUREMENT);
		double bytesWithout = redis.info("used_memory");
		List<LockClient> instances = new ArrayList<>();
		try {
			while (instances.size() < IDLE_INSTANCES) {
				instances.add(deployment.connectDlock(Map.of()));
			}
			TimeUnit.SECONDS.sleep(5); // Instances connect in the background.
			ServerUsage with = ServerUsage.measure(redis, MEASUREMENT);
			System.out.printf("Idle instance: %.1f connections, %.0f kB, %.2f commands per second, %.3f millicores%n",
					(with.connections() - without.connections()) / IDLE_INSTANCES,
					(redis.info("used_memory") - bytesWithout) / IDLE_INSTANCES / 1000,
					(with.commandsPerSecond() - without.commandsPerSecond()) / IDLE_INSTANCES,
					(with.cores() - without.cores()) / IDLE_INSTANCES * 1000);
		}
		finally {
			instances.forEach(LockClient::close);
		}
	}

	private static void measureLoad(RedisServer redis, LockClient client) throws Exception {
		try (RequestLoad load = new RequestLoad(redis)) {
			print("Warm-up", load.saturate(client, MEASUREMENT));
			print("Saturation", load.saturate(client, MEASUREMENT));
			print("Steady load", load.run(client, MEASUREMENT, Duration.ofMillis(1)));
		}
		// Only the fence keys remain.
		long keys = Long.parseLong(redis.execute("DBSIZE"));
		double bytes = redis.info("used_memory");
		redis.execute("FLUSHALL");
		System.out.printf("Fence keys: %.0f bytes each%n", (bytes - redis.info("used_memory")) / keys);
	}

	private static void measureRenewals(String title, RedisServer redis, LockClient client) throws Exception {
		List<String> keys = IntStream.range(0, HELD_LOCKS).mapToObj((i) -> "item:" + i).toList();
		keys.forEach(client::lock);
		double clientCpu = ClientCpu.seconds();
		ServerUsage usage = ServerUsage.measure(redis, MEASUREMENT);
		System.out.printf("%s, %,d held locks: %.0f millicores in the client, %.0f in Redis%n", title, HELD_LOCKS,
				1000 * (ClientCpu.seconds() - clientCpu) / MEASUREMENT.toSeconds(), 1000 * usage.cores());
		keys.forEach(client::unlock);
	}

	private static void print(String title, Result result) {
		System.out.printf("%s: %,.0f cycles per second, %.0f us of Redis CPU each, or %,.0f cycles per core%n", title,
				result.cyclesPerSecond(), result.redisMicrosPerCycle(), 1e6 / result.redisMicrosPerCycle());
	}

}
