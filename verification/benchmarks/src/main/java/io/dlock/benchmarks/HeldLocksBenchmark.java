package io.dlock.benchmarks;

import java.util.concurrent.TimeUnit;

import org.openjdk.jmh.annotations.AuxCounters;
import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.Measurement;
import org.openjdk.jmh.annotations.Param;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.State;
import org.openjdk.jmh.annotations.Warmup;

/**
 * Acquires 10,000 locks, holds them for one TTL to measure the cost of renewal, and
 * releases them.
 */
@State(Scope.Benchmark)
@Warmup(iterations = 1, time = 1)
@Measurement(iterations = 1, time = 1)
@SuppressWarnings("NullAway.Init")
public class HeldLocksBenchmark extends LockBenchmark {

	private static final int LOCKS = 10_000;

	@Param({ "DLOCK", "REDISSON", "SPRING_INTEGRATION_PUB_SUB" })
	Library library;

	@Override
	Library library() {
		return this.library;
	}

	@Benchmark
	public void hold(Costs costs) throws Exception {
		long start = System.nanoTime();
		for (int i = 0; i < LOCKS; i++) {
			this.locks.lock("orders:" + i);
		}
		costs.acquireMillis = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - start);
		long clientCpuBefore = cpuMillis(ProcessHandle.current());
		long redisCpuBefore = cpuMillis(this.redis.process());
		Thread.sleep(Library.TTL.toMillis());
		costs.clientMillis = cpuMillis(ProcessHandle.current()) - clientCpuBefore;
		costs.redisMillis = cpuMillis(this.redis.process()) - redisCpuBefore;
		for (int i = 0; i < LOCKS; i++) {
			this.locks.unlock("orders:" + i);
		}
	}

	private static long cpuMillis(ProcessHandle process) {
		return process.info().totalCpuDuration().orElseThrow().toMillis();
	}

	/**
	 * Secondary results: the time to acquire the locks, and the CPU time to renew them.
	 */
	@State(Scope.Thread)
	@AuxCounters(AuxCounters.Type.EVENTS)
	public static class Costs {

		public long acquireMillis;

		public long clientMillis;

		public long redisMillis;

	}

}
