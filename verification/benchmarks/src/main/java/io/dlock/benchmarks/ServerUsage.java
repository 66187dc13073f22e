package io.dlock.benchmarks;

import java.time.Duration;
import java.util.concurrent.TimeUnit;

/** The load of a server. Commands include those that scripts run. */
record ServerUsage(double connections, double commandsPerSecond, double cores) {

	/** Observes a server for the given time. */
	static ServerUsage measure(RedisServer server, Duration duration) throws Exception {
		double commands = server.info("total_commands_processed");
		double cpu = server.cpuSeconds();
		long seconds = duration.toSeconds();
		TimeUnit.SECONDS.sleep(seconds);
		return new ServerUsage(server.info("connected_clients"),
				(server.info("total_commands_processed") - commands) / seconds, (server.cpuSeconds() - cpu) / seconds);
	}

}
