package io.dlock.benchmarks;

import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.Param;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.State;
import org.openjdk.jmh.annotations.Threads;

/**
 * Measures acquiring and releasing uncontended locks.
 */
@State(Scope.Benchmark)
@SuppressWarnings("NullAway.Init")
public class FreeLockBenchmark extends LockBenchmark {

	@Param({ "DLOCK", "REDISSON", "SPRING_INTEGRATION", "SPRING_INTEGRATION_PUB_SUB", "SHEDLOCK", "SET_NX" })
	Library library;

	@Override
	Library library() {
		return this.library;
	}

	@Benchmark
	public void oneThread() throws Exception {
		this.locks.lock("orders");
		this.locks.unlock("orders");
	}

	@Benchmark
	@Threads(16)
	public void manyThreads(ThreadKey threadKey) throws Exception {
		this.locks.lock(threadKey.key);
		this.locks.unlock(threadKey.key);
	}

	/** A separate lock key for each thread. */
	@State(Scope.Thread)
	public static class ThreadKey {

		final String key = "orders:" + Thread.currentThread().getId();

	}

}
