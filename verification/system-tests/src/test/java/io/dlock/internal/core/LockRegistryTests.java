package io.dlock.internal.core;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;

import io.dlock.Leadership;
import io.dlock.Lease;
import io.dlock.LeaseDescription;
import io.dlock.LeaseGroup;
import io.dlock.LockKind;
import io.dlock.LockLostException;
import io.dlock.LockRegistry;
import io.dlock.LockRegistryClosedException;
import io.dlock.LossReason;
import io.dlock.internal.core.InstanceStatus.AwaitedLock;
import io.dlock.internal.core.InstanceStatus.HeldLock;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.tuple;
import static org.awaitility.Awaitility.await;

/**
 * Tests for {@link LockRegistry} and {@link LeaseGroup}.
 */
class LockRegistryTests extends TwoInstancesTestSupport {

	private static final Duration LONG = Duration.ofSeconds(20);

	@Test
	void groupHoldsAllLocksUntilClosed() throws Exception {
		try (LeaseGroup group = this.registry.acquireAll(LONG, "account:9", "account:7", "account:9")) {
			assertThat(this.registry.leases()).extracting(LeaseDescription::key)
				.containsExactlyInAnyOrder("account:7", "account:9");
			assertThat(group.isValid()).isTrue();
			assertThat(group.leases()).extracting(Lease::key).containsExactly("account:7", "account:9");
			group.assertHeld();
		}
		assertThat(this.registry.leases()).isEmpty();
	}

	@Test
	void groupWhenOneLeaseIsLostIsInvalidButKeepsOtherLocks() throws Exception {
		LeaseGroup group = this.registry.acquireAll(LONG, "a", "b", "c");
		List<LossReason> reasons = new CopyOnWriteArrayList<>();
		group.onLost(reasons::add);
		Operator.revoke(this.elsewhere, "b");
		await().until(() -> !reasons.isEmpty());
		assertThat(reasons).containsExactly(LossReason.REVOKED);
		assertThat(group.isValid()).isFalse();
		assertThatExceptionOfType(LockLostException.class).isThrownBy(group::assertHeld);
		assertThat(this.registry.leases()).extracting(LeaseDescription::key).containsExactlyInAnyOrder("a", "c");
		group.close();
		assertThat(this.registry.leases()).isEmpty();
		assertThat(isFreeElsewhere()).isTrue();
	}

	@Test
	void leasesAreDescriptions() {
		this.lock.run(() -> assertThat(this.registry.leases()).singleElement().satisfies((listed) -> {
			assertThat(listed).isNotInstanceOf(AutoCloseable.class);
			assertThat(listed.key()).isEqualTo("a");
			assertThat(listed.kind()).isEqualTo(LockKind.LOCK);
			assertThat(listed.fencingToken()).isEqualTo(this.lock.currentLease().fencingToken());
			assertThat(listed.remaining()).isPositive();
		}));
	}

	@Test
	void joinElectionBeforeStartTakesEffectOnStart() {
		this.registry.stop(Duration.ZERO, Duration.ofSeconds(1));
		Leadership leadership = this.registry.joinElection("early");
		assertThat(leadership.isLeader()).isFalse();
		this.registry.start();
		await().until(leadership::isLeader);
	}

	/** Lua cannot increment such numbers exactly, so tokens would stop increasing. */
	@ParameterizedTest
	@ValueSource(longs = { 1L << 53, 1_797_897_195_311_000_001L })
	void reportStaleTokenWhenTokenIsOutOfRangeThrowsException(long token) {
		this.lock.lock();
		Lease lease = this.lock.currentLease();
		assertThatIllegalArgumentException().isThrownBy(() -> lease.reportStaleToken(token))
			.withMessageContaining("was not issued by dlock");
		assertThat(lease.isValid()).isTrue();
		this.lock.unlock();
	}

	@Test
	void stopReleasesHeldLocks() {
		this.lock.lock();
		Lease lease = this.lock.currentLease();
		this.registry.stop(Duration.ZERO, Duration.ofSeconds(1));
		assertThat(lease.isValid()).isFalse();
		assertThat(isFreeElsewhere()).isTrue();
		this.lock.unlock();
	}

	@Test
	void restartUsesNewInstanceId() {
		String before = this.registry.instanceId();
		this.registry.stop(Duration.ZERO, Duration.ofSeconds(1));
		assertThatExceptionOfType(LockRegistryClosedException.class).isThrownBy(this.lock::lock);
		assertThat(this.lock.acquireAsync()).isCompletedExceptionally();
		this.registry.start();
		this.lock.lock();
		this.lock.unlock();
		assertThat(this.registry.instanceId()).isNotEqualTo(before).startsWith("here-");
	}

	@Test
	void describeListsLocksWaitsAndLeaderships() throws Exception {
		Lease elsewhere = this.elsewhere.obtain("b").acquire();
		Leadership leader = Elections.win(this.registry, "c");
		this.lock.lock();
		CompletableFuture<Lease> waiting = this.registry.obtain("b").acquireAsync();
		await().until(() -> this.registry.describe(10).awaited().stream().anyMatch((lock) -> lock.position() == 1));

		InstanceStatus status = this.registry.describe(10);
		assertThat(status.id()).isEqualTo(this.registry.instanceId());
		assertThat(status.startedAt()).isBetween(Instant.now().minusSeconds(60), Instant.now());
		assertThat(status.unavailableSince()).isNull();
		assertThat(status.held()).extracting(HeldLock::key, HeldLock::kind)
			.containsExactly(tuple("c", LockKind.LEADERSHIP), tuple("a", LockKind.LOCK));
		assertThat(status.held().get(1)).satisfies((held) -> {
			assertThat(held.acquiredBy()).isEqualTo("thread " + Thread.currentThread().getName());
			assertThat(held.fencingToken()).isEqualTo(this.lock.currentLease().fencingToken());
			assertThat(held.remaining()).isPositive();
		});
		assertThat(status.awaited())
			.containsExactly(new AwaitedLock("b", LockKind.LOCK, 0, 1, this.elsewhere.instanceId(), 1));
		assertThat(status.leaderships()).isEqualTo(Map.of("c", true));
		assertThat(status.complete()).isTrue();
		assertThat(this.registry.describe(1)).satisfies((some) -> {
			assertThat(some.held()).extracting(HeldLock::key).containsExactly("c");
			assertThat(some.complete()).isFalse();
		});

		waiting.cancel(false);
		elsewhere.close();
		leader.close();
		this.lock.unlock();
	}

}
