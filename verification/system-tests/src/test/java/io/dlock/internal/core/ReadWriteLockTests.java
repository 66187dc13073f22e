package io.dlock.internal.core;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

import io.dlock.DistributedLock;
import io.dlock.DistributedReadWriteLock;
import io.dlock.Lease;
import io.dlock.LockOptions;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.awaitility.Awaitility.await;

/**
 * Tests for the semantics of read-write locks.
 */
class ReadWriteLockTests extends TwoInstancesTestSupport {

	private static final Duration TIMEOUT = Duration.ofMinutes(1);

	@Test
	void readersShareTokenBetweenThoseOfWriters() throws InterruptedException {
		long before = this.lock.call(() -> this.lock.currentLease().fencingToken());
		long shared;
		try (Lease first = readLock(this.registry).acquire(); Lease second = readLock(this.elsewhere).acquire()) {
			shared = first.fencingToken();
			assertThat(second.fencingToken()).isEqualTo(shared).isGreaterThan(before);
			assertThat(this.registry.holder("a").orElseThrow().instanceId()).isEqualTo("shared");
			assertThat(isFreeElsewhere()).isFalse();
		}
		assertThat(this.lock.call(() -> this.lock.currentLease().fencingToken())).isGreaterThan(shared);
	}

	@Test
	void neitherReadersNorWritersOvertake() throws InterruptedException {
		Lease held = readLock(this.registry).acquire();
		List<CompletableFuture<Lease>> waiters = List.of(enqueue(this.elsewhere.obtain("a")),
				enqueue(readLock(this.registry)), enqueue(this.lock), enqueue(readLock(this.elsewhere)));
		for (int i = 0; i < waiters.size(); i++) {
			assertThat(waiters.subList(i, waiters.size())).noneMatch(CompletableFuture::isDone);
			held.close();
			held = granted(waiters.get(i));
		}
		held.close();
	}

	@Test
	void nestedCallReusesReadLockWhileWriterWaits() {
		DistributedLock read = readLock(this.registry);
		CompletableFuture<Lease> writer = read.call(() -> {
			CompletableFuture<Lease> waiting = enqueue(this.elsewhere.obtain("a"));
			assertThat(read.tryCall(this::holders)).contains(1);
			granted(read.acquireAsync()).close();
			return waiting;
		});
		granted(writer).close();
	}

	@Test
	void cancelledWriterAdmitsReadersBehindIt() throws InterruptedException {
		try (Lease reader = readLock(this.registry).acquire()) {
			CompletableFuture<Lease> writer = enqueue(this.elsewhere.obtain("a"));
			CompletableFuture<Lease> next = enqueue(readLock(this.registry));
			writer.cancel(false);
			granted(next).close();
		}
	}

	@Test
	void upgradeFailsImmediatelyAndKeepsReadLock() {
		readLock(this.registry).run(() -> {
			assertThatIllegalStateException().isThrownBy(this.lock::lock)
				.withMessageContaining("Cannot acquire the exclusive lock of 'a'")
				.withMessageContaining("holds the read lock");
			assertThatIllegalStateException().isThrownBy(this.lock::tryAcquire);
			assertThatIllegalStateException().isThrownBy(this.lock::acquireAsync);
			assertThatIllegalStateException().isThrownBy(() -> this.registry.acquireAll(TIMEOUT, "a"));

			// A finally block must not hide the cause.
			assertThatIllegalStateException().isThrownBy(this.lock::unlock)
				.withMessageContaining("holds the read lock");
			assertThatExceptionOfType(IllegalMonitorStateException.class).isThrownBy(this.lock::unlock);
			assertThatExceptionOfType(IllegalMonitorStateException.class).isThrownBy(this.lock::currentLease);
			assertThat(holders()).isOne();
		});
	}

	@Test
	void writerThatTakesReadLockStaysExclusiveUntilLastRelease() {
		DistributedReadWriteLock pair = this.registry.obtainReadWriteLock("a");
		pair.writeLock().lock();
		pair.readLock().lock();
		pair.writeLock().unlock();
		assertThat(readLock(this.elsewhere).tryAcquire()).isEmpty();
		pair.readLock().unlock();
		assertThat(isFreeElsewhere()).isTrue();
	}

	@Test
	void locksAreEqualOnlyInSameMode() {
		DistributedReadWriteLock pair = this.registry.obtainReadWriteLock("a");
		assertThat(pair.writeLock()).isEqualTo(this.lock).isNotEqualTo(pair.readLock());
		assertThat(pair.readLock()).isEqualTo(
				this.registry.obtainReadWriteLock("a", LockOptions.defaults().withUntilCommit(false)).readLock());

	}

	private static DistributedLock readLock(DefaultLockRegistry instance) {
		return instance.obtainReadWriteLock("a").readLock();
	}

	private int holders() {
		return this.elsewhere.describe("a").members().size();
	}

	/** Requests a lock that is held, and waits until the store has queued the request. */
	private CompletableFuture<Lease> enqueue(DistributedLock requested) {
		int ahead = this.elsewhere.describe("a").waiters().size();
		CompletableFuture<Lease> waiter = requested.acquireAsync();
		await().until(() -> this.elsewhere.describe("a").waiters().size() > ahead);
		return waiter;
	}

	private static Lease granted(CompletableFuture<Lease> waiter) {
		assertThat(waiter).succeedsWithin(TIMEOUT);
		return waiter.join();
	}

}
