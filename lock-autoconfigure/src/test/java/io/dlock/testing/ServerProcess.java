package io.dlock.testing;

import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

import org.jspecify.annotations.Nullable;

/**
 * A child process that runs in a temporary directory. The process is killed and the
 * directory deleted when it is closed, or at the latest when the JVM exits.
 */
public final class ServerProcess implements ManagedServer {

	private static final Set<ServerProcess> OPEN = ConcurrentHashMap.newKeySet();

	static {
		Runtime.getRuntime().addShutdownHook(new Thread(() -> OPEN.forEach(ServerProcess::close), "test-servers-end"));
	}

	private final Path folder;

	private volatile @Nullable Process process;

	public ServerProcess() {
		try {
			this.folder = Files.createTempDirectory("dlock-test");
		}
		catch (IOException ex) {
			throw new UncheckedIOException(ex);
		}
		OPEN.add(this);
	}

	/**
	 * Returns the executables with the given name on the PATH, unless they are ignored.
	 */
	static Stream<Path> find(String name) {
		if (!ServerSource.selected().allowsInstalledServers()) {
			return Stream.empty();
		}
		return Stream.of(System.getenv("PATH").split(File.pathSeparator))
			.map((folder) -> Path.of(folder, name))
			.filter(Files::isExecutable);
	}

	Path folder() {
		return this.folder;
	}

	@Override
	public void start(List<String> command) {
		start(new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(appendToOutput()));
	}

	/** Starts a process whose standard output can be read by the caller. */
	public Process startWithPipe(List<String> command) {
		return start(new ProcessBuilder(command).redirectError(appendToOutput()));
	}

	private Process start(ProcessBuilder builder) {
		try {
			Process started = builder.directory(this.folder.toFile()).start();
			this.process = started;
			return started;
		}
		catch (IOException ex) {
			throw new UncheckedIOException(ex);
		}
	}

	private ProcessBuilder.Redirect appendToOutput() {
		return ProcessBuilder.Redirect.appendTo(outputFile().toFile());
	}

	@Override
	public boolean isAlive() {
		Process current = this.process;
		return current != null && current.isAlive();
	}

	@Override
	public String output() {
		try {
			return Files.readString(outputFile());
		}
		catch (IOException ex) {
			return "(no output: " + ex + ")";
		}
	}

	@Override
	public void signal(String name) {
		Process current = this.process;
		if (current == null || !current.isAlive()) {
			throw new IllegalStateException("There is no process to send SIG" + name + " to");
		}
		try {
			Process kill = new ProcessBuilder("kill", "-" + name, Long.toString(current.pid())).inheritIO().start();
			if (kill.onExit().join().exitValue() != 0) {
				throw new IllegalStateException("SIG" + name + " was not sent");
			}
		}
		catch (IOException ex) {
			throw new UncheckedIOException(ex);
		}
	}

	@Override
	public void kill() {
		Process current = this.process;
		// After the exit, onExit() would wait for any process that has reused the ID.
		if (current != null && current.isAlive()) {
			current.destroyForcibly().onExit().join();
		}
	}

	@Override
	public void close() {
		OPEN.remove(this);
		kill();
		try (Stream<Path> files = Files.walk(this.folder)) {
			files.sorted(Comparator.reverseOrder()).forEach((file) -> file.toFile().delete());
		}
		catch (IOException ex) {
			throw new UncheckedIOException(ex);
		}
	}

	private Path outputFile() {
		return this.folder.resolve("output.log");
	}

}
