package io.dlock.internal.core;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

import io.dlock.DistributedLock;
import io.dlock.DistributedSemaphore;
import io.dlock.Lease;
import io.dlock.LockRegistryClosedException;
import io.dlock.Permit;
import io.dlock.internal.store.memory.InMemoryLockStore;
import io.dlock.reactive.ReactiveLocks;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;

/**
 * Tests for the waiters that a {@link GracefulShutdown} admits. The grace period is
 * measured in real time.
 */
class GracefulShutdownTests {

	private static final Duration GRACE_PERIOD = Duration.ofSeconds(6);

	private static final Duration TIMEOUT = Duration.ofSeconds(1);

	private final DefaultLockRegistry registry = new DefaultLockRegistry(new InMemoryLockStore(System::nanoTime),
			RegistryFixture.SETTINGS, List.of());

	private final ExecutorService shutdownThread = Executors.newSingleThreadExecutor();

	private final ExecutorService worker = Executors.newSingleThreadExecutor();

	private final DistributedLock busy = this.registry.obtain("busy");

	private final DistributedLock free = this.registry.obtain("free");

	@BeforeEach
	void start() {
		this.registry.start();
	}

	@AfterEach
	void stop() {
		this.shutdownThread.shutdownNow();
		this.worker.shutdownNow();
		this.registry.stop(Duration.ZERO, Duration.ofMillis(10));
	}

	@Test
	void waiterKeepsWaitingInFirstHalfOfGracePeriod() throws Exception {
		Lease work = this.busy.acquire();
		CompletableFuture<Lease> waiter = this.busy.acquireAsync();
		Future<?> shutdown = this.shutdownThread.submit(() -> this.registry.finishWork(Duration.ofHours(1), TIMEOUT));
		await().during(Duration.ofMillis(100)).until(() -> !waiter.isDone());
		waiter.cancel(false);
		work.close();
		shutdown.get();
	}

	@Test
	@Tag("slow")
	void backlogIsRejectedWhileAdmittedWorkCanStillFinish() throws Exception {
		Lease work = this.worker.submit(() -> this.busy.acquire()).get();
		Future<?> shutdown = beginShutdownAndAwaitRejection(() -> this.registry.finishWork(GRACE_PERIOD, TIMEOUT));
		assertThatExceptionOfType(LockRegistryClosedException.class).isThrownBy(this.free::tryLock);
		assertThat(work.isValid()).isTrue();
		work.close();
		shutdown.get();
		assertThatExceptionOfType(LockRegistryClosedException.class).as("the backlog cannot resume")
			.isThrownBy(this.free::tryLock);
		assertThat(this.shutdownThread.submit(() -> this.free.call(() -> "destroyed")).get()).isEqualTo("destroyed");
	}

	@Test
	@Tag("slow")
	void workInProgressCanStillAcquireNestedLocks() throws Exception {
		Lease work = this.worker.submit(() -> this.busy.acquire()).get();
		CompletableFuture<Void> proceed = new CompletableFuture<>();
		Mono<String> nested = ReactiveLocks.withLock(this.free, Duration.ofHours(1), Mono.just("reactive"));
		CompletableFuture<String> reactiveWork = ReactiveLocks
			.withLock(this.registry.obtain("outer"), Duration.ZERO, Mono.fromFuture(proceed).then(nested))
			.toFuture();
		Future<?> shutdown = beginShutdownAndAwaitRejection(() -> this.registry.stop(GRACE_PERIOD, TIMEOUT));
		assertThat(this.worker.submit(() -> this.free.call(() -> "blocking")).get()).isEqualTo("blocking");
		proceed.complete(null);
		assertThat(reactiveWork.join()).isEqualTo("reactive");
		assertThat(work.isValid()).isTrue();
		work.close();
		shutdown.get();
	}

	/** Each call has its own lock, as with a lock and a permit on the same method. */
	@Test
	@Tag("slow")
	void nestedBacklogOfSemaphoreIsRejected() throws Exception {
		DistributedSemaphore semaphore = this.registry.obtainSemaphore("model", 1);
		Permit work = this.worker.submit(() -> semaphore.acquire()).get();
		CompletableFuture<String> first = callWithLockAndPermit("order:1", semaphore);
		CompletableFuture<String> second = callWithLockAndPermit("order:2", semaphore);
		Future<?> shutdown = this.shutdownThread.submit(() -> this.registry.stop(GRACE_PERIOD, TIMEOUT));
		assertThatExceptionOfType(ExecutionException.class).isThrownBy(second::get)
			.withCauseInstanceOf(LockRegistryClosedException.class);
		work.close();
		assertThat(first.get()).isEqualTo("done");
		shutdown.get();
	}

	@Test
	@Tag("slow")
	void workInProgressKeepsWaitingBehindRejectedBacklog() throws Exception {
		DistributedSemaphore semaphore = this.registry.obtainSemaphore("model", 1);
		Permit work = this.worker.submit(() -> semaphore.acquire()).get();
		List<CompletableFuture<Permit>> backlog = List.of(semaphore.acquireAsync(), semaphore.acquireAsync());
		CompletableFuture<String> nested = callWithLockAndPermit("order:1", semaphore);
		Future<?> shutdown = this.shutdownThread.submit(() -> this.registry.stop(GRACE_PERIOD, TIMEOUT));
		await().until(() -> backlog.stream().allMatch(CompletableFuture::isCompletedExceptionally));
		await().during(Duration.ofMillis(100)).until(() -> !nested.isDone());
		work.close();
		assertThat(nested.get()).isEqualTo("done");
		shutdown.get();
	}

	private CompletableFuture<String> callWithLockAndPermit(String key, DistributedSemaphore semaphore) {
		long waiters = this.registry.countPermitWaiters(null);
		Mono<String> limited = ReactiveLocks.withPermit(semaphore, Duration.ofHours(1), Mono.just("done"));
		CompletableFuture<String> result = ReactiveLocks.withLock(this.registry.obtain(key), TIMEOUT, limited)
			.toFuture();
		await().until(() -> this.registry.countPermitWaiters(null) > waiters);
		return result;
	}

	/** A destruction callback may hand its work to another thread. */
	@Test
	void withoutBacklogEveryThreadCanLockAfterGracePeriod() throws Exception {
		Lease work = this.worker.submit(() -> this.busy.acquire()).get();
		this.registry.finishWork(Duration.ofMillis(20), Duration.ofMillis(10));
		assertThat(work.isValid()).isFalse();
		work.close();
		assertThat(this.worker.submit(() -> this.free.call(() -> "flushed")).get()).isEqualTo("flushed");
	}

	/** The thread that performs the shutdown may have submitted the backlog itself. */
	@SuppressWarnings("FutureReturnValueIgnored") // Both nested futures are awaited.
	private Future<?> beginShutdownAndAwaitRejection(Runnable step) throws Exception {
		CompletableFuture<Lease> waiter = this.shutdownThread.submit(() -> this.busy.acquireAsync()).get();
		Future<?> shutdown = this.shutdownThread.submit(step);
		assertThatExceptionOfType(ExecutionException.class).isThrownBy(waiter::get)
			.withCauseInstanceOf(LockRegistryClosedException.class);
		return shutdown;
	}

}
