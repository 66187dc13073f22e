package io.dlock.benchmarks;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.MappedByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileChannel.MapMode;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.EnumMap;
import java.util.Map;
import java.util.Objects;
import java.util.StringJoiner;
import java.util.concurrent.TimeUnit;

import io.dlock.benchmarks.HandoverComparison.Scenario;

/**
 * One of the processes of {@link HandoverComparison}. For each line of input, which names
 * a library, a scenario and a duration, it competes for a lock and then prints one line
 * with the durations of the handovers to this process, in nanoseconds.
 * <p>
 * A memory-mapped file records which process released the lock last, and when. On Linux
 * and macOS, {@link System#nanoTime()} has the same origin in all processes.
 */
final class HandoverProcess {

	private static final int HOLDER_OFFSET = 0;

	private static final int RELEASED_AT_OFFSET = Long.BYTES;

	static final int FILE_SIZE = 2 * Long.BYTES;

	private final long pid = ProcessHandle.current().pid();

	private final MappedByteBuffer shared;

	private HandoverProcess(Path file) throws IOException {
		try (FileChannel channel = FileChannel.open(file, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
			this.shared = channel.map(MapMode.READ_WRITE, 0, FILE_SIZE);
		}
	}

	/**
	 * Runs until the end of the input.
	 * @param args the port of Redis and the path of the shared file
	 */
	public static void main(String[] args) {
		try {
			new HandoverProcess(Path.of(args[1])).serve(Integer.parseInt(args[0]));
			System.exit(0); // Ends the threads of the libraries.
		}
		catch (Exception ex) {
			ex.printStackTrace(System.err);
			System.exit(1);
		}
	}

	private void serve(int port) throws Exception {
		Map<Library, LockClient> clients = new EnumMap<>(Library.class);
		for (Library library : HandoverComparison.LIBRARIES) {
			LockClient locks = library.connect(port);
			locks.lock("first"); // Some libraries connect lazily.
			locks.unlock("first");
			clients.put(library, locks);
		}
		System.out.println("connected");
		BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
		for (String line = input.readLine(); line != null; line = input.readLine()) {
			String[] words = line.split(" ", -1);
			Library library = Library.valueOf(words[0]);
			LockClient locks = Objects.requireNonNull(clients.get(library));
			System.out.println(compete(locks, library.name(), Scenario.valueOf(words[1]), Duration.parse(words[2])));
		}
	}

	private String compete(LockClient locks, String key, Scenario scenario, Duration duration) throws Exception {
		StringJoiner handovers = new StringJoiner(" ");
		long end = System.nanoTime() + duration.toNanos();
		while (System.nanoTime() - end < 0) {
			long requestedAt = System.nanoTime();
			locks.lock(key);
			long acquiredAt = System.nanoTime();
			long previousHolder = this.shared.getLong(HOLDER_OFFSET);
			long releasedAt = this.shared.getLong(RELEASED_AT_OFFSET);
			boolean waited = requestedAt - releasedAt < 0;
			if (previousHolder != 0 && previousHolder != this.pid && waited) {
				handovers.add(Long.toString(acquiredAt - releasedAt));
			}
			this.shared.putLong(HOLDER_OFFSET, this.pid);
			TimeUnit.MILLISECONDS.sleep(scenario.workMillis);
			this.shared.putLong(RELEASED_AT_OFFSET, System.nanoTime());
			locks.unlock(key);
			while (scenario.alternates && this.shared.getLong(HOLDER_OFFSET) == this.pid
					&& System.nanoTime() - end < 0) {
				TimeUnit.MILLISECONDS.sleep(2);
			}
		}
		return handovers.toString();
	}

}
