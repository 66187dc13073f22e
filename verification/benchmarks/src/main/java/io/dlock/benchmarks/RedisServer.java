package io.dlock.benchmarks;

import java.io.File;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

import io.dlock.testing.RespClient;
import org.jspecify.annotations.Nullable;

import org.springframework.util.FileSystemUtils;

/**
 * A {@code redis-server} process, started from the {@code PATH}. By default, it has no
 * persistence.
 */
final class RedisServer implements AutoCloseable {

	private final int port;

	private final File directory;

	private final Process process;

	/** Assigned only during startup. */
	private @Nullable NetworkDelay delay;

	/**
	 * Starts a server.
	 * @param delayMicros the time to add to each round trip, or 0 to connect directly
	 * @param options further command-line arguments
	 */
	RedisServer(int delayMicros, String... options) throws IOException {
		this("save \"\"", "Ready to accept connections", options);
		this.delay = (delayMicros > 0) ? new NetworkDelay(this.port, delayMicros) : null;
	}

	private RedisServer(String configuration, String readyMessage, String... options) throws IOException {
		try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
			this.port = socket.getLocalPort();
		}
		this.directory = Files.createTempDirectory("dlock-benchmark").toFile();
		Path file = Files.writeString(this.directory.toPath().resolve("redis.conf"), configuration + "\n");
		List<String> command = new ArrayList<>(
				List.of("redis-server", file.toString(), "--port", Integer.toString(this.port), "--bind", "127.0.0.1"));
		command.addAll(List.of(options));
		this.process = new ProcessBuilder(command).directory(this.directory).redirectErrorStream(true).start();
		Runtime.getRuntime().addShutdownHook(new Thread(this::close));
		if (this.process.inputReader().lines().noneMatch((line) -> line.contains(readyMessage))) {
			throw new IOException("redis-server did not start");
		}
	}

	/** Starts a sentinel that monitors this server, and has the same network delay. */
	RedisServer startSentinel(String masterName) throws IOException {
		RedisServer sentinel = new RedisServer("sentinel monitor %s 127.0.0.1 %d 2".formatted(masterName, port()),
				"+monitor", "--sentinel");
		sentinel.delay = (this.delay != null) ? this.delay.copyFor(sentinel.port) : null;
		return sentinel;
	}

	/** Returns the port to which clients connect. */
	int port() {
		return (this.delay != null) ? this.delay.port() : this.port;
	}

	/** Turns the network delay on or off. A warm-up is more effective without it. */
	void setDelayEnabled(boolean enabled) {
		if (this.delay != null) {
			this.delay.setEnabled(enabled);
		}
	}

	/** Returns the number of requests that have passed the network delay. */
	long requests() {
		return (this.delay != null) ? this.delay.requests() : 0;
	}

	/** Returns a numeric field of the server's {@code INFO}. */
	double info(String field) throws IOException {
		return execute("INFO").lines()
			.filter((line) -> line.startsWith(field + ":"))
			.mapToDouble((line) -> Double.parseDouble(line.substring(field.length() + 1)))
			.findFirst()
			.orElseThrow();
	}

	/** Runs a command without the network delay. */
	String execute(String... command) throws IOException {
		try (RespClient client = new RespClient("127.0.0.1", this.port, 10_000)) {
			return client.execute(command);
		}
	}

	/** Returns the CPU time that the server has used, including time in the kernel. */
	double cpuSeconds() throws IOException {
		return info("used_cpu_user") + info("used_cpu_sys");
	}

	@Override
	public void close() {
		this.process.destroyForcibly();
		FileSystemUtils.deleteRecursively(this.directory);
		if (this.delay != null) {
			this.delay.close();
		}
	}

}
