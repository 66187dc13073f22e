package io.dlock.internal.testsupport;

import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;

import io.dlock.DistributedLock;
import io.dlock.Leadership;
import io.dlock.Lease;
import io.dlock.LockHolder;
import io.dlock.LockStoreUnavailableException;
import io.dlock.LossReason;
import io.dlock.annotation.SingletonJob;
import io.dlock.context.CurrentJob;
import io.dlock.context.CurrentLock;
import io.dlock.internal.core.RegistrySettings;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.awaitility.Awaitility.await;

/**
 * Tests for {@link InMemoryLocks}.
 */
class InMemoryLocksTests {

	private final List<String> events = new CopyOnWriteArrayList<>();

	private final InMemoryLocks locks = new InMemoryLocks((event) -> this.events.add(event.getClass().getSimpleName()));

	private final DistributedLock lock = this.locks.registry().obtain("a");

	@AfterEach
	void close() {
		this.locks.close();
	}

	@Test
	void waitWhenLockIsHeldElsewhereTimesOutImmediately() throws Exception {
		this.locks.holdElsewhere("a");
		assertThat(this.lock.tryLock()).isFalse();
		assertThat(this.lock.tryAcquire(Duration.ofHours(1))).isEmpty();
		assertThat(this.locks.registry().holder("a")).isPresent();
		this.locks.releaseElsewhere("a");
		assertThat(this.lock.tryLock()).isTrue();
		assertThatIllegalStateException().isThrownBy(() -> this.locks.holdElsewhere("a"));
		this.lock.unlock();
	}

	@Test
	void waitWhenLockIsHeldLocallyTakesRealTime() throws Exception {
		this.locks.holdElsewhere("b");
		CompletableFuture<Optional<Lease>> next;
		try (Lease lease = this.lock.acquire()) {
			next = this.lock.tryAcquireAsync(Duration.ofHours(1));
			await().during(Duration.ofMillis(100)).until(() -> !next.isDone());
		}
		assertThat(next.join()).isPresent();
	}

	@Test
	void immediateTimeoutDoesNotAffectOtherWaiters() throws Exception {
		this.locks.holdElsewhere("b");
		CompletableFuture<Optional<Lease>> waiter;
		try (Lease lease = this.lock.acquire()) {
			waiter = this.lock.tryAcquireAsync(Duration.ofMinutes(10));
			await().until(() -> this.events.contains("LockListeningEvent"));
			assertThat(this.locks.registry().obtain("b").tryAcquire(Duration.ofHours(1))).isEmpty();
			assertThat(lease.isValid()).isTrue();
		}
		assertThat(waiter.join()).isPresent();
	}

	@Test
	void takeOverEndsLeadershipUntilLockIsReleased() {
		Leadership leadership = this.locks.registry().joinElection("a");
		await().until(leadership::isLeader);
		for (int i = 0; i < 20; i++) {
			this.locks.takeOver("a");
			assertThat(leadership.isLeader()).isFalse();
			assertThat(this.locks.registry().holder("a")).get().returns("another-instance", LockHolder::instanceId);
			this.locks.releaseElsewhere("a");
			await().until(leadership::isLeader);
		}
	}

	@Test
	void expireAffectsOnlyTheGivenLock() throws Exception {
		Lease expiring = this.lock.acquire();
		Lease other = this.locks.registry().obtain("b").acquire();
		List<LossReason> reasons = new CopyOnWriteArrayList<>();
		expiring.onLost(reasons::add);
		this.locks.expire("a");
		assertThat(expiring.isValid()).isFalse();
		assertThat(other.isValid()).isTrue();
		await().until(() -> !reasons.isEmpty());
		assertThat(reasons).containsExactly(LossReason.EXPIRED);
		await().until(() -> this.events.contains("LockLostEvent"));
	}

	@Test
	void lockWhenStoreIsUnavailableFailsImmediately() {
		Duration day = Duration.ofDays(1);
		try (InMemoryLocks slow = new InMemoryLocks(new RegistrySettings("slow", day, day), List.of())) {
			slow.registry().start();
			slow.setAvailable(false);
			DistributedLock unavailable = slow.registry().obtain("a");
			assertThatExceptionOfType(LockStoreUnavailableException.class).isThrownBy(unavailable::lock);
			assertThatExceptionOfType(LockStoreUnavailableException.class).isThrownBy(unavailable::tryLock);
			assertThatExceptionOfType(LockStoreUnavailableException.class)
				.isThrownBy(() -> unavailable.tryLock(1, TimeUnit.HOURS));
		}
	}

	@Test
	void advanceRenewsLeasesWhileStoreIsAvailable() throws Exception {
		Lease lease = this.lock.acquire();
		this.locks.advance(Duration.ofDays(1));
		assertThat(lease.isValid()).as("renewed").isTrue();
		this.locks.setAvailable(false);
		this.locks.advance(Duration.ofSeconds(10));
		assertThat(lease.isValid()).isFalse();
		assertThatExceptionOfType(LockStoreUnavailableException.class).isThrownBy(this.lock::tryLock);
	}

	@Test
	void runJobExposesScheduledTimeAndAttempt() {
		Instant time = Instant.parse("2026-03-01T02:00:00Z");
		Invoices invoices = new Invoices();
		this.locks.runJob(time, 2, invoices::send);
		assertThat(invoices.sent).containsExactly("2026-03-01T02:00:00Z, attempt 2");
		this.locks.runJob(time, 3, () -> assertThat(invoices.count()).isEqualTo(3));
		assertThatExceptionOfType(IOException.class).isThrownBy(() -> this.locks.runJob(time, 1, invoices::fail));
		assertThat(this.lock.call(() -> this.locks.registry().holder("job"))).isEmpty();
	}

	@Test
	void jobCalledWithoutProxySuggestsRunJob() {
		Invoices invoices = new Invoices();
		assertThatIllegalStateException().isThrownBy(invoices::send).withMessageContaining("TestLocks.runJob");
		assertThatIllegalStateException().isThrownBy(invoices::count).withMessageContaining("TestLocks.runJob");
	}

	@Test
	void resetReleasesAllLocksAndEndsOutage() throws Exception {
		Lease lease = this.lock.acquire();
		this.locks.holdElsewhere("b");
		this.locks.setAvailable(false);
		this.locks.reset();
		assertThat(lease.isValid()).isFalse();
		assertThat(this.lock.tryAcquire()).isPresent();
		assertThat(this.locks.registry().obtain("b").tryAcquire()).isPresent();
	}

	static class Invoices {

		private final List<String> sent = new ArrayList<>();

		@SingletonJob(maxRetries = 2)
		void send() {
			CurrentLock.assertHeld();
			this.sent.add(CurrentJob.scheduledTime() + ", attempt " + CurrentJob.attempt());
		}

		@SingletonJob
		Integer count() {
			return CurrentJob.attempt();
		}

		@SingletonJob
		void fail() throws IOException {
			throw new IOException("no mail server");
		}

	}

}
