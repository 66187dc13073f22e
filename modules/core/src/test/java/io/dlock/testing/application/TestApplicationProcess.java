package io.dlock.testing.application;

import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.ObjectInputStream;
import java.io.ObjectOutputStream;
import java.io.Serializable;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.Stream;

import io.dlock.event.EventRecorder;
import io.dlock.history.HistoryEntry;
import io.dlock.testing.AwaitilityDefaults;
import io.dlock.testing.ChildJvm;
import io.dlock.testing.Host;
import io.dlock.testing.ServerProcess;
import org.jspecify.annotations.Nullable;

/**
 * A {@link TestApplication} in a separate JVM, which can be paused, resumed and killed.
 * Its standard input and output carry serialized objects: tasks in one direction, their
 * results and the entries of its journal in the other.
 */
public final class TestApplicationProcess implements AutoCloseable {

	/** Tests start about a hundred JVMs. These options reduce their startup time. */
	public static final List<String> QUICK_START = Stream
		.concat(ChildJvm.compilerOptions().stream(),
				Stream.of("-XX:+UseSerialGC", "-XX:MetaspaceSize=256m",
						"-Dspring.backgroundpreinitializer.ignore=true"))
		.toList();

	private static final int TIMEOUT_SECONDS = 120;

	private static final AtomicInteger entriesWritten = new AtomicInteger();

	private final String name;

	private final Consumer<HistoryEntry> journal;

	private final ServerProcess process;

	private final ObjectOutputStream tasks;

	private final Map<Integer, CompletableFuture<Object>> results = new ConcurrentHashMap<>();

	private final AtomicInteger lastNumber = new AtomicInteger();

	/**
	 * Starts a process. Its first task waits until the application has started.
	 * @param arguments properties as {@code name=value}, and names of configuration
	 * classes
	 */
	TestApplicationProcess(Host host, String name, Consumer<HistoryEntry> journal, List<String> options,
			List<String> arguments) {
		this.name = name;
		this.process = new ServerProcess(name);
		this.journal = journal;
		List<String> command = new ArrayList<>(host.commandPrefix());
		command.addAll(List.of(Path.of(System.getProperty("java.home"), "bin", "java").toString(), "-Xmx128m",
				"-XX:+ExitOnOutOfMemoryError", "--enable-native-access=ALL-UNNAMED",
				"--sun-misc-unsafe-memory-access=allow"));
		command.addAll(QUICK_START);
		Locale locale = Locale.getDefault();
		command.addAll(List.of("-Duser.language=" + locale.getLanguage(), "-Duser.country=" + locale.getCountry()));
		command.addAll(options);
		command.addAll(
				List.of("-cp", System.getProperty("java.class.path"), TestApplicationProcess.class.getName(), name));
		command.addAll(arguments);
		Process started = this.process.startWithPipe(command);
		try {
			this.tasks = new ObjectOutputStream(started.getOutputStream());
			this.tasks.flush();
		}
		catch (IOException ex) {
			throw new UncheckedIOException(ex);
		}
		Thread reader = new Thread(() -> read(started), "reader-of-" + name);
		reader.setDaemon(true);
		reader.start();
	}

	public String name() {
		return this.name;
	}

	public boolean isAlive() {
		return this.process.isAlive();
	}

	/** Returns everything that the process has logged. */
	public String output() {
		return this.process.output();
	}

	/**
	 * Runs a task on the main thread of the process. Its exception becomes the cause of
	 * an error.
	 */
	public <T> T call(Task<T> task) {
		return await(send(task, false));
	}

	/** Runs a task on a new thread of the process. */
	public <T> CompletableFuture<T> start(Task<T> task) {
		return send(task, true);
	}

	@SuppressWarnings("unchecked")
	private <T> CompletableFuture<T> send(Task<T> task, boolean onNewThread) {
		int number = this.lastNumber.incrementAndGet();
		CompletableFuture<Object> result = new CompletableFuture<>();
		this.results.put(number, result);
		try {
			write(this.tasks, new Request(number, onNewThread, task));
		}
		catch (IOException ex) {
			result.completeExceptionally(ex);
		}
		return (CompletableFuture<T>) result;
	}

	private <T> T await(CompletableFuture<T> result) {
		try {
			return result.get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
		}
		catch (ExecutionException ex) {
			throw new AssertionError(this + " failed. Its output:\n" + this.process.output(), ex.getCause());
		}
		catch (InterruptedException | TimeoutException ex) {
			throw new AssertionError(this + " did not respond. Its output:\n" + this.process.output(), ex);
		}
	}

	/** Pauses the process without closing its connections (SIGSTOP). */
	public void pause() {
		this.process.signal("STOP");
	}

	public void resume() {
		this.process.signal("CONT");
	}

	/** Initiates a graceful shutdown (SIGTERM), as a deployment does. */
	public void terminate() {
		this.process.signal("TERM");
	}

	public void kill() {
		this.journal.accept(new HistoryEntry.Killed(this.name, System.nanoTime()));
		this.process.kill();
	}

	/** Stops the application and ends the process. */
	@Override
	public void close() {
		try {
			if (isAlive()) {
				if (ServerProcess.supportsSignals()) {
					resume();
				}
				call((node) -> {
					node.close();
					return null;
				});
			}
		}
		finally {
			this.process.close();
		}
	}

	private void read(Process started) {
		try (ObjectInputStream in = new ObjectInputStream(started.getInputStream())) {
			while (true) {
				Object message = in.readObject();
				if (message instanceof HistoryEntry entry) {
					this.journal.accept(entry);
				}
				else if (message instanceof Response response && response.failure() == null) {
					this.results.remove(response.number()).complete(response.result());
				}
				else if (message instanceof Response response) {
					this.results.remove(response.number()).completeExceptionally(response.failure());
				}
			}
		}
		catch (IOException | ClassNotFoundException ex) {
			this.results.values().forEach((result) -> result.completeExceptionally(ex));
		}
	}

	@Override
	public String toString() {
		return "process " + this.name;
	}

	/**
	 * Sends one object. Resetting the stream releases its references to earlier objects,
	 * but makes it resend class descriptors. The numerous, immutable journal entries
	 * therefore only trigger an occasional reset.
	 */
	private static void write(ObjectOutputStream out, Serializable message) throws IOException {
		synchronized (out) {
			out.writeObject(message);
			out.flush();
			if (!(message instanceof HistoryEntry) || entriesWritten.incrementAndGet() % 200 == 0) {
				out.reset();
			}
		}
	}

	/** Runs a node until its standard input ends. */
	public static void main(String[] args) throws Exception {
		ObjectOutputStream out = new ObjectOutputStream(new FileOutputStream(FileDescriptor.out));
		System.setOut(System.err);
		AwaitilityDefaults.set();
		List<String> properties = new ArrayList<>();
		List<Class<?>> configurations = new ArrayList<>();
		for (String argument : List.of(args).subList(1, args.length)) {
			if (argument.contains("=")) {
				properties.add(argument);
			}
			else {
				configurations.add(Class.forName(argument));
			}
		}
		// No bean records the events, because tests measure the memory of a process.
		TestApplication node = new TestApplication(args[0], (entry) -> respond(out, entry), properties,
				new EventRecorder(), List.of(), configurations.toArray(Class<?>[]::new))
			.awaitConnected();
		try (ObjectInputStream in = new ObjectInputStream(System.in)) {
			while (true) {
				Request request = (Request) in.readObject();
				if (request.onNewThread()) {
					new Thread(() -> respond(out, request.run(node)), "task-" + request.number()).start();
				}
				else {
					respond(out, request.run(node));
				}
			}
		}
		finally {
			System.exit(0); // The test has ended.
		}
	}

	private static void respond(ObjectOutputStream out, Serializable message) {
		try {
			write(out, message);
		}
		catch (IOException ex) {
			System.exit(1); // The test has ended.
		}
	}

	/**
	 * Code that a test runs in the process. A lambda must only capture serializable
	 * values.
	 *
	 * @param <T> the type of the result, which must be serializable
	 */
	public interface Task<T> extends Serializable {

		@Nullable T run(TestApplication node) throws Exception;

	}

	private record Request(int number, boolean onNewThread, Task<?> task) implements Serializable {

		Response run(TestApplication node) {
			try {
				return new Response(this.number, this.task.run(node), null);
			}
			catch (Throwable ex) {
				return new Response(this.number, null, ex);
			}
		}

	}

	private record Response(int number, @Nullable Object result, @Nullable Throwable failure) implements Serializable {
	}

}
