package io.dlock.testing;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Stream;

import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;
import org.opentest4j.TestAbortedException;

/**
 * A real Redis or Valkey server on a free port of 127.0.0.1, without persistence by
 * default. It runs as a child process if it is installed, and otherwise in a container.
 * Servers that connect to each other (replicas, Sentinel and Cluster) must be installed.
 * The caller must close the server.
 */
public final class RedisServer implements AutoCloseable {

	/** The Docker image that is used if no server is installed. */
	public static final String IMAGE = System.getProperty("dlock.test.redis-image", "redis:8-alpine");

	/** The reason for skipping a test unless {@link #isAvailable()}. */
	public static final String NOT_AVAILABLE = "Requires Redis: install Docker, or redis-server or valkey-server 7.0+";

	/** The reason for skipping a test unless {@link #isInstalled()}. */
	public static final String NOT_INSTALLED = "Requires a local Redis: install redis-server or valkey-server 7.0+";

	private static final @Nullable Path PROGRAM = findProgram();

	private static final String HOST = "127.0.0.1";

	private static final int TIMEOUT_MILLIS = 20_000;

	private final int port = freePort();

	private final ManagedServer process = isInstalled() ? new ServerProcess()
			: new ServerContainer(IMAGE, this.port, this.port, Map.of());

	private final List<String> arguments;

	private volatile boolean paused;

	private RedisServer(List<String> arguments) {
		this.arguments = arguments;
	}

	private static @Nullable Path findProgram() {
		return Stream.of("redis-server", "valkey-server")
			.flatMap(ServerProcess::find)
			.filter(RedisServer::isNewEnough)
			.findFirst()
			.orElse(null);
	}

	private static boolean isNewEnough(Path program) {
		try {
			return new ProcessBuilder(program.toString(), "--version").start()
				.inputReader()
				.lines()
				.anyMatch((line) -> line.matches(".* v=([7-9]|\\d\\d).*"));
		}
		catch (IOException ex) {
			throw new UncheckedIOException(ex);
		}
	}

	/** Returns whether a standalone server can be started, if only in a container. */
	public static boolean isAvailable() {
		return isInstalled() || ServerContainer.isAvailable();
	}

	/** Returns whether Redis is installed, as replicas, Sentinel and Cluster require. */
	public static boolean isInstalled() {
		return PROGRAM != null;
	}

	/** Skips the current test unless Redis is installed. */
	static void assumeInstalled() {
		if (!isInstalled()) {
			throw new TestAbortedException(NOT_INSTALLED);
		}
	}

	/**
	 * Starts a server and waits until it is ready. If Redis is unavailable, the test is
	 * skipped when it first uses the returned server.
	 * @param extraArgs additional arguments, for example
	 * {@code "--requirepass", "secret"}
	 */
	public static RedisServer start(String... extraArgs) {
		if (!isAvailable()) {
			return DatabaseServer.NO_REDIS;
		}
		if (List.of(extraArgs).contains("--replicaof")) {
			assumeInstalled();
		}
		List<String> arguments = new ArrayList<>(List.of("--save", "", "--appendonly", "no"));
		arguments.addAll(List.of(extraArgs));
		RedisServer server = new RedisServer(arguments);
		server.restart();
		return server;
	}

	/**
	 * Starts a server in cluster mode that owns all slots. Like a managed service that
	 * shards keys behind one address, it rejects cross-slot commands even from clients
	 * that treat it as a standalone server.
	 */
	public static RedisServer startWithSlots(String... extraArgs) {
		List<String> arguments = new ArrayList<>(
				List.of("--cluster-enabled", "yes", "--cluster-port", Integer.toString(freePort())));
		arguments.addAll(List.of(extraArgs));
		RedisServer server = start(arguments.toArray(String[]::new));
		server.cli("CLUSTER", "ADDSLOTSRANGE", "0", "16383");
		Awaitility.await().until(() -> server.cli("CLUSTER", "INFO").contains("cluster_state:ok"));
		return server;
	}

	/** Starts a sentinel and waits until it is ready. */
	public static RedisServer startSentinel(String... configuration) {
		assumeInstalled();
		RedisServer sentinel = new RedisServer(List.of("--sentinel"));
		try {
			Files.write(configuration((ServerProcess) sentinel.process), List.of(configuration));
		}
		catch (IOException ex) {
			throw new UncheckedIOException(ex);
		}
		sentinel.restart();
		return sentinel;
	}

	public String host() {
		return HOST;
	}

	public int port() {
		return this.port;
	}

	/**
	 * Returns the address of the server as host and port.
	 * @return for example {@code 127.0.0.1:6379}
	 */
	public String address() {
		return HOST + ":" + this.port;
	}

	/** Kills the server (SIGKILL). */
	public void kill() {
		this.process.kill();
	}

	/** Suspends the server. Connections stay open but receive no response. */
	public void pause() {
		this.paused = true;
		this.process.signal("STOP");
	}

	/** Resumes the server after {@link #pause()}. */
	public void resume() {
		this.process.signal("CONT");
		this.paused = false;
	}

	/** Kills the server if it is running, and restarts it on the same port. */
	public void restart() {
		beginRestart();
		this.process.awaitReady(this::isReady);
	}

	/** Like {@link #restart}, but does not wait until the server is ready. */
	public void beginRestart() {
		this.process.kill();
		launch();
	}

	// Accessors for the keys that dlock stores (see keys.lua)

	/** Returns the value of a lock, which contains its holder and token, or "". */
	public String lock(String name) {
		return cli("GET", "dlock:{" + name + "}");
	}

	public boolean hasLock(String name) {
		return !lock(name).isEmpty();
	}

	public void deleteLock(String name) {
		cli("DEL", "dlock:{" + name + "}");
	}

	/** Returns the milliseconds until a lock expires. */
	public long lockTtl(String name) {
		return Long.parseLong(cli("PTTL", "dlock:{" + name + "}"));
	}

	/** Returns the instances that wait for a lock, one per line. */
	public String waiters(String name) {
		return cli("HKEYS", "dlock:{" + name + "}:waiting");
	}

	/** Returns the latest fencing token of a lock. */
	public long fence(String name) {
		return Long.parseLong(cli("GET", "dlock:{" + name + "}:fence"));
	}

	/**
	 * Sends one command on a new connection.
	 * @return the response as {@code redis-cli} prints it, with one list element per line
	 * @throws IllegalStateException if Redis rejects the command
	 */
	public String cli(String... command) {
		try (RespClient client = connect(TIMEOUT_MILLIS)) {
			return client.execute(command);
		}
		catch (RespClient.RedisError ex) {
			throw new IllegalStateException(ex.getMessage(), ex);
		}
		catch (IOException ex) {
			throw new UncheckedIOException(ex);
		}
	}

	/**
	 * Starts recording the commands that this server receives.
	 * @return the recorder, which the caller must close
	 */
	public CommandRecorder record() {
		try {
			return new CommandRecorder(connect(TIMEOUT_MILLIS));
		}
		catch (IOException ex) {
			throw new UncheckedIOException(ex);
		}
	}

	/** Returns whether the server is alive and not paused. */
	boolean isRunning() {
		return isAlive() && !this.paused;
	}

	/** Returns whether the server is alive, even if it is paused. */
	public boolean isAlive() {
		return this.process.isAlive();
	}

	@Override
	public void close() {
		this.process.close();
	}

	@Override
	public String toString() {
		return "redis-server at " + address();
	}

	private RespClient connect(int timeoutMillis) throws IOException {
		RespClient client = new RespClient(HOST, this.port, timeoutMillis);
		int password = this.arguments.indexOf("--requirepass") + 1;
		if (password > 0) {
			client.execute("AUTH", this.arguments.get(password));
		}
		return client;
	}

	private void launch() {
		List<String> command = new ArrayList<>();
		if (this.process instanceof ServerProcess local) {
			command.add(PROGRAM.toString());
			if (Files.exists(configuration(local))) {
				command.add(configuration(local).toString());
			}
			command.addAll(List.of("--bind", HOST, "--dir", local.folder().toString()));
		}
		command.addAll(List.of("--port", Integer.toString(this.port)));
		command.addAll(this.arguments);
		this.process.start(command);
	}

	private boolean isReady() {
		try (RespClient client = connect(1_000)) {
			client.execute("PING");
			return true;
		}
		catch (IOException ex) {
			return false;
		}
	}

	private static Path configuration(ServerProcess process) {
		return process.folder().resolve("sentinel.conf");
	}

	/** Returns an unused port below the ephemeral port range. */
	public static int freePort() {
		while (true) {
			int port = ThreadLocalRandom.current().nextInt(10_000, 32_000);
			try (ServerSocket socket = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
				return socket.getLocalPort();
			}
			catch (BindException ex) {
				// The port is in use. Try another one.
			}
			catch (IOException ex) {
				throw new UncheckedIOException(ex);
			}
		}
	}

}
