package io.dlock.test;

import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaModifier;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import io.dlock.DistributedLock;
import io.dlock.DistributedSemaphore;
import io.dlock.Lease;
import io.dlock.LockOptions;
import io.dlock.LockRegistryClosedException;
import io.dlock.LockStoreUnavailableException;
import io.dlock.Permit;
import io.dlock.context.CurrentJob;
import io.dlock.context.CurrentLock;
import io.dlock.event.LockAcquiredEvent;
import io.dlock.event.LockEvent;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

/**
 * Tests for {@link TestLocks} without an application context.
 */
class TestLocksTests {

	private final List<LockEvent> events = new CopyOnWriteArrayList<>();

	private final TestLocks locks = new TestLocks(this.events::add);

	private final DistributedLock lock = this.locks.registry().obtain("orders");

	@AfterEach
	void closeLocks() {
		this.locks.close();
	}

	@Test
	void listenersReceiveEvents() {
		assertThat(this.lock.tryAcquire()).isPresent();
		assertThat(this.events).singleElement().isInstanceOf(LockAcquiredEvent.class);
	}

	@Test
	void acquiredKeysAreThoseOfThisInstanceSinceReset() throws Exception {
		this.locks.holdElsewhere("orders");
		assertThat(this.lock.tryAcquire()).isEmpty();
		this.locks.registry().acquireAll(Duration.ofHours(1), "a", "b").close();
		this.locks.registry().obtainSemaphore("permits", 2).acquire().close();
		assertThat(this.locks.acquiredKeys()).containsOnly("a", "b", "permits");
		this.locks.reset();
		assertThat(this.locks.acquiredKeys()).isEmpty();
	}

	@Test
	void holdElsewhereMakesWaitsTimeOutUntilReleased() throws Exception {
		this.locks.holdElsewhere("orders");
		assertThat(this.lock.tryAcquire(Duration.ofHours(1))).isEmpty();
		this.locks.releaseElsewhere("orders");
		assertThat(this.lock.tryAcquire()).isPresent();
	}

	@Test
	void holdElsewhereExcludesReaders() throws Exception {
		this.locks.holdElsewhere("orders");
		assertThat(readLock().tryAcquire(Duration.ofHours(1))).isEmpty();
		this.locks.releaseElsewhere("orders");
		assertThat(readLock().tryAcquire()).isPresent();
		assertThatIllegalStateException().isThrownBy(() -> this.locks.holdElsewhere("orders"));
	}

	@Test
	void expireAndTakeOverEndAllReadLocks() throws Exception {
		try (Lease first = readLock().acquire(); Lease second = readLock().acquire()) {
			this.locks.advance(Duration.ofMinutes(1));
			assertThat(List.of(first, second)).allMatch(Lease::isValid);
			this.locks.expire("orders");
			assertThat(List.of(first, second)).noneMatch(Lease::isValid);
			assertThat(this.locks.registry().holder("orders")).isEmpty();
		}
		try (Lease first = readLock().acquire(); Lease second = readLock().acquire()) {
			this.locks.takeOver("orders");
			assertThat(List.of(first, second)).noneMatch(Lease::isValid);
		}
		assertThat(readLock().tryAcquire()).isEmpty();
		this.locks.reset();
		assertThat(readLock().tryAcquire()).isPresent();
	}

	@Test
	void holdElsewhereTakesAllPermits() throws Exception {
		this.locks.holdElsewhere("orders");
		assertThat(this.locks.registry().obtainSemaphore("orders", 2).tryAcquire(Duration.ofHours(1))).isEmpty();
	}

	@Test
	void workContinuesWhenItsPermitExpiresOrIsTakenOver() throws Exception {
		DistributedSemaphore semaphore = this.locks.registry().obtainSemaphore("orders", 2);
		try (Permit permit = semaphore.acquire()) {
			semaphore.run(() -> this.locks.expire("orders"));
			assertThat(permit.isValid()).isFalse();
		}
		semaphore.run(() -> this.locks.takeOver("orders"));
		assertThat(semaphore.tryAcquire()).isEmpty();
	}

	private DistributedLock readLock() {
		return this.locks.registry().obtainReadWriteLock("orders").readLock();
	}

	@Test
	void expireInvalidatesLeaseAndFreesLock() throws Exception {
		try (Lease lease = this.lock.acquire()) {
			this.locks.expire("orders");
			assertThat(lease.isValid()).isFalse();
			assertThat(this.locks.registry().holder("orders")).isEmpty();
		}
	}

	@Test
	void takeOverInvalidatesLeaseAndKeepsLock() throws Exception {
		try (Lease lease = this.lock.acquire()) {
			this.locks.takeOver("orders");
			assertThat(lease.isValid()).isFalse();
		}
		assertThat(this.lock.tryAcquire()).isEmpty();
	}

	@Test
	void advanceEnforcesMaxHold() throws Exception {
		LockOptions options = LockOptions.defaults().withMaxHold(Duration.ofMinutes(10));
		try (Lease lease = this.locks.registry().obtain("orders", options).acquire()) {
			this.locks.advance(Duration.ofMinutes(5));
			assertThat(lease.isValid()).isTrue();
			this.locks.advance(Duration.ofMinutes(5));
			assertThat(lease.isValid()).isFalse();
		}
	}

	@Test
	void runJobExposesExecutionAndPropagatesException() {
		Instant time = Instant.parse("2026-03-01T02:00:00Z");
		assertThatIOException().isThrownBy(() -> this.locks.runJob(time, 2, () -> {
			assertThat(CurrentJob.scheduledTime()).isEqualTo(time);
			assertThat(CurrentJob.attempt()).isEqualTo(2);
			assertThat(CurrentLock.lease().key()).isEqualTo("job");
			throw new IOException();
		}));
	}

	@Test
	void runJobWhenLockIsHeldThrowsException() {
		this.locks.holdElsewhere("job");
		assertThatIllegalStateException().isThrownBy(() -> this.locks.runJob(Instant.EPOCH, 1, () -> {
		})).withMessageContaining("'job'");
	}

	@Test
	void outageLastsUntilReset() {
		this.locks.setStoreAvailable(false);
		assertThatExceptionOfType(LockStoreUnavailableException.class).isThrownBy(this.lock::tryAcquire);
		this.locks.reset();
		assertThat(this.lock.tryAcquire()).isPresent();
	}

	@Test
	void closeStopsRegistry() {
		this.locks.close();
		assertThatExceptionOfType(LockRegistryClosedException.class).isThrownBy(this.lock::tryAcquire);
	}

	@Test
	void publicSignaturesDoNotMentionInternalTypes() {
		List<String> mentioned = new ClassFileImporter().withImportOption(ImportOption.Predefined.DO_NOT_INCLUDE_TESTS)
			.importPackagesOf(TestLocks.class)
			.stream()
			.filter((type) -> type.getModifiers().contains(JavaModifier.PUBLIC))
			.flatMap((type) -> type.getAllMembers().stream())
			.filter((member) -> member.getModifiers().contains(JavaModifier.PUBLIC))
			.flatMap((member) -> member.getAllInvolvedRawTypes().stream())
			.map(JavaClass::getName)
			.toList();
		assertThat(mentioned).contains("io.dlock.LockRegistry").noneMatch((name) -> name.contains(".internal."));
	}

}
