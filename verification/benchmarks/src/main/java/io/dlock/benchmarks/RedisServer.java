package io.dlock.benchmarks;

import java.io.File;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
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

	private final @Nullable NetworkDelay delay;

	/**
	 * Starts a server.
	 * @param delayMicros the time to add to each round trip, or 0 to connect directly
	 * @param options further command-line arguments
	 */
	RedisServer(int delayMicros, String... options) throws IOException {
		try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
			this.port = socket.getLocalPort();
		}
		this.directory = Files.createTempDirectory("dlock-benchmark").toFile();
		List<String> command = new ArrayList<>(
				List.of("redis-server", "--port", Integer.toString(this.port), "--bind", "127.0.0.1", "--save", ""));
		command.addAll(List.of(options));
		this.process = new ProcessBuilder(command).directory(this.directory).redirectErrorStream(true).start();
		Runtime.getRuntime().addShutdownHook(new Thread(this::close));
		if (this.process.inputReader().lines().noneMatch((line) -> line.contains("Ready to accept connections"))) {
			throw new IOException("redis-server did not start");
		}
		this.delay = (delayMicros > 0) ? new NetworkDelay(this.port, delayMicros) : null;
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

	/** Returns a numeric field of the server's {@code INFO}. */
	double info(String field) throws IOException {
		try (RespClient client = new RespClient("127.0.0.1", this.port, 10_000)) {
			return client.execute("INFO")
				.lines()
				.filter((line) -> line.startsWith(field + ":"))
				.mapToDouble((line) -> Double.parseDouble(line.substring(field.length() + 1)))
				.findFirst()
				.orElseThrow();
		}
	}

	/** Returns the CPU time that the server has used, including time in the kernel. */
	double cpuSeconds() throws IOException {
		return info("used_cpu_user") + info("used_cpu_sys");
	}

	ProcessHandle process() {
		return this.process.toHandle();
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
