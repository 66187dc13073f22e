package io.dlock.sample.demo;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

import org.springframework.util.FileSystemUtils;

/**
 * Runs child processes, and restarts each 10 seconds after it exits. The processes are
 * killed when the supervisor is closed, or at the latest when the JVM exits.
 */
final class ProcessSupervisor implements AutoCloseable {

	/**
	 * A restart that waits for {@link #close()} must not block the common pool, whose
	 * only thread may be needed to complete {@link Process#onExit()} for that method.
	 */
	private static final Executor RESTART_EXECUTOR = CompletableFuture.delayedExecutor(10, TimeUnit.SECONDS,
			(task) -> new Thread(task, "demo-restart").start());

	// All fields are guarded by this, so that no restart can follow the shutdown hook.

	private final List<Process> processes = new ArrayList<>();

	private final List<Path> directories = new ArrayList<>();

	private boolean closed;

	ProcessSupervisor() {
		Runtime.getRuntime().addShutdownHook(new Thread(this::close, "demo-shutdown"));
	}

	/** Creates a directory that is deleted once the processes have been killed. */
	synchronized Path createDirectory() throws IOException {
		assertOpen();
		Path directory = Files.createTempDirectory("dlock-demo");
		this.directories.add(directory);
		return directory;
	}

	/**
	 * Starts a process.
	 * @param command supplies the command for this start and for each restart
	 */
	synchronized Process start(Supplier<ProcessBuilder> command) throws IOException {
		assertOpen();
		Process process = command.get().start();
		this.processes.add(process);
		CompletableFuture<?> _ = process.onExit().thenRunAsync(() -> restart(process, command), RESTART_EXECUTOR);
		return process;
	}

	private synchronized void restart(Process exited, Supplier<ProcessBuilder> command) {
		if (this.closed) {
			return;
		}
		this.processes.remove(exited);
		try {
			start(command);
		}
		catch (IOException ex) {
			System.out.println("Could not restart a process of the demo: " + ex.getMessage());
		}
	}

	private void assertOpen() throws IOException {
		if (this.closed) {
			throw new IOException("The demo is stopping");
		}
	}

	@Override
	public synchronized void close() {
		this.closed = true;
		List<Process> running = this.processes.stream().filter(Process::isAlive).toList();
		running.forEach(ProcessSupervisor::kill);
		running.forEach((process) -> process.onExit().join());
		this.directories.forEach((directory) -> FileSystemUtils.deleteRecursively(directory.toFile()));
	}

	/** Kills a process and its descendants, since a command can be a wrapper script. */
	static void kill(Process process) {
		List<ProcessHandle> descendants = process.descendants().toList();
		process.destroyForcibly();
		descendants.forEach(ProcessHandle::destroyForcibly);
	}

}
