package io.dlock.internal.reactive;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;

import io.dlock.LockLostException;
import io.dlock.LockRegistry;
import io.dlock.LossReason;
import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.WithLock;
import io.dlock.annotation.WithPermit;
import io.dlock.internal.core.Operator;
import io.dlock.internal.job.JobTestContext;
import io.dlock.reactive.ReactiveLocks;
import io.dlock.testing.ThreadPerTask;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.EnumSource.Mode;
import org.reactivestreams.Publisher;
import reactor.core.publisher.BaseSubscriber;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.SignalType;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests for {@link LockedSubscription} with work that emits inside {@code request()}.
 */
class SynchronousWorkTests {

	private static final int ROWS = 100;

	private final JobTestContext context = new JobTestContext();

	private final LockRegistry registry = this.context.locks.registry();

	private final Service service = this.context.start(Service.class);

	private final Semaphore availableRows = new Semaphore(0);

	private final AtomicInteger reads = new AtomicInteger();

	private final AtomicInteger cancellations = new AtomicInteger();

	/** Unlike the counter, this changes only after the source has been cancelled. */
	private final CompletableFuture<SignalType> signal = new CompletableFuture<>();

	private final Flux<Integer> rows = Flux.range(1, ROWS).doOnNext((row) -> {
		this.reads.incrementAndGet();
		this.availableRows.acquireUninterruptibly();
	}).doFinally(this.signal::complete).doOnCancel(this.cancellations::incrementAndGet);

	private final Caller caller = new Caller();

	@AfterEach
	void close() {
		this.availableRows.release(ROWS);
		this.context.close();
	}

	@ParameterizedTest
	@EnumSource(mode = Mode.EXCLUDE, names = "PERMIT")
	void expiryCancelsWork(Call call) {
		start(call);
		this.context.locks.expire("a");
		assertCancelledBy(LossReason.EXPIRED);
	}

	@ParameterizedTest
	@EnumSource
	void maxHoldCancelsWork(Call call) {
		start(call);
		this.context.locks.advance(Duration.ofMinutes(11));
		assertCancelledBy(LossReason.MAX_HOLD_EXCEEDED);
	}

	@ParameterizedTest
	@EnumSource(mode = Mode.EXCLUDE, names = "PERMIT")
	void forceReleaseCancelsWork(Call call) {
		start(call);
		Operator.revoke(this.registry, "a");
		assertCancelledBy(LossReason.REVOKED);
	}

	@ParameterizedTest
	@EnumSource
	void shutdownCancelsWork(Call call) {
		start(call);
		CompletableFuture<Void> shutdown = CompletableFuture.runAsync(this.context::stop, ThreadPerTask.EXECUTOR);
		awaitCancellation();
		shutdown.join();
		assertCancelledBy(LossReason.SHUTDOWN);
	}

	@ParameterizedTest
	@EnumSource(mode = Mode.EXCLUDE, names = { "MONO", "NESTED_MONO" })
	void subscriberCancelsStream(Call call) {
		start(call);
		this.caller.cancel();
		assertThat(this.cancellations).hasValue(1);
		assertThat(this.context.isHeld("a")).isTrue();
		this.availableRows.release(ROWS);
		assertReleasedAfter(1, 1);
	}

	@Test
	void downstreamOperatorCancelsStream() {
		this.availableRows.release(ROWS);
		Flux<Integer> locked = ReactiveLocks.withLock(this.registry.obtain("a"), Duration.ZERO, this.rows);
		assertThat(locked.takeUntil((row) -> row == 5).blockLast()).isEqualTo(5);
		assertReleasedAfter(5, 1);
	}

	@Test
	void monoCompletesUnderLockAfterSubscriberHasLeft() {
		start(Call.MONO);
		this.caller.cancel();
		this.availableRows.release(ROWS - 1);
		await().until(() -> this.reads.get() == ROWS);
		assertThat(this.context.isHeld("a")).isTrue();
		this.availableRows.release();
		assertReleasedAfter(ROWS, 0);
	}

	/** Returns once the work is blocked in its first read. */
	private void start(Call call) {
		ThreadPerTask.EXECUTOR.execute(() -> call.invoke(this.service, this.rows).subscribe(this.caller));
		await().until(() -> this.reads.get() == 1);
	}

	private void awaitCancellation() {
		await().until(this.signal::isDone);
		this.availableRows.release(ROWS);
	}

	private void assertCancelledBy(LossReason reason) {
		awaitCancellation();
		assertThat(this.caller.failure.join()).isInstanceOfSatisfying(LockLostException.class,
				(ex) -> assertThat(ex.getReason()).isEqualTo(reason));
		assertReleasedAfter(1, 1);
	}

	private void assertReleasedAfter(int reads, int cancellations) {
		await().until(() -> !this.context.isHeld("a") && this.registry.leases().isEmpty());
		assertThat(this.reads).hasValue(reads);
		assertThat(this.cancellations).hasValue(cancellations);
	}

	enum Call {

		STREAM, MONO, PERMIT, JOB, NESTED_STREAM, NESTED_MONO;

		Publisher<?> invoke(Service service, Flux<Integer> rows) {
			return switch (this) {
				case STREAM -> service.stream("a", rows);
				case MONO -> service.mono("a", rows.collectList());
				case PERMIT -> service.permit(rows);
				case JOB -> service.job(rows);
				case NESTED_STREAM -> service.stream("a", service.stream("a", rows));
				case NESTED_MONO -> service.mono("a", service.mono("b", rows.collectList()));
			};
		}

	}

	static class Caller extends BaseSubscriber<Object> {

		final CompletableFuture<Throwable> failure = new CompletableFuture<>();

		@Override
		protected void hookOnError(Throwable ex) {
			this.failure.complete(ex);
		}

	}

	static class Service {

		@WithLock(key = "#{#key}", maxHold = "10m")
		Flux<Integer> stream(String key, Flux<Integer> work) {
			return work;
		}

		@WithLock(key = "#{#key}", maxHold = "10m")
		<T> Mono<T> mono(String key, Mono<T> work) {
			return work;
		}

		@WithPermit(key = "a", permits = "1", maxHold = "10m")
		Flux<Integer> permit(Flux<Integer> work) {
			return work;
		}

		@SingletonJob(key = "a", maxHold = "10m")
		Flux<Integer> job(Flux<Integer> work) {
			return work;
		}

	}

}
