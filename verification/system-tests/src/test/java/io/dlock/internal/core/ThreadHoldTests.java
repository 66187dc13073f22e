package io.dlock.internal.core;

import java.time.Duration;
import java.util.List;

import io.dlock.DistributedLock;
import io.dlock.Lease;
import io.dlock.LockLostException;
import io.dlock.context.CurrentLock;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.awaitility.Awaitility.await;

/**
 * Tests for the holds of a thread: which of them {@code unlock()} ends, and which of them
 * outlive a callback.
 */
class ThreadHoldTests extends TwoInstancesTestSupport {

	@Test
	@SuppressWarnings("ReferenceEquality") // Selects the other of two objects.
	void unlockOfOtherModeThrowsExceptionAndKeepsLock() {
		for (DistributedLock held : List.of(this.lock, readLock())) {
			DistributedLock other = (held == this.lock) ? readLock() : this.lock;
			held.lock();
			assertNotLocked(other);
			assertThat(isFreeElsewhere()).isFalse();
			held.unlock();
			assertThat(isFreeElsewhere()).isTrue();
		}
	}

	@Test
	void modesAreCountedSeparately() {
		this.lock.lock();
		this.lock.lock();
		readLock().lock();
		readLock().unlock();
		assertNotLocked(readLock());
		readLock().lock();
		this.lock.unlock();
		this.lock.unlock();
		assertNotLocked(this.lock);
		assertThat(readLock().currentLease().isValid()).isTrue();
		assertThat(this.elsewhere.obtainReadWriteLock("a").readLock().tryLock()).isFalse();
		readLock().unlock();
		assertThat(isFreeElsewhere()).isTrue();
	}

	@Test
	void lossDuringDowngradeIsReportedByUnlockOfReadLock() {
		this.lock.lock();
		readLock().lock();
		lose(this.lock);
		this.lock.unlock();
		assertNotLocked(this.lock);
		assertThatExceptionOfType(LockLostException.class).isThrownBy(readLock()::unlock);
		await().until(this::isFreeElsewhere);
	}

	@Test
	void unlockDoesNotEndHoldOfCallback() throws InterruptedException {
		Runnable unlock = () -> {
			assertNotLocked(this.lock);
			assertThat(isFreeElsewhere()).isFalse();
			CurrentLock.assertHeld();
		};
		this.lock.run(unlock::run);
		try (Lease lease = this.lock.acquire()) {
			lease.run(unlock::run);
		}
		assertThat(isFreeElsewhere()).isTrue();
	}

	@Test
	void unlockInCallbackEndsEarlierHoldButNotThatOfCallback() {
		this.lock.lock();
		this.lock.run(() -> {
			this.lock.unlock();
			assertNotLocked(this.lock);
			assertThat(isFreeElsewhere()).isFalse();
		});
		assertThat(isFreeElsewhere()).isTrue();
	}

	@Test
	void currentLeaseOutlastsInnerHolds() {
		this.lock.lock();
		this.lock.lock();
		Lease lease = this.lock.call(this.lock::currentLease);
		this.lock.unlock();
		assertThat(lease.isValid()).isTrue();
		this.lock.unlock();
		assertThat(lease.isValid()).isFalse();
	}

	@Test
	void callbackDiscardsLostHoldsThatWereTakenInside() {
		DistributedLock other = this.registry.obtain("b");
		assertThatExceptionOfType(LockLostException.class).isThrownBy(() -> this.lock.run(() -> {
			this.lock.lock();
			readLock().lock();
			other.lock();
			lose(other);
			lose(this.lock);
		}));
		for (DistributedLock lock : List.of(this.lock, readLock(), other)) {
			assertNotLocked(lock);
			lock.run(Duration.ofSeconds(5), CurrentLock::assertHeld);
		}
	}

	@Test
	void failedCallbackDiscardsLostHoldOfAnotherKey() {
		assertThatIllegalStateException().isThrownBy(() -> this.registry.obtain("b").run(() -> {
			this.lock.lock();
			lose(this.lock);
			throw new IllegalStateException();
		}));
		await().until(this::isFreeElsewhere);
		assertThat(this.lock.tryRun(CurrentLock::assertHeld)).isTrue();
	}

	@Test
	void callbackKeepsValidHolds() {
		Lease lease = this.lock.call(() -> {
			this.lock.lock();
			return this.lock.currentLease();
		});
		assertThat(lease.isValid()).isTrue();
		assertThat(isFreeElsewhere()).isFalse();
		this.lock.unlock();
		assertThat(isFreeElsewhere()).isTrue();
	}

	@Test
	void callbackKeepsLostHoldThatWasTakenBefore() {
		this.lock.lock();
		this.registry.obtain("b").run(() -> {
			this.lock.lock();
			lose(this.lock);
		});
		assertThatExceptionOfType(LockLostException.class).isThrownBy(this.lock::tryLock);
		assertThatExceptionOfType(LockLostException.class).isThrownBy(this.lock::unlock);
		assertNotLocked(this.lock);
		await().until(this::isFreeElsewhere);
	}

	private DistributedLock readLock() {
		return this.registry.obtainReadWriteLock("a").readLock();
	}

	private static void lose(DistributedLock lock) {
		lock.currentLease().reportStaleToken(lock.currentLease().fencingToken() + 1);
	}

	private static void assertNotLocked(DistributedLock lock) {
		assertThatExceptionOfType(IllegalMonitorStateException.class).isThrownBy(lock::unlock);
	}

}
