package io.dlock.benchmarks;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;

import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.OperationsPerInvocation;
import org.openjdk.jmh.annotations.Param;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.Setup;
import org.openjdk.jmh.annotations.State;
import org.openjdk.jmh.annotations.TearDown;
import org.openjdk.jmh.annotations.Threads;

/**
 * Measures acquiring and releasing a contended lock.
 */
@State(Scope.Benchmark)
@SuppressWarnings("NullAway.Init")
public class ContendedLockBenchmark extends LockBenchmark {

	@Param({ "DLOCK", "REDISSON", "REDISSON_FAIR", "SPRING_INTEGRATION", "SPRING_INTEGRATION_PUB_SUB" })
	Library library;

	@Override
	Library library() {
		return this.library;
	}

	@Benchmark
	@Threads(16)
	public void threads() throws Exception {
		this.locks.lock("orders");
		this.locks.unlock("orders");
	}

	/**
	 * Measures a round trip of the lock to the other process and back, which counts as
	 * two handovers.
	 */
	@Benchmark
	@OperationsPerInvocation(2)
	public void processes(Partner partner) throws Exception {
		while (!partner.tracker.acquireAndRelease(this.locks)) {
			// The other process has not held the lock in between.
		}
	}

	/** A second JVM that competes for the same lock. */
	@State(Scope.Benchmark)
	@SuppressWarnings("NullAway.Init")
	public static class Partner {

		private Path file;

		private HandoverTracker tracker;

		private Process process;

		@Setup
		public void start(ContendedLockBenchmark benchmark) throws Exception {
			this.file = Files.createTempFile("last-holder", "");
			this.tracker = new HandoverTracker(this.file);
			this.process = new ProcessBuilder(ProcessHandle.current().info().command().orElseThrow(), "-cp",
					System.getProperty("java.class.path"), HandoverTracker.class.getName(), benchmark.library.name(),
					Integer.toString(benchmark.redis.port()), this.file.toString())
				.inheritIO()
				.start();
			while (!this.tracker.hasStarted()) {
				if (this.process.waitFor(10, TimeUnit.MILLISECONDS)) {
					throw new IllegalStateException(
							"The competing process exited with status " + this.process.exitValue());
				}
			}
		}

		@TearDown
		public void stop() throws IOException {
			this.process.destroyForcibly();
			Files.delete(this.file);
		}

	}

}
