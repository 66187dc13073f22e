package io.dlock.internal.store.redis;

import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;

import io.dlock.internal.store.AcquireResult;
import io.dlock.internal.store.LockStore;
import io.dlock.internal.store.LockStore.RenewRequest;
import io.dlock.internal.store.RecordingListener;
import io.dlock.internal.store.RenewResult;
import io.dlock.internal.store.StoreClient;
import io.dlock.testing.RedisServer;
import io.dlock.testing.TcpProxy;
import io.dlock.testing.TestConnectionFactories;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests how a store follows the sentinels from one writable master to another. The two
 * masters are unrelated, and each has a real sentinel. Three proxies stand in for the
 * configured sentinels, so a test decides which of them know of the failover, and which
 * writes the new master has.
 */
class MasterSwitchTests extends RedisTestSupport {

	private RedisServer promoted;

	private RedisServer lagging;

	private RedisServer upToDate;

	private List<TcpProxy> sentinels = List.of();

	@BeforeEach
	void startSentinels() {
		this.promoted = RedisServer.start();
		this.lagging = startSentinel(this.server, 1);
		this.upToDate = startSentinel(this.promoted, 2);
		this.sentinels = Stream.generate(() -> TcpProxy.to(this.lagging)).limit(3).toList();
	}

	private static RedisServer startSentinel(RedisServer master, int epoch) {
		return RedisServer.startSentinel("sentinel monitor mymaster 127.0.0.1 " + master.port() + " 2",
				"sentinel config-epoch mymaster " + epoch);
	}

	@AfterEach
	void stopSentinels() {
		this.sentinels.forEach(TcpProxy::close);
		// The servers are null if the test was skipped for lack of a local Redis.
		Stream.of(this.lagging, this.upToDate, this.promoted).filter(Objects::nonNull).forEach(RedisServer::close);
	}

	@Test
	@Tag("slow")
	void storeFollowsOneSentinelAndStaysWhenOnlyLaggingOnesRemain() {
		StoreClient client = connect("a");
		this.sentinels.get(0).pause();
		announceFailover(2);
		awaitSwitch(client);
		this.sentinels.get(2).rejectConnections();
		this.sentinels.get(2).cut();
		assertUndisturbed(client);
		client.acquire(KEY, 1, LONG_TTL);
		assertThat(this.promoted.hasLock(KEY)).isTrue();
	}

	@Test
	@Tag("slow")
	@ExtendWith(OutputCaptureExtension.class)
	void unreachableAndHangingSentinelsDoNotDisturbHealthyConnection(CapturedOutput output) {
		StoreClient client = connect("a");
		this.sentinels.get(0).pause();
		this.sentinels.get(1).close();
		this.sentinels.get(2).close();
		assertUndisturbed(client);
		assertThat(output).as("reconnect attempts must not flood the log")
			.doesNotContain("Cannot connect Redis Sentinel");
		client.acquire(KEY, 1, LONG_TTL);
	}

	@Test
	void startingInstanceIsNotSentToFormerMasterByLaggingSentinels() {
		announceFailover(2);
		connect("a").acquire(KEY, 1, LONG_TTL);
		assertThat(this.promoted.hasLock(KEY)).isTrue();
	}

	@Test
	@Tag("slow")
	void storeFollowsMajorityWhenEpochsAreNotPermitted() {
		Stream.of(this.lagging, this.upToDate)
			.forEach((sentinel) -> sentinel.cli("ACL", "SETUSER", "default", "-@all",
					"+sentinel|get-master-addr-by-name"));
		StoreClient client = connect("a");
		announceFailover(1, 2);
		awaitSwitch(client);
	}

	@Test
	@Tag("slow")
	void metadataAndRetainedLocksThatOnlyFormerMasterReceivedAreRestored() {
		StoreClient client = connect("a");
		client.releaseWithMetadata("ended", 1, client.tryAcquireWithMetadata("ended", 1, 0, "running"), "done");
		client.tryAcquireWithMetadata("active", 2, 0, "running");
		client.acquire("kept", 3, LONG_TTL);
		client.releaseWithRetention("kept", 3, LONG_TTL);
		announceFailover(0, 1, 2);
		StoreClient newcomer = connect("b");
		assertThat(newcomer.describe("ended").metadata().get("state")).endsWith("done");
		assertThat(newcomer.describe("active").metadata().get("state")).endsWith("running");
		assertThat(newcomer.tryAcquire("kept", 1, LONG_TTL)).isEqualTo(new AcquireResult.Held("a"));
		assertThat(this.promoted.hasLock("kept")).isTrue();
	}

	@Test
	@Tag("slow")
	void lockWhoseReleaseWasDiscardedIsReportedToItsInstance() {
		StoreClient client = connect("a");
		client.acquire(KEY, 1, LONG_TTL);
		replicate();
		client.release(KEY, 1);
		announceFailover(0, 1, 2);
		client.awaitNotification(KEY, 1);
	}

	@Test
	@Tag("slow")
	void retriedReleaseDoesNotHandOverLockThatFormerMasterHasGranted() {
		StoreClient client = connect("a");
		client.acquire(KEY, 1, LONG_TTL);
		client.queue(KEY, 2, LONG_TTL);
		replicate();
		client.release(KEY, 1);
		RenewRequest next = client.renewal(KEY, 2, client.acquire(KEY, 2, LONG_TTL), LONG_TTL);
		announceFailover(0, 1, 2);
		awaitSwitch(client);
		client.release(KEY, 1);
		assertThat(client.renew(next)).isEqualTo(new RenewResult.Renewed());
	}

	@Test
	void lockThatExpiredOnNewMasterBeforeSwitchIsRestored() {
		StoreClient client = connect("a");
		RenewRequest held = client.renewal(KEY, 1, client.acquire(KEY, 1, LONG_TTL), LONG_TTL);
		replicate();
		this.promoted.deleteLock(KEY);
		announceFailover(0, 1, 2);
		awaitSwitch(client);
		assertThat(client.renew(held)).isEqualTo(new RenewResult.Renewed());
		assertThat(this.promoted.hasLock(KEY)).isTrue();
	}

	@Test
	@Tag("slow")
	void locksReleasedOrAbandonedDuringGracePeriodAreFreeAfterIt() {
		StoreClient client = connect("a");
		client.acquire(KEY, 1, LONG_TTL);
		replicate();
		announceFailover(0, 1, 2);
		awaitSwitch(client);
		client.release(KEY, 1);
		CompletionStage<AcquireResult> unused = client.store().acquire(client.request(KEY, 2, LONG_TTL, null));
		client.release(KEY, 2);
		assertThat(client.tryAcquire(KEY, 3, LONG_TTL)).isInstanceOf(AcquireResult.Granted.class);
	}

	@Test
	@Tag("slow")
	void revocationThatOnlyFormerMasterReceivedIsRestored() {
		StoreClient operator = connect("a");
		operator.acquire(KEY, 1, LONG_TTL);
		replicate();
		assertThat(operator.revoke(KEY, "a", 1)).isTrue();
		announceFailover(0, 1, 2);
		await().untilAsserted(() -> assertThat(this.promoted.lock(KEY)).endsWith(" revoked"));
	}

	@Test
	@Tag("slow")
	void instanceThatNeverReachedFormerMasterObservesGracePeriod() {
		this.server.kill();
		RecordingListener listener = new RecordingListener();
		LockStore store = sentinelStore();
		store.start("a", listener);
		await().until(() -> !listener.connections().isEmpty());
		long announcedAt = System.nanoTime();
		announceFailover(0, 1, 2);
		await().until(() -> listener.connections().contains("connected"));
		assertThat(store.describe(KEY)).succeedsWithin(TEN_SECONDS);
		assertThat(Duration.ofNanos(System.nanoTime() - announcedAt)).isGreaterThanOrEqualTo(GracePeriod.LENGTH);
	}

	/** As after a failover and a failback that this sentinel learns of in one step. */
	@Test
	@Tag("slow")
	void greaterEpochIsNoticedWhenSentinelKeepsItsAddress() {
		announceFailover(2);
		StoreClient client = connect("a");
		this.lagging.cli("PUBLISH", "__sentinel__:hello", "127.0.0.1,%d,%s,3,mymaster,127.0.0.1,%d,3"
			.formatted(RedisServer.freePort(), "f".repeat(40), this.server.port()));
		await().untilAsserted(
				() -> assertThat(this.server.cli("PUBSUB", "CHANNELS")).contains("dlock:grants:" + client.id()));
	}

	private StoreClient connect(String id) {
		return StoreClient.start(id, sentinelStore());
	}

	private LockStore sentinelStore() {
		RedisSentinelConfiguration configuration = new RedisSentinelConfiguration().master("mymaster");
		this.sentinels.forEach((sentinel) -> configuration.sentinel("127.0.0.1", sentinel.port()));
		return store(closeAfterTest(TestConnectionFactories.to(configuration)));
	}

	/** Copies the current state of the lock to the new master. */
	private void replicate() {
		this.server.cli("MIGRATE", "127.0.0.1", Integer.toString(this.promoted.port()), "", "0", "5000", "COPY", "KEYS",
				LOCK, QUEUE, WAITING, FENCE);
	}

	private void announceFailover(int... sentinelIndexes) {
		for (int index : sentinelIndexes) {
			this.sentinels.get(index).routeTo(this.upToDate);
			this.sentinels.get(index).cut();
		}
	}

	private void awaitSwitch(StoreClient client) {
		await().until(() -> client.listener().connections().stream().filter("connected"::equals).count() == 2);
		assertThat(this.promoted.cli("PUBSUB", "CHANNELS")).contains("dlock:grants:" + client.id());
	}

	private static void assertUndisturbed(StoreClient client) {
		List<String> before = List.copyOf(client.listener().connections());
		await().during(TestConnectionFactories.COMMAND_TIMEOUT.multipliedBy(2))
			.untilAsserted(() -> assertThat(client.listener().connections()).isEqualTo(before));
	}

}
