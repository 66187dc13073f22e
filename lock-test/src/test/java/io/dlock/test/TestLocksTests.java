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
import io.dlock.Lease;
import io.dlock.LockKind;
import io.dlock.LockOptions;
import io.dlock.LockRegistryClosedException;
import io.dlock.LockStoreUnavailableException;
import io.dlock.context.CurrentJob;
import io.dlock.context.CurrentLock;
import io.dlock.event.LockAcquiredEvent;
import io.dlock.event.LockEvent;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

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
	void holdElsewhereMakesWaitsTimeOutUntilReleased() throws Exception {
		this.locks.holdElsewhere("orders");
		assertThat(this.lock.tryAcquire(Duration.ofHours(1))).isEmpty();
		this.locks.releaseElsewhere("orders");
		assertThat(this.lock.tryAcquire()).isPresent();
	}

	@ParameterizedTest
	@EnumSource(names = { "SEMAPHORE", "SHARED_LOCK" })
	void holdElsewhereExcludesSharedHolders(LockKind kind) throws Exception {
		this.locks.holdElsewhere("orders");
		assertThat(shared(kind).tryAcquire(Duration.ofHours(1))).isEmpty();
		this.locks.releaseElsewhere("orders");
		assertThat(shared(kind).tryAcquire()).isPresent();
		assertThatIllegalStateException().isThrownBy(() -> this.locks.holdElsewhere("orders"));
	}

	@ParameterizedTest
	@EnumSource(names = { "SEMAPHORE", "SHARED_LOCK" })
	void expireAndTakeOverEndAllSharedLeases(LockKind kind) throws Exception {
		try (Lease first = shared(kind).acquire(); Lease second = shared(kind).acquire()) {
			this.locks.advance(Duration.ofMinutes(1));
			assertThat(List.of(first, second)).allMatch(Lease::isValid);
			this.locks.expire("orders");
			assertThat(List.of(first, second)).noneMatch(Lease::isValid);
			assertThat(this.locks.registry().holder("orders")).isEmpty();
		}
		try (Lease first = shared(kind).acquire(); Lease second = shared(kind).acquire()) {
			this.locks.takeOver("orders");
			assertThat(List.of(first, second)).noneMatch(Lease::isValid);
		}
		assertThat(shared(kind).tryAcquire()).isEmpty();
		this.locks.reset();
		assertThat(shared(kind).tryAcquire()).isPresent();
	}

	private DistributedLock shared(LockKind kind) {
		return (kind == LockKind.SEMAPHORE) ? this.locks.registry().obtainSemaphore("orders", 2)
				: this.locks.registry().obtainReadWriteLock("orders").readLock();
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
