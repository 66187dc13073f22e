package io.dlock.internal.core;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.stream.IntStream;

import io.dlock.DistributedLock;
import io.dlock.Lease;
import io.dlock.LeaseGroup;
import io.dlock.LockLostException;
import io.dlock.LockRegistry;
import io.dlock.context.CurrentLock;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.mockito.BDDMockito.given;
import static org.mockito.BDDMockito.then;
import static org.mockito.Mockito.clearInvocations;
import static org.mockito.Mockito.mock;

/**
 * Tests that a {@link LeaseGroup} with many keys behaves like a small one.
 */
class LargeGroupTests {

	private final RunningRegistry running = new RunningRegistry((event) -> {
	});

	private final LockRegistry registry = this.running.registry();

	@AfterEach
	void close() {
		this.running.close();
	}

	@Test
	void stackDepthDoesNotDependOnSize() throws InterruptedException {
		assertThat(stackDepth(2_000)).isEqualTo(stackDepth(2));
		assertThat(this.registry.leases()).isEmpty();
	}

	private long stackDepth(int size) throws InterruptedException {
		try (LeaseGroup group = acquire(size)) {
			return group.call(() -> StackWalker.getInstance().walk((frames) -> frames.count()));
		}
	}

	@Test
	void everyLockIsReentrant() throws InterruptedException {
		try (LeaseGroup group = acquire(100)) {
			group.run(() -> group.leases()
				.forEach((lease) -> assertThat(
						this.registry.obtain(lease.key()).call(Duration.ZERO, () -> CurrentLock.lease().fencingToken()))
					.isEqualTo(lease.fencingToken())));
		}
	}

	@Test
	void lossOfAllLeasesIsOneException() throws InterruptedException {
		try (LeaseGroup group = acquire(100)) {
			assertThatExceptionOfType(LockLostException.class)
				.isThrownBy(() -> group
					.run(() -> group.leases().forEach((lease) -> lease.reportStaleToken(lease.fencingToken() + 1))))
				.satisfies((loss) -> assertThat(loss.getSuppressed()).isEmpty());
		}
	}

	@ParameterizedTest
	@ValueSource(ints = { 2, 100 })
	void lossInterruptsNestedCallAndEndsAllHolds(int size) throws InterruptedException {
		try (LeaseGroup group = acquire(size)) {
			Lease lost = group.leases().get(size / 2 - 1);
			assertThatExceptionOfType(LockLostException.class).isThrownBy(() -> group.run(() -> {
				assertThatExceptionOfType(InterruptedException.class)
					.isThrownBy(() -> this.registry.obtain("nested").run(() -> {
						lost.reportStaleToken(lost.fencingToken() + 1_000_000);
						new CountDownLatch(1).await();
					}));
				assertThat(Thread.currentThread().isInterrupted()).isTrue();
			})).satisfies((ex) -> assertThat(ex.getKey()).isEqualTo(lost.key()));
		}
		assertThat(Thread.interrupted()).isFalse();
		assertThat(this.registry.leases()).isEmpty();
	}

	@Test
	void nestedCallDoesNotInspectEnclosingLeases() {
		List<Lease> leases = IntStream.range(100, 200).mapToObj((number) -> {
			Lease lease = mock();
			given(lease.key()).willReturn("item:" + number);
			given(lease.isValid()).willReturn(true);
			return lease;
		}).toList();
		DistributedLock nested = this.registry.obtain("nested");
		new InterruptibleCall("group", new DefaultLeaseGroup(leases).createContext(null, null)).run(() -> {
			assertThat(CurrentLock.lease("item:198")).isSameAs(leases.get(98));
			clearInvocations(leases.get(50));
			assertThat(nested.call(() -> CurrentLock.lease("item:199"))).isSameAs(leases.get(99));
			return true;
		});
		then(leases.get(50)).shouldHaveNoInteractions();
	}

	private LeaseGroup acquire(int size) throws InterruptedException {
		return this.registry.acquireAll(Duration.ofHours(1),
				IntStream.range(0, size).mapToObj((number) -> "item:" + number).toArray(String[]::new));
	}

}
