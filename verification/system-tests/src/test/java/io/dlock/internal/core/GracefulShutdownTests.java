package io.dlock.internal.core;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

import io.dlock.DistributedLock;
import io.dlock.DistributedSemaphore;
import io.dlock.Lease;
import io.dlock.LockRegistryClosedException;
import io.dlock.Permit;
import io.dlock.internal.store.memory.InMemoryLockStore;
import io.dlock.reactive.ReactiveLocks;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;

/**
 * Tests for the waiters that a {@link GracefulShutdown} admits.
 */
class GracefulShutdownTests {

	private static final Duration GRACE_PERIOD = Duration.ofHours(1);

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
	void backlogIsRejectedWhileAdmittedWorkCanStillFinish() throws Exception {
		Lease work = this.worker.submit(() -> this.busy.acquire()).get();
		Future<?> shutdown = beginShutdownAndAwaitRejection(() -> this.registry.finishWork(GRACE_PERIOD, TIMEOUT));
		assertThatExceptionOfType(LockRegistryClosedException.class).isThrownBy(this.free::tryLock);
		assertThat(work.isValid()).isTrue();
		work.close();
		shutdown.get();
		assertThat(this.free.call(() -> "destroyed")).isEqualTo("destroyed");
	}

	@Test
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

	@Test
	void holderCanFanOutThroughItsLease() throws Exception {
		DistributedSemaphore semaphore = this.registry.obtainSemaphore("model", 1);
		Lease work = this.worker.submit(() -> this.busy.acquire()).get();
		Future<?> shutdown = beginShutdownAndAwaitRejection(() -> this.registry.finishWork(GRACE_PERIOD, TIMEOUT));
		assertThatExceptionOfType(LockRegistryClosedException.class).isThrownBy(semaphore::tryAcquire);
		assertThat(work.call(() -> semaphore.call(() -> "done"))).isEqualTo("done");
		work.close();
		shutdown.get();
	}

	@Test
	void workInProgressKeepsWaitingBehindRejectedBacklog() throws Exception {
		DistributedSemaphore semaphore = this.registry.obtainSemaphore("model", 1);
		Permit work = this.worker.submit(() -> semaphore.acquire()).get();
		List<CompletableFuture<Permit>> backlog = List.of(semaphore.acquireAsync(), semaphore.acquireAsync());
		List<CompletableFuture<String>> nested = List.of(callWithLockAndPermit("order:1", semaphore),
				callWithLockAndPermit("order:2", semaphore));
		Future<?> shutdown = this.shutdownThread.submit(() -> this.registry.stop(GRACE_PERIOD, TIMEOUT));
		await().until(() -> backlog.stream().allMatch(CompletableFuture::isCompletedExceptionally));
		work.close();
		assertThat(nested).extracting(CompletableFuture::join).containsOnly("done");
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
	void everyThreadCanLockAfterGracePeriod() throws Exception {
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
		assertThatExceptionOfType(ExecutionException.class).isThrownBy(() -> waiter.get(1, TimeUnit.MINUTES))
			.withCauseInstanceOf(LockRegistryClosedException.class);
		return shutdown;
	}

}
