package io.dlock.benchmarks;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;

import org.jspecify.annotations.Nullable;

/**
 * A {@code redis-server} process without persistence, started from the {@code PATH}.
 */
final class RedisServer implements AutoCloseable {

	private final int port;

	private final Process process;

	private final @Nullable NetworkDelay delay;

	/**
	 * Starts a server.
	 * @param delayMicros the time to add to each round trip, or 0 to connect directly
	 */
	RedisServer(int delayMicros) throws IOException {
		try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
			this.port = socket.getLocalPort();
		}
		this.process = new ProcessBuilder("redis-server", "--port", Integer.toString(this.port), "--bind", "127.0.0.1",
				"--save", "")
			.redirectErrorStream(true)
			.start();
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

	ProcessHandle process() {
		return this.process.toHandle();
	}

	@Override
	public void close() {
		this.process.destroyForcibly();
		if (this.delay != null) {
			this.delay.close();
		}
	}

}
