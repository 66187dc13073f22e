package io.dlock.benchmarks;

import java.util.concurrent.TimeUnit;

import org.openjdk.jmh.annotations.BenchmarkMode;
import org.openjdk.jmh.annotations.Fork;
import org.openjdk.jmh.annotations.Measurement;
import org.openjdk.jmh.annotations.Mode;
import org.openjdk.jmh.annotations.OutputTimeUnit;
import org.openjdk.jmh.annotations.Param;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.Setup;
import org.openjdk.jmh.annotations.State;
import org.openjdk.jmh.annotations.TearDown;
import org.openjdk.jmh.annotations.Warmup;

/**
 * Base class for benchmarks that connect a library to a dedicated Redis server. The
 * iterations are short because the {@code run} script executes several rounds.
 */
@State(Scope.Benchmark)
@BenchmarkMode(Mode.AverageTime)
@OutputTimeUnit(TimeUnit.MICROSECONDS)
@Fork(1)
@Warmup(iterations = 1, time = 3)
@Measurement(iterations = 1, time = 2)
@SuppressWarnings("NullAway.Init") // Fields are initialized by JMH
public abstract class LockBenchmark {

	/** The time that is added to each round trip. */
	@Param("0")
	int delayMicros;

	RedisServer redis;

	LockClient locks;

	abstract Library library();

	@Setup
	public void connect() throws Exception {
		this.redis = new RedisServer(this.delayMicros);
		this.locks = library().connect(this.redis.port());
		// Some libraries connect lazily, which must not be measured.
		this.locks.lock("first");
		this.locks.unlock("first");
	}

	@TearDown
	public void close() {
		this.locks.close();
		this.redis.close();
	}

}
