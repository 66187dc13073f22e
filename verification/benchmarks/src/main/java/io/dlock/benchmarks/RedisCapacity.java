package io.dlock.benchmarks;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

import io.dlock.benchmarks.RequestLoad.Result;

/**
 * Measures what idle instances and a {@link RequestLoad} cost a Redis server, for the
 * section on capacity in the Redis guide. The server uses the append-only file, as that
 * guide recommends.
 */
public final class RedisCapacity {

	private static final int IDLE_INSTANCES = 20;

	private static final Duration MEASUREMENT = Duration.ofSeconds(30);

	/** How long {@code grant.lua} keeps a fence key. */
	private static final Duration FENCE_TTL = Library.TTL.multipliedBy(20).plusMinutes(1);

	private RedisCapacity() {
	}

	/**
	 * Runs the measurements.
	 * @param args ignored
	 */
	public static void main(String[] args) throws Exception {
		try (RedisServer redis = new RedisServer(0, "--appendonly", "yes")) {
			measureIdleInstances(redis);
			measureLoad(redis);
		}
	}

	private static void measureIdleInstances(RedisServer redis) throws Exception {
		ServerUsage without = ServerUsage.measure(redis, MEASUREMENT);
		double bytesWithout = redis.info("used_memory");
		List<LockClient> instances = new ArrayList<>();
		try {
			while (instances.size() < IDLE_INSTANCES) {
				instances.add(Library.DLOCK.connect(redis.port()));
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

	private static void measureLoad(RedisServer redis) throws Exception {
		try (LockClient client = Library.DLOCK.connect(redis.port()); RequestLoad load = new RequestLoad(redis)) {
			double bytesBefore = redis.info("used_memory");
			// Reaches the steady state, in which fence keys expire as fast as they
			// appear.
			load.run(client, FENCE_TTL.plus(MEASUREMENT), Duration.ofMillis(1));
			print("Steady load", load.run(client, MEASUREMENT, Duration.ofMillis(1)));
			System.out.printf("Fence keys: %.0f MB%n", (redis.info("used_memory") - bytesBefore) / 1e6);
			print("Saturation", load.saturate(client, MEASUREMENT));
		}
	}

	private static void print(String title, Result result) {
		System.out.printf("%s: %,.0f cycles per second, %.0f us of Redis CPU each, or %,.0f cycles per core%n", title,
				result.cyclesPerSecond(), result.redisMicrosPerCycle(), 1e6 / result.redisMicrosPerCycle());
	}

}
