package io.dlock.internal.store;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;

import io.dlock.testing.ForkJoinPools;
import io.dlock.testing.ForkJoinPools.Call;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;

/**
 * Tests for {@link Blocking}.
 */
class BlockingTests {

	private static final Duration LONG = Duration.ofHours(1);

	private final CompletableFuture<String> future = new CompletableFuture<>();

	@AutoClose("shutdownNow")
	private ForkJoinPool pool = new ForkJoinPool(1);

	private volatile Thread worker;

	@Test
	void poolReplacesWaitingWorkers() throws Exception {
		CompletableFuture<Void> calls = CompletableFuture.allOf(startWaiting(() -> Blocking.join(this.future)),
				startWaiting(() -> Blocking.get(this.future)), startWaiting(() -> Blocking.get(this.future, LONG)));
		this.pool.execute(() -> this.future.complete("result"));
		calls.get();
	}

	@ParameterizedTest
	@EnumSource
	void joinPreservesInterrupt(Pool kind) throws Exception {
		this.pool = kind.create();
		CompletableFuture<Void> call = startWaiting(() -> {
			Thread.currentThread().interrupt();
			assertThat(Blocking.join(this.future)).isEqualTo("result");
			assertThat(Thread.interrupted()).isTrue();
		});
		this.future.complete("result");
		call.get();
	}

	@ParameterizedTest
	@EnumSource
	void getWhenInterruptedThrowsException(Pool kind) throws Exception {
		this.pool = kind.create();
		CompletableFuture<Void> call = startWaiting(() -> {
			assertThatExceptionOfType(InterruptedException.class).isThrownBy(() -> Blocking.get(this.future));
			assertThat(Thread.interrupted()).isFalse();
		});
		this.worker.interrupt();
		call.get();
	}

	@ParameterizedTest
	@EnumSource
	void timedGetTimesOut(Pool kind) {
		this.pool = kind.create();
		assertThatExceptionOfType(ExecutionException.class)
			.isThrownBy(ForkJoinPools.start(this.pool, () -> Blocking.get(this.future, Duration.ofMillis(1)))::get)
			.withCauseInstanceOf(TimeoutException.class);
	}

	@Test
	void joinParksWhenPoolIsStopping() throws Exception {
		CompletableFuture<Void> call = startWaiting(() -> {
			this.pool.shutdownNow();
			assertThat(Blocking.join(this.future)).isEqualTo("result");
		});
		this.future.complete("result");
		call.get();
	}

	@Test
	void failureEndsWait() throws Exception {
		IllegalStateException failure = new IllegalStateException();
		CompletableFuture<Void> call = startWaiting(
				() -> assertThatExceptionOfType(CompletionException.class).isThrownBy(() -> Blocking.join(this.future))
					.withCause(failure));
		this.future.completeExceptionally(failure);
		call.get();
	}

	/** Returns once the call has parked its worker or has ended. */
	private CompletableFuture<Void> startWaiting(Call call) {
		this.worker = null;
		CompletableFuture<Void> result = ForkJoinPools.start(this.pool, () -> {
			this.worker = Thread.currentThread();
			call.run();
		});
		await().until(() -> result.isDone() || (this.worker != null && LockSupport.getBlocker(this.worker) != null));
		return result;
	}

	enum Pool {

		GROWING, AT_LIMIT, OUT_OF_THREADS;

		ForkJoinPool create() {
			AtomicBoolean hasWorker = new AtomicBoolean();
			return switch (this) {
				case GROWING -> new ForkJoinPool(1);
				case AT_LIMIT -> ForkJoinPools.withoutSpareThreads();
				case OUT_OF_THREADS -> new ForkJoinPool(1, (pool) -> {
					if (hasWorker.getAndSet(true)) {
						throw new OutOfMemoryError("unable to create native thread");
					}
					return ForkJoinPool.defaultForkJoinWorkerThreadFactory.newThread(pool);
				}, null, false);
			};
		}

	}

}
