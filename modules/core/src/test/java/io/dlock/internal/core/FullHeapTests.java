package io.dlock.internal.core;

import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;

import io.dlock.Leadership;
import io.dlock.event.LockAcquiredEvent;
import io.dlock.event.LockEvent;
import io.dlock.event.LockLostEvent;
import io.dlock.event.LockReleasedEvent;
import io.dlock.internal.store.memory.InMemoryLockStore;
import io.dlock.testing.ChildJvm;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.contentOf;
import static org.awaitility.Awaitility.await;

/**
 * Tests {@link HeapRecovery} in a JVM whose heap is really full.
 */
@Tag("slow")
class FullHeapTests {

	@Test
	void leaderStopsItsWorkAndLeadsAgain(@TempDir Path directory) throws Exception {
		List<String> command = new ArrayList<>(List
			.of(Path.of(System.getProperty("java.home"), "bin", "java").toString(), "-Xmx32m", "-XX:+UseSerialGC"));
		command.addAll(ChildJvm.compilerOptions());
		command.add(Leader.class.getName());
		Path output = directory.resolve("output");
		ProcessBuilder builder = new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(output.toFile());
		builder.environment().put("CLASSPATH", System.getProperty("java.class.path"));
		Process process = builder.start();
		try {
			assertThat(process.waitFor()).as(() -> contentOf(output.toFile())).isZero();
		}
		finally {
			process.destroyForcibly();
		}
	}

	static final class Leader {

		private static final Duration TTL = Duration.ofSeconds(1);

		private static final AtomicInteger starts = new AtomicInteger();

		private static volatile boolean working;

		private static volatile boolean overlapped;

		private static volatile Object[] ballast;

		private Leader() {
		}

		public static void main(String[] args) {
			DefaultLockRegistry registry = new DefaultLockRegistry(new InMemoryLockStore(System::nanoTime),
					new RegistrySettings("leader", TTL, TTL), List.of(Leader::onEvent));
			registry.start();
			// A class whose initialization runs out of memory cannot be used again.
			Leadership leadership = registry.joinElection("imports");
			await().until(() -> working);
			registry.session("imports")
				.locks()
				.leases()
				.forEach((lease) -> lease.reportStaleToken(lease.fencingToken() + 1));
			await().until(() -> starts.get() > 1);

			starts.set(0);
			keepHeapFull(TTL.multipliedBy(3).toNanos());
			await().until(() -> starts.get() > 0 && working && leadership.isLeader());
			assertThat(overlapped).as("a term began before the previous work had stopped").isFalse();
		}

		private static void onEvent(LockEvent event) {
			if (event instanceof LockAcquiredEvent) {
				overlapped |= working;
				working = true;
				starts.incrementAndGet();
			}
			else if (event instanceof LockLostEvent || event instanceof LockReleasedEvent) {
				working = false;
			}
		}

		/** Fills the heap, and refills whatever other threads free. */
		private static void keepHeapFull(long nanos) {
			long start = System.nanoTime();
			for (int size = 1024; size > 1 || System.nanoTime() - start < nanos;) {
				try {
					Object[] link = new Object[size];
					link[0] = ballast;
					ballast = link;
				}
				catch (OutOfMemoryError ex) {
					start = (size > 1) ? System.nanoTime() : start;
					size = 1;
				}
			}
			ballast = null;
		}

	}

}
