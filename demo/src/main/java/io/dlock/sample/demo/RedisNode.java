package io.dlock.sample.demo;

import java.io.BufferedReader;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.CharBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * A Redis server or sentinel that the demo has started. Each command uses a new socket,
 * because a client library would log warnings about the servers that the visitor kills.
 *
 * @param port the port on {@link #HOST}
 */
record RedisNode(int port) {

	static final String HOST = "127.0.0.1";

	private static final Duration STARTUP_TIMEOUT = Duration.ofSeconds(20);

	/** Returns the ports of the given nodes, separated by commas. */
	static String ports(List<RedisNode> nodes) {
		return nodes.stream().map((node) -> Integer.toString(node.port())).collect(Collectors.joining(","));
	}

	String address() {
		return HOST + ":" + this.port;
	}

	/** Returns the response to a command, which is empty if the node is down. */
	String send(String command) {
		try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), this.port)) {
			socket.setSoTimeout(1000);
			socket.getOutputStream().write((command + "\r\n").getBytes(StandardCharsets.UTF_8));
			return read(
					new BufferedReader(new InputStreamReader(socket.getInputStream(), StandardCharsets.ISO_8859_1)));
		}
		catch (IOException ex) {
			return "";
		}
	}

	/** Reads a one-line response such as {@code +OK}, or a string that has a length. */
	private static String read(BufferedReader reader) throws IOException {
		String line = Objects.requireNonNullElse(reader.readLine(), "");
		if (!line.startsWith("$")) {
			return line;
		}
		CharBuffer text = CharBuffer.allocate(Integer.parseInt(line.substring(1)));
		while (text.hasRemaining()) {
			if (reader.read(text) < 0) {
				throw new EOFException();
			}
		}
		return text.flip().toString();
	}

	/** Returns the fields of {@code INFO}, or no fields if the node is down. */
	Map<String, String> info() {
		return send("INFO").lines()
			.map((line) -> line.split(":", 2))
			.filter((field) -> field.length == 2)
			.collect(Collectors.toMap((field) -> field[0], (field) -> field[1], (first, second) -> first));
	}

	/** An open port is not enough, because Docker accepts connections before Redis. */
	boolean isResponding() {
		return send("PING").equals("+PONG");
	}

	/** Waits until the node, which runs in the given process, meets a condition. */
	void await(Process process, Predicate<RedisNode> ready) throws UnavailableException, InterruptedException {
		long deadline = System.nanoTime() + STARTUP_TIMEOUT.toNanos();
		while (!ready.test(this)) {
			if (process.waitFor(50, TimeUnit.MILLISECONDS)) {
				throw new UnavailableException("the server exited with status " + process.exitValue());
			}
			if (System.nanoTime() - deadline > 0) {
				throw new UnavailableException(
						"the server was not ready within " + STARTUP_TIMEOUT.toSeconds() + " seconds");
			}
		}
	}

}
