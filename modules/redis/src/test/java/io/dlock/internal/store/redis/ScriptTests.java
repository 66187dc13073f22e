package io.dlock.internal.store.redis;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;

import io.dlock.LossReason;
import io.dlock.internal.store.AcquireResult;
import io.dlock.internal.store.LockStore;
import io.dlock.internal.store.LockStore.LockStatus;
import io.dlock.internal.store.LockStore.RenewRequest;
import io.dlock.internal.store.RenewResult;
import io.dlock.internal.store.StoreClient;
import io.dlock.testing.CommandRecorder;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.core.io.support.PathMatchingResourcePatternResolver;
import org.springframework.test.util.ReflectionTestUtils;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

/**
 * Tests for the keys that the scripts write, and for behavior that is specific to the
 * scripts. The store contract covers everything else.
 */
@ExtendWith(OutputCaptureExtension.class)
@Tag("valkey")
class ScriptTests extends RedisTestSupport {

	private static final long HOUR_MICROS = 3_600_000_000L;

	private StoreClient one;

	private StoreClient two;

	@BeforeEach
	void startClients() {
		this.one = start("app:one");
		this.two = start("app:two");
	}

	/** Redis 6.0 is supported, but the tests do not run against it. */
	@Test
	void scriptsUseNoOptionsThatRequireRedis62() throws IOException {
		String scripts = "classpath*:io/dlock/internal/store/redis/*.lua";
		assertThat(new PathMatchingResourcePatternResolver().getResources(scripts)).isNotEmpty()
			.allSatisfy((script) -> assertThat(script.getContentAsString(StandardCharsets.UTF_8))
				.doesNotContainPattern("'(GT|LT|BYSCORE|BYLEX|REV|EXAT|PXAT)'"));
	}

	// Keys

	@Test
	void acquireWritesLockValueAndFence() {
		long first = this.one.acquire(KEY, 7, LONG_TTL).token();
		assertThat(this.server.cli("GET", LOCK)).isEqualTo("app:one:7 " + first);
		assertThat(cliLong("PTTL", LOCK)).isBetween(50_000L, 60_000L);
		assertThat(cliLong("GET", FENCE)).isEqualTo(first + 63);
	}

	@Test
	void fenceLastsTwentyTtlsAndIsNeverShortened() {
		AcquireResult.Granted granted = this.one.acquire(KEY, 1, TEN_SECONDS);
		assertThat(cliLong("PTTL", FENCE)).isBetween(250_000L, 260_000L);
		this.one.release(KEY, 1);
		this.one.acquire(KEY, 2, LONG_TTL);
		assertThat(cliLong("PTTL", FENCE)).as("longer").isGreaterThan(1_100_000);
		this.one.renew(this.one.renewal(KEY, 2, granted, TEN_SECONDS));
		this.two.queue(KEY, 1, TEN_SECONDS);
		this.one.release(KEY, 2);
		this.two.awaitNotification(KEY, 1);
		assertThat(cliLong("PTTL", FENCE)).as("not shorter").isGreaterThan(1_100_000);
	}

	@Test
	void renewalProlongsFence() {
		AcquireResult.Granted granted = this.one.acquire(KEY, 1, LONG_TTL);
		this.server.cli("PEXPIRE", FENCE, "100000");
		this.one.renew(this.one.renewal(KEY, 1, granted, LONG_TTL));
		assertThat(cliLong("PTTL", FENCE)).isGreaterThan(1_100_000);
	}

	@Test
	void queueLastsAsLongAsItsEntries() {
		this.one.acquire(KEY, 1, SHORT_TTL);
		this.two.queue(KEY, 1, LONG_TTL);
		start("app:three").queue(KEY, 1, TEN_SECONDS);
		assertThat(cliLong("PTTL", QUEUE)).isBetween(50_000L, 60_000L);
		assertThat(cliLong("PTTL", WAITING)).isBetween(50_000L, 60_000L);
	}

	@Test
	void queuedResultContainsRemainingTtlOfHolder() {
		this.one.acquire(KEY, 1, LONG_TTL);
		this.server.cli("PEXPIRE", LOCK, "30000");
		assertThat(this.two.queue(KEY, 1, LONG_TTL).remaining()).isBetween(Duration.ofSeconds(25),
				Duration.ofMillis(30_001));
		this.server.cli("PERSIST", LOCK);
		assertThat(this.two.queue(KEY, 1, TEN_SECONDS).remaining()).as("without a TTL")
			.isGreaterThan(Duration.ofDays(1_000));
		assertThat(this.two.holder(KEY).orElseThrow().remaining()).isGreaterThan(Duration.ofDays(1_000));
	}

	@Test
	void groupLeavesOnlyFenceBehind() {
		long token = this.one.join(KEY, 1, LONG_TTL, 2);
		this.two.join(KEY, 1, TEN_SECONDS, 2);
		assertThat(this.server.cli("GET", LOCK)).isEqualTo("shared:" + token + " " + token);
		assertThat(cliLong("PTTL", MEMBERS)).isBetween(50_000L, 60_000L);
		this.one.release(KEY, 1);
		assertThat(cliLong("PTTL", MEMBERS)).isBetween(1L, 10_000L);
		this.two.release(KEY, 1);
		assertThat(this.server.cli("KEYS", "*")).isEqualTo(FENCE);
	}

	// Tokens

	@Test
	void tokensFollowRedisClock() {
		long before = micros();
		assertThat(this.one.acquire(KEY, 1, LONG_TTL).token()).isBetween(before, before + 60_000_000);
		this.two.queue(KEY, 1, LONG_TTL);
		before = micros();
		this.one.release(KEY, 1);
		this.two.awaitNotification(KEY, 1);
		assertThat(this.two.acquire(KEY, 1, LONG_TTL).token()).isBetween(before, before + 60_000_000);
	}

	private long micros() {
		String[] time = this.server.cli("TIME").split("\n", -1);
		return Long.parseLong(time[0]) * 1_000_000 + Long.parseLong(time[1]);
	}

	@Test
	void tokensIncreaseWhenClockIsSetBack() {
		long future = micros() + HOUR_MICROS;
		this.server.cli("SET", FENCE, Long.toString(future));
		assertThat(this.one.acquire(KEY, 1, LONG_TTL).token()).isEqualTo(future + 1);
		this.two.queue(KEY, 1, LONG_TTL);
		this.one.release(KEY, 1);
		this.two.awaitNotification(KEY, 1);
		assertThat(this.two.acquire(KEY, 1, LONG_TTL).token()).isEqualTo(future + 65);
	}

	// After a failover to a replica that lacks the last writes

	@Test
	void renewRestoresGrantOverOlderGrant() {
		this.two.acquire(KEY, 1, LONG_TTL);
		takeSnapshot();
		this.two.release(KEY, 1);
		AcquireResult.Granted granted = this.one.acquire(KEY, 2, LONG_TTL);
		restoreSnapshot();
		assertThat(this.server.cli("GET", LOCK)).startsWith("app:two:1 ");
		assertRenewed(2, granted);
	}

	private void assertRenewed(long counter, AcquireResult.Granted granted) {
		assertThat(this.one.renew(this.one.renewal(KEY, counter, granted, LONG_TTL)))
			.isEqualTo(new RenewResult.Renewed());
		assertThat(this.server.cli("GET", LOCK)).isEqualTo("app:one:" + counter + " " + granted.token());
		assertThat(cliLong("GET", FENCE)).isEqualTo(granted.token() + 63);
	}

	@Test
	void renewDoesNotRestoreGrantWhenLaterGrantMayHaveExisted() {
		AcquireResult.Granted granted = this.one.acquire(KEY, 1, LONG_TTL);
		for (long fence : new long[] { granted.token() + 63, granted.token() + 64 }) {
			this.server.cli("DEL", LOCK);
			this.server.cli("SET", FENCE, Long.toString(fence));
			assertThat(this.one.renew(this.one.renewal(KEY, 1, granted, LONG_TTL))).isInstanceOfSatisfying(
					RenewResult.Lost.class, (lost) -> assertThat(lost.reason()).isEqualTo(LossReason.DELETED));
			assertThat(this.server.cli("EXISTS", LOCK)).isEqualTo("0");
		}
	}

	// After a restart from a snapshot, in which a lock has expired but its fence has not

	@Test
	void renewAfterReconnectRestoresExpiredLock() {
		long token = this.one.acquire(KEY, 1, LONG_TTL).token();
		this.server.deleteLock(KEY);
		assertThat(renewAfterReconnect(1, token, LockStore.EXCLUSIVE)).isEqualTo(new RenewResult.Renewed());
		assertThat(this.server.lock(KEY)).isEqualTo("app:one:1 " + token);
		assertThat(cliLong("PTTL", LOCK)).isPositive();
		assertThat(cliLong("PTTL", FENCE)).isPositive();
	}

	@Test
	void renewAfterReconnectYieldsToLaterHolderEvenAfterItsRelease() {
		long token = this.one.acquire(KEY, 1, LONG_TTL).token();
		this.server.deleteLock(KEY);
		this.two.acquire(KEY, 1, LONG_TTL);
		assertLost(renewAfterReconnect(1, token, LockStore.EXCLUSIVE), LossReason.TAKEN_OVER);
		assertThat(this.server.lock(KEY)).startsWith("app:two:1 ");
		this.two.release(KEY, 1);
		assertLost(renewAfterReconnect(1, token, LockStore.EXCLUSIVE), LossReason.DELETED);
	}

	@Test
	void renewAfterReconnectKeepsSemaphoreWithinLimit() {
		long token = this.one.join(KEY, 1, LONG_TTL, 2);
		this.one.join(KEY, 2, LONG_TTL, 2);
		this.server.cli("DEL", LOCK, MEMBERS);
		assertThat(renewAfterReconnect(1, token, 2)).isEqualTo(new RenewResult.Renewed());
		this.two.join(KEY, 1, LONG_TTL, 2);
		assertLost(renewAfterReconnect(2, token, 2), LossReason.TAKEN_OVER);
		assertThat(this.one.members(KEY)).containsExactlyInAnyOrder("app:one:1", "app:two:1");
	}

	@Test
	void renewAfterReconnectDoesNotUndoRevocation() {
		long token = this.one.acquire(KEY, 1, LONG_TTL).token();
		this.two.revoke(KEY, this.one.id(), 1);
		assertLost(renewAfterReconnect(1, token, LockStore.EXCLUSIVE), LossReason.REVOKED);
	}

	@Test
	void lateRenewalAndRepeatedReleaseDoNotAffectRetainedLock() {
		long token = this.one.acquire(KEY, 1, LONG_TTL).token();
		this.one.releaseWithRetention(KEY, 1, Duration.ofHours(1));
		assertThat(renewAfterReconnect(1, token, LockStore.EXCLUSIVE)).isInstanceOf(RenewResult.Lost.class);
		this.one.releaseWithRetention(KEY, 1, SHORT_TTL);
		assertThat(cliLong("PTTL", LOCK)).isGreaterThan(LONG_TTL.toMillis());
	}

	/**
	 * In the snapshot, the first member has expired, but the second and a waiter have
	 * not.
	 */
	@ParameterizedTest
	@ValueSource(booleans = { true, false })
	void releaseDuringHeadStartDoesNotGiveAwayPlaceOfMember(boolean memberLeaves) {
		long token = this.one.join(KEY, 1, LONG_TTL, 2);
		this.two.join(KEY, 1, LONG_TTL, 2);
		for (int waiter = 2; waiter <= 4; waiter++) {
			this.two.queueShared(KEY, waiter, LONG_TTL, 2);
		}
		this.server.cli("ZADD", MEMBERS, "1", "app:one:1");
		beginHeadStart(this.two);
		this.two.release(KEY, memberLeaves ? 1 : 2);
		assertThat(renewAfterReconnect(1, token, 2)).isEqualTo(new RenewResult.Renewed());
	}

	@Test
	void releaseThatIsRetriedDuringHeadStartDoesNotRepeatHandover() {
		this.two.acquire(KEY, 1, LONG_TTL);
		this.one.queue(KEY, 1, LONG_TTL);
		takeSnapshot();
		this.two.release(KEY, 1);
		long token = this.one.acquire(KEY, 1, LONG_TTL).token();
		restoreSnapshot();
		beginHeadStart(this.two);
		this.two.release(KEY, 1);
		assertThat(renewAfterReconnect(1, token, LockStore.EXCLUSIVE)).isEqualTo(new RenewResult.Renewed());
	}

	/** Only the holder has reconnected, and its abandoned request is first in line. */
	@Test
	void releaseDuringHeadStartDoesNotDelayOtherInstances() {
		this.one.acquire(KEY, 1, LONG_TTL);
		this.one.queue(KEY, 2, LONG_TTL);
		this.two.queue(KEY, 1, LONG_TTL);
		beginHeadStart(this.one);
		this.one.release(KEY, 1);
		this.one.awaitNotification(KEY, 2);
		this.one.release(KEY, 2);
		this.two.awaitNotification(KEY, 1);
		assertThat(this.two.tryAcquire(KEY, 2, LONG_TTL)).as("does not overtake")
			.isInstanceOf(AcquireResult.Held.class);
		assertThat(this.two.sendAcquire(KEY, 1, LONG_TTL, Duration.ZERO)).isInstanceOf(AcquireResult.Granted.class);
	}

	@Test
	void releaseDuringHeadStartSkipsDepartedWaiter() {
		this.one.acquire(KEY, 1, LONG_TTL);
		try (StoreClient departed = start("app:three")) {
			departed.queue(KEY, 1, LONG_TTL);
		}
		Awaitility.await().until(() -> subscribers("app:three") == 0);
		this.two.queue(KEY, 1, LONG_TTL);
		beginHeadStart(this.one);
		this.one.release(KEY, 1);
		this.two.awaitNotification(KEY, 1);
	}

	/** The waiter's instance is still subscribed, so only the expiry rules it out. */
	@Test
	void releaseDuringHeadStartSkipsExpiredWaiter() {
		this.one.acquire(KEY, 1, LONG_TTL);
		this.two.queue(KEY, 1, LONG_TTL);
		this.two.queue(KEY, 2, LONG_TTL);
		this.server.cli("HSET", WAITING, "app:two:1", "1700000000000 1");
		beginHeadStart(this.one);
		this.one.release(KEY, 1);
		Awaitility.await().until(() -> !this.two.listener().notifications().isEmpty());
		assertThat(this.two.listener().notifications()).containsExactly(this.two.grant(KEY, 2));
	}

	/** The releasing instance has no head start, and its request is first in line. */
	@Test
	void releaseWhenLockIsMissingDoesNotDisplaceRestoringHolder() {
		long token = this.one.acquire(KEY, 1, LONG_TTL).token();
		this.two.queue(KEY, 1, LONG_TTL);
		this.two.queue(KEY, 2, LONG_TTL);
		this.server.deleteLock(KEY);
		this.two.release(KEY, 1);
		this.two.awaitNotification(KEY, 2);
		assertThat(this.server.hasLock(KEY)).isFalse();
		assertThat(renewAfterReconnect(1, token, LockStore.EXCLUSIVE)).isEqualTo(new RenewResult.Renewed());
	}

	/** Begins a head start that outlasts the test. */
	private static void beginHeadStart(StoreClient client) {
		RedisConnector connector = (RedisConnector) ReflectionTestUtils.getField(client.store(), "connector");
		connector.connections().delayAcquisitionsUntil(System.nanoTime() + Duration.ofHours(1).toNanos());
	}

	private RenewResult renewAfterReconnect(long counter, long token, int limit) {
		return this.one.renew(new RenewRequest(this.one.grant(KEY, counter), token, LONG_TTL, limit, true));
	}

	private static void assertLost(RenewResult result, LossReason reason) {
		assertThat(result).isInstanceOfSatisfying(RenewResult.Lost.class,
				(lost) -> assertThat(lost.reason()).isEqualTo(reason));
	}

	// The queue

	@Test
	void releaseHandsOverToPollingWaiter() {
		StoreClient poller = startWithAcl("app:poller", "resetchannels");
		this.one.acquire(KEY, 1, LONG_TTL);
		assertThat(poller.queue(KEY, 1, LONG_TTL).notified()).isFalse();
		this.one.release(KEY, 1);
		assertThat(this.server.cli("GET", LOCK)).startsWith("app:poller:1 ");
		poller.acquire(KEY, 1, LONG_TTL);
	}

	/** A leader may hold a lock for months, so no handover removes the entries. */
	@Test
	void acquireRemovesCrashedWaiters() {
		this.one.acquire(KEY, 1, LONG_TTL);
		for (int i = 0; i < 20; i++) {
			this.server.cli("ZADD", QUEUE, Integer.toString(i), "dead:" + i);
			this.server.cli("HSET", WAITING, "dead:" + i, "1700000000000 1");
		}
		Awaitility.await().until(() -> this.two.queue(KEY, 1, LONG_TTL).position() == 1);
		assertThat(this.server.cli("HKEYS", WAITING)).isEqualTo("app:two:1");
	}

	// Out of memory: only new locks are rejected, and no script is aborted halfway

	private void exhaustMemory() {
		this.server.cli("CONFIG", "SET", "maxmemory", "1");
	}

	@Test
	void acquireWhenOutOfMemoryIsRejected() {
		exhaustMemory();
		assertThatThrownBy(() -> this.one.acquire(KEY, 1, LONG_TTL)).rootCause()
			.hasMessageStartingWith("OOM command not allowed");
		assertThat(this.server.cli("KEYS", "*")).isEmpty();
	}

	@Test
	void releaseWithMetadataAndRevokeSucceedWhenOutOfMemory() {
		this.two.acquire("other", 1, LONG_TTL);
		AcquireResult started = this.one.tryAcquireWithMetadata(KEY, 1, 0, "started");
		exhaustMemory();
		this.one.releaseWithMetadata(KEY, 1, started, "done");
		assertThat(this.one.describe(KEY)).returns(null, LockStatus::holder)
			.satisfies((lock) -> assertThat(lock.metadata().get("state")).endsWith(" done"));
		assertThat(this.one.revoke("other", this.two.id(), 1)).isTrue();
	}

	@Test
	void renewAndHandoverSucceedWhenOutOfMemory() {
		AcquireResult.Granted granted = this.one.acquire(KEY, 1, TEN_SECONDS);
		this.two.queue(KEY, 1, LONG_TTL);
		this.server.cli("DEL", FENCE);
		exhaustMemory();
		assertThat(this.one.renew(this.one.renewal(KEY, 1, granted, LONG_TTL))).isEqualTo(new RenewResult.Renewed());
		this.one.acquire(KEY, 1, LONG_TTL);
		this.one.release(KEY, 1);
		this.two.awaitNotification(KEY, 1);
		assertThat(this.server.cli("GET", LOCK)).startsWith("app:two:1 ");
		assertThat(this.server.cli("EXISTS", FENCE)).isEqualTo("1");
		this.two.release(KEY, 1);
		assertThat(this.one.holder(KEY)).isEmpty();
	}

	@Test
	void membersAreRenewedAndHandedOverWhenOutOfMemory() {
		long token = this.one.join(KEY, 1, LONG_TTL, 1);
		this.two.queueShared(KEY, 1, LONG_TTL, 1);
		exhaustMemory();
		assertThat(this.one.renewShared(KEY, 1, token, LONG_TTL, 1)).isEqualTo(new RenewResult.Renewed());
		this.one.release(KEY, 1);
		this.two.join(KEY, 1, LONG_TTL, 1);
		this.two.release(KEY, 1);
		assertThatThrownBy(() -> this.one.join(KEY, 2, LONG_TTL, 1)).rootCause().hasMessageStartingWith("OOM");
	}

	// Retained locks

	@Test
	void lateRenewalDoesNotExtendRetainedLock() {
		AcquireResult.Granted granted = this.one.acquire(KEY, 1, LONG_TTL);
		this.one.releaseWithRetention(KEY, 1, SHORT_TTL);
		assertThat(this.one.renew(this.one.renewal(KEY, 1, granted, LONG_TTL))).isInstanceOf(RenewResult.Lost.class);
		this.server.cli("PEXPIRE", LOCK, "0");
		assertThat(this.two.tryAcquire(KEY, 1, LONG_TTL)).isInstanceOf(AcquireResult.Granted.class);
	}

	// Commands sent

	@Test
	void handoverTakesTwoCommands() {
		this.one.acquire(KEY, 1, LONG_TTL);
		this.two.release("another", 1);
		try (CommandRecorder recorder = this.server.record()) {
			this.two.queue(KEY, 1, LONG_TTL);
			this.one.release(KEY, 1);
			this.two.awaitNotification(KEY, 1);
			assertThat(recorder.commands(this.server)).hasSize(2)
				.allSatisfy((command) -> assertThat(command).contains("\"EVALSHA\""));
		}
	}

	@Test
	void scriptsAreResentAfterScriptFlush() {
		AcquireResult.Granted granted = this.one.acquire(KEY, 1, LONG_TTL);
		this.server.cli("SCRIPT", "FLUSH");
		this.two.queue(KEY, 1, LONG_TTL);
		this.one.renew(this.one.renewal(KEY, 1, granted, LONG_TTL));
		this.one.release(KEY, 1);
		this.two.awaitNotification(KEY, 1);
		assertThat(this.one.holder(KEY)).isPresent();
	}

}
