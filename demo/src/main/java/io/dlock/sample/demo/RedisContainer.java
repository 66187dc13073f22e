package io.dlock.sample.demo;

import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/**
 * Starts a single Redis server in Docker, and removes it when the JVM exits. The demo
 * does not use {@code docker-compose.yml}, whose fixed ports may already be in use.
 */
final class RedisContainer {

	private static final String IMAGE = "redis:8-alpine";

	/** Time for the Docker daemon, or the registry behind it, to respond. */
	private static final Duration RESPONSE_TIMEOUT = Duration.ofSeconds(5);

	/** Time for a pull to finish its next layer once the registry has responded. */
	private static final Duration LAYER_TIMEOUT = Duration.ofSeconds(20);

	private RedisContainer() {
	}

	static RedisNode start() throws UnavailableException, IOException, InterruptedException {
		if (!succeeds(execute("docker", "version"))) {
			throw new UnavailableException("the daemon is not running or not accessible");
		}
		if (!succeeds(execute("docker", "image", "inspect", "--format", "{{.Id}}", IMAGE))) {
			pullImage();
		}
		RedisNode server = new RedisNode(Ports.findEphemeral(1).get(0));
		String name = "dlock-demo-redis-" + server.port();
		Process client = execute("docker", "run", "--rm", "--name", name, "--publish", server.address() + ":6379",
				IMAGE, "--appendonly", "yes", "--loglevel", "warning");
		Thread shutdownHook = new Thread(() -> removeContainer(name, client), "redis-shutdown");
		Runtime.getRuntime().addShutdownHook(shutdownHook);
		try {
			server.await(client, RedisNode::isResponding);
			return server;
		}
		catch (UnavailableException ex) {
			removeContainer(name, client);
			Runtime.getRuntime().removeShutdownHook(shutdownHook);
			throw ex;
		}
	}

	/** Pulls the image for as long as Docker keeps reporting progress. */
	private static void pullImage() throws UnavailableException, InterruptedException {
		System.out.println("Pulling " + IMAGE + "...");
		Process pull = execute("docker", "pull", IMAGE);
		long deadline = System.nanoTime() + RESPONSE_TIMEOUT.toNanos();
		while (!pull.waitFor(100, TimeUnit.MILLISECONDS)) {
			if (discardOutput(pull)) {
				deadline = System.nanoTime() + LAYER_TIMEOUT.toNanos();
			}
			if (System.nanoTime() - deadline > 0) {
				ProcessSupervisor.kill(pull);
				throw new UnavailableException("the pull stalled. Run 'docker pull " + IMAGE + "' and try again");
			}
		}
		if (pull.exitValue() != 0) {
			throw new UnavailableException("'docker pull " + IMAGE + "' failed");
		}
	}

	/** Discards the pending output of a process and returns whether there was any. */
	private static boolean discardOutput(Process process) {
		try {
			return process.getInputStream().readNBytes(process.getInputStream().available()).length > 0;
		}
		catch (IOException ex) {
			return false;
		}
	}

	private static void removeContainer(String name, Process client) {
		try {
			succeeds(execute("docker", "rm", "--force", "--volumes", name));
		}
		catch (UnavailableException ex) {
			System.out.printf("Could not remove the container %s: docker is %s%n", name, ex.getMessage());
		}
		catch (InterruptedException ex) {
			Thread.currentThread().interrupt();
		}
		ProcessSupervisor.kill(client);
	}

	private static Process execute(String... command) throws UnavailableException {
		try {
			return new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.DISCARD).start();
		}
		catch (IOException ex) {
			throw new UnavailableException("not found on the PATH");
		}
	}

	private static boolean succeeds(Process process) throws InterruptedException {
		if (process.waitFor(RESPONSE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)) {
			return process.exitValue() == 0;
		}
		ProcessSupervisor.kill(process);
		return false;
	}

}
