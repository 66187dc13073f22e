package io.dlock.sample.demo;

import java.io.IOException;
import java.net.URI;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

import org.springframework.boot.context.config.ConfigDataEnvironmentPostProcessor;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.core.env.SimpleCommandLinePropertySource;
import org.springframework.core.env.StandardEnvironment;

/**
 * The lock store of the demo.
 *
 * @param description the description for the log and the page
 * @param jvmOptions the JVM options that make an instance use the store
 */
record DemoStore(String description, List<String> jvmOptions) {

	/** System property with the ports of the Redis servers that the launcher started. */
	static final String SERVER_PORTS = "demo.server-ports";

	/** System property with the ports of the sentinels that the launcher started. */
	static final String SENTINEL_PORTS = "demo.sentinel-ports";

	private static final String USE_REDIS = "-Ddlock.store=redis";

	/**
	 * Selects the store that the user configured. Without configuration, starts Redis or
	 * falls back to H2.
	 * @param args the command-line arguments of the launcher
	 */
	static DemoStore select(String... args) throws IOException, InterruptedException {
		StandardEnvironment environment = new StandardEnvironment();
		environment.getPropertySources().addFirst(new SimpleCommandLinePropertySource(args));
		// Read before application.yml is loaded, which always sets this property.
		String requestedStore = environment.getProperty("dlock.store");
		if ("jdbc".equalsIgnoreCase(requestedStore)) {
			return new DemoStore("H2", List.of());
		}
		ConfigDataEnvironmentPostProcessor.applyTo(environment);
		List<String> sentinels = Binder.get(environment)
			.bind("dlock.sentinel.nodes", Bindable.listOf(String.class))
			.orElseGet(List::of);
		if (!sentinels.isEmpty()) {
			assertReachable(sentinels);
			String master = environment.getProperty("dlock.sentinel.master", "mymaster");
			return new DemoStore("Redis Sentinel (" + master + ")", List.of(USE_REDIS));
		}
		if (Stream.of("dlock.url", "dlock.host", "dlock.port", "dlock.cluster.nodes")
			.anyMatch(environment::containsProperty)) {
			return new DemoStore("Redis (external server)", List.of(USE_REDIS));
		}
		return startFirstAvailable();
	}

	private static DemoStore startFirstAvailable() throws IOException, InterruptedException {
		List<String> failures = new ArrayList<>();
		for (String source : List.of("redis-server", "valkey-server", "docker", "conda-forge")) {
			try {
				return switch (source) {
					case "docker" -> startContainer();
					case "conda-forge" -> startSentinel(source, CondaInstaller.obtainServer());
					default -> startSentinel(source, source);
				};
			}
			catch (UnavailableException ex) {
				failures.add("  %s: %s".formatted(source, ex.getMessage()));
			}
		}
		System.out.println("Could not start Redis, so the demo falls back to H2:");
		failures.forEach(System.out::println);
		// A system property takes precedence over a DLOCK_STORE environment variable.
		return new DemoStore("H2 (Redis is not available)", List.of("-Ddlock.store=jdbc"));
	}

	private static DemoStore startSentinel(String source, String executable)
			throws UnavailableException, IOException, InterruptedException {
		SentinelGroup group = new SentinelLauncher(executable).start();
		List<String> nodes = group.sentinels().stream().map(RedisNode::address).toList();
		return new DemoStore("Redis Sentinel (" + source + ")",
				List.of("-Dspring.profiles.include=sentinel", "-Ddlock.sentinel.nodes=" + String.join(",", nodes),
						"-D" + SERVER_PORTS + "=" + RedisNode.ports(group.servers()),
						"-D" + SENTINEL_PORTS + "=" + RedisNode.ports(group.sentinels())));
	}

	private static DemoStore startContainer() throws UnavailableException, IOException, InterruptedException {
		int port = RedisContainer.start().port();
		return new DemoStore("Redis (Docker container on port " + port + ")", List.of(USE_REDIS,
				"-Ddlock.host=" + RedisNode.HOST, "-Ddlock.port=" + port, "-D" + SERVER_PORTS + "=" + port));
	}

	private static void assertReachable(List<String> sentinels) {
		for (String sentinel : sentinels) {
			URI address = URI.create("redis://" + sentinel);
			if (Ports.isOpen(address.getHost(), (address.getPort() != -1) ? address.getPort() : 26379)) {
				return;
			}
		}
		throw new IllegalStateException(
				"None of the sentinels %s is reachable. Start them with 'docker compose up -d'".formatted(sentinels));
	}

}
