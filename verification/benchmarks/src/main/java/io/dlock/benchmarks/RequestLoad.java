package io.dlock.benchmarks;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Simulates a lock per order: 64 threads acquire and release locks, and never use the
 * same key twice.
 */
final class RequestLoad implements AutoCloseable {

	private static final int THREADS = 64;

	private final ExecutorService threads = Executors.newFixedThreadPool(THREADS);

	/** Starts at ten digits, so that all keys have the same length. */
	private final AtomicLong orderIds = new AtomicLong(1_000_000_000);

	private final RedisServer redis;

	RequestLoad(RedisServer redis) {
		this.redis = redis;
	}

	/** Runs as many cycles as possible. */
	Result saturate(LockClient client, Duration duration) throws Exception {
		return run(client, duration, Duration.ZERO);
	}

	/** Starts one cycle per interval, on each thread in turn. */
	Result run(LockClient client, Duration duration, Duration interval) throws Exception {
		long firstOrderId = this.orderIds.get();
		double redisCpu = this.redis.cpuSeconds();
		long start = System.nanoTime();
		List<Callable<Void>> callers = new ArrayList<>();
		for (int i = 0; i < THREADS; i++) {
			long firstCall = start + i * interval.toNanos();
			callers.add(() -> {
				callUntil(start + duration.toNanos(), client, firstCall, interval.multipliedBy(THREADS));
				return null;
			});
		}
		for (Future<Void> caller : this.threads.invokeAll(callers)) {
			caller.get();
		}
		return new Result(this.orderIds.get() - firstOrderId, (System.nanoTime() - start) / 1e9,
				this.redis.cpuSeconds() - redisCpu);
	}

	private void callUntil(long end, LockClient client, long firstCall, Duration period) throws Exception {
		for (long due = firstCall; System.nanoTime() - end < 0; due += period.toNanos()) {
			TimeUnit.NANOSECONDS.sleep(due - System.nanoTime());
			String key = "order:" + this.orderIds.getAndIncrement();
			client.lock(key);
			client.unlock(key);
		}
	}

	@Override
	public void close() {
		this.threads.shutdown();
	}

	/** The number of cycles in a run, and the time that they took. */
	record Result(long cycles, double seconds, double redisCpuSeconds) {

		double cyclesPerSecond() {
			return this.cycles / this.seconds;
		}

		double redisMicrosPerCycle() {
			return 1e6 * this.redisCpuSeconds / this.cycles;
		}

	}

}
