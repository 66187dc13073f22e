package io.dlock.faults;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Pattern;

import io.dlock.Lease;
import io.dlock.LockStoreUnavailableException;
import io.dlock.history.HistoryEntry.EventType;
import io.dlock.testing.CommandRecorder;
import io.dlock.testing.RedisServer;
import io.dlock.testing.TcpProxy;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplications;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

import static io.dlock.testing.Timing.await;
import static io.dlock.testing.Timing.millisSince;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;

/**
 * Tests for partitions and broken connections, which leave commands with an unknown
 * outcome: the reply is lost, or the command arrives late or never.
 */
@Tag("slow")
class NetworkFaultTests {

	private static final Duration LONG_TTL = Duration.ofMinutes(1);

	/** A script call whose only arguments are a grant, a time and a flag. */
	private static final Pattern RELEASE = Pattern
		.compile(".*\"dlock:\\{orders}:members\" \"[^\"]+:\\d+\" \"\\d+\" \"[01]\"\\s*");

	@RegisterExtension
	final TestApplications applications = new TestApplications(Duration.ofSeconds(3), Duration.ofMillis(500));

	private final RedisServer redis = this.applications.redis();

	private final TcpProxy network = this.applications.proxy(this.redis);

	private final TestApplication proxied = this.applications.start("proxied", this.network).awaitConnected();

	private final TestApplication direct = this.applications.start("direct", this.redis).awaitConnected();

	@Test
	void partitionedHolderLosesLeaseBeforeKeyExpires() throws Exception {
		Lease lease = this.proxied.lock("orders").acquire();
		CompletableFuture<Lease> waiting = this.direct.request("orders");
		this.applications.awaitEvent("direct", EventType.LISTENING, "orders");
		this.network.pause();

		await("the key has expired").until(() -> !this.redis.lock("orders").contains(" " + lease.fencingToken()));
		assertThat(lease.isValid()).isFalse();
		Lease next = await(waiting);
		assertThat(this.applications.events("proxied", EventType.LOST, "orders"))
			.as("published before the next holder acquired the lock")
			.hasSize(1);
		this.network.resume();
		this.proxied.lock("other").acquire().close();
		assertThat(next.isValid()).isTrue();
		next.close();
	}

	@Test
	@Tag("isolated")
	void partitionedWaiterTimesOutAndRecovers() throws Exception {
		Lease lease = this.direct.lock("orders").acquire();
		CompletableFuture<Lease> endless = this.proxied.request("orders");
		this.applications.awaitEvent("proxied", EventType.LISTENING, "orders");
		this.network.pause();

		long from = System.nanoTime();
		assertThatExceptionOfType(LockStoreUnavailableException.class)
			.isThrownBy(() -> this.proxied.lock("orders").tryAcquire(Duration.ofSeconds(2)));
		assertThat(millisSince(from)).isBetween(2000L, 7000L);
		endless.cancel(false);
		this.network.resume();

		CompletableFuture<Lease> waiting = this.proxied.request("orders");
		lease.close();
		await(waiting).close();
	}

	/** Without a notification, a waiter would poll only after a third of its TTL. */
	@Test
	@Tag("isolated")
	void waiterWithBrokenSubscriptionMissesNoGrant() throws Exception {
		Duration ttl = Duration.ofSeconds(30);
		for (int i = 0; i < 5; i++) {
			Lease lease = this.direct.lock("orders", ttl).acquire();
			CompletableFuture<Lease> waiting = this.proxied.lock("orders", ttl).acquireAsync();
			await("proxied waits").until(() -> this.redis.waiters("orders").startsWith("proxied"));
			this.redis.cli("CLIENT", "KILL", "TYPE", "pubsub");
			lease.close();
			assertThat(waiting).succeedsWithin(Duration.ofSeconds(9)).satisfies(Lease::close);
		}
	}

	@Test
	void forgedNotificationDoesNotEndMinHold() throws Exception {
		String retained = this.direct.locks().instanceId() + ":0 1";
		this.redis.cli("SET", "dlock:{orders}", retained, "PX", "60000");
		String channel = "dlock:grants:" + this.direct.locks().instanceId();
		Lease lease = this.proxied.lock("reports").acquire();
		CompletableFuture<Lease> waiting = this.direct.request("reports");
		this.applications.awaitEvent("direct", EventType.LISTENING, "reports");
		this.redis.cli("PUBLISH", channel, "0 dlock:{orders}");
		// The handover follows the forged message on the same channel.
		lease.close();
		await(waiting).close();
		assertThat(this.redis.cli("GET", "dlock:{orders}")).isEqualTo(retained);
		this.redis.cli("DEL", "dlock:{orders}");
	}

	/** A notification without the secret only makes the instance query Redis. */
	@Test
	void forgedNotificationsHaveNoEffect() throws Exception {
		Lease lease = this.direct.lock("orders").acquire();
		CompletableFuture<Lease> waiting = this.proxied.request("orders");
		this.applications.awaitEvent("proxied", EventType.LISTENING, "orders");
		String waiter = this.redis.cli("HKEYS", "dlock:{orders}:waiting");
		for (String message : List.of(waiter.substring(waiter.lastIndexOf(':') + 1) + " dlock:{orders}",
				"1 dlock:{none}", "99999999999999999999 dlock:{orders}", "1 other:{orders}", "1 dlock:{orders}:queue",
				"-1 dlock:{orders}", "nonsense", "")) {
			for (TestApplication receiver : List.of(this.direct, this.proxied)) {
				this.redis.cli("PUBLISH", "dlock:grants:" + receiver.locks().instanceId(), message);
			}
		}
		this.direct.lock("reports").acquire().close();
		this.proxied.lock("reports").acquire().close();
		assertThat(lease.isValid()).isTrue();
		assertThat(waiting).isNotDone();
		lease.close();
		await(waiting).close();
	}

	// Lost replies and late commands

	@Test
	void acquireWhenReplyIsLostIsRetriedWithSameGrantId() throws Exception {
		this.network.replies().drop();
		CompletableFuture<Lease> waiting = this.proxied.request("orders");
		awaitInRedis("dlock:{orders}");
		String granted = this.redis.lock("orders");
		this.network.cut();

		Lease lease = await(waiting);
		assertThat(this.redis.lock("orders")).isEqualTo(granted).contains(" " + lease.fencingToken());
		lease.close();
	}

	@Test
	void tryAcquireWhenReplyIsLostLeavesNoLock() {
		this.network.replies().drop();
		CompletableFuture<Optional<Lease>> attempt = this.proxied.lock("orders", LONG_TTL).tryAcquireAsync();
		awaitInRedis("dlock:{orders}");
		this.network.rejectConnections();
		assertUnavailable(attempt);
		assertThat(isInRedis("dlock:{orders}")).isTrue();

		this.network.resume();
		assertReleasedBeforeExpiry();
	}

	@Test
	void tryAcquireThatArrivesAfterTimeoutLeavesNoLock() {
		this.network.commands().hold();
		assertUnavailable(this.proxied.lock("orders", LONG_TTL).tryAcquireAsync());
		this.network.resume();

		awaitInRedis("dlock:{orders}:fence");
		assertReleasedBeforeExpiry();
	}

	@Test
	@Tag("isolated")
	void releaseWhenReplyIsLostIsRetriedSafely() throws Exception {
		CommandRecorder recorder = this.applications.record(this.redis);
		Lease lease = this.proxied.lock("orders").acquire();
		CompletableFuture<Lease> waiting = this.direct.request("orders");
		this.applications.awaitEvent("direct", EventType.LISTENING, "orders");
		this.network.replies().drop();
		long from = System.nanoTime();
		lease.close();
		assertThat(millisSince(from)).as("waits no longer than the command timeout").isLessThan(500 + 2000);
		Lease next = await(waiting);
		this.network.cut();

		awaitReleases(recorder, 2);
		assertThat(this.direct.locks().holder("orders"))
			.hasValueSatisfying((holder) -> assertThat(holder.fencingToken()).isEqualTo(next.fencingToken()));
		assertThat(next.isValid()).isTrue();
		next.close();
	}

	@Test
	void renewalWhenReplyIsLostDoesNotExtendLease() throws Exception {
		Lease lease = this.proxied.lock("orders").acquire();
		TestApplications.awaitRenewal(lease);
		this.network.replies().drop();
		Duration remaining = lease.remaining();
		awaitRenewalInRedis();
		assertThat(lease.remaining()).isLessThan(remaining);
		await("the lease is invalid").until(() -> !lease.isValid());
		this.applications.awaitEvent("proxied", EventType.LOST, "orders");
		this.network.cut();
	}

	/** Waits for the expiry to move, which stays observable even if a poll is late. */
	private void awaitRenewalInRedis() {
		long ttl = remainingTtlInRedis();
		long readAt = System.nanoTime();
		await("renewed").until(() -> millisSince(readAt) + remainingTtlInRedis() > ttl + 100);
	}

	private long remainingTtlInRedis() {
		return this.redis.lockTtl("orders");
	}

	private void awaitReleases(CommandRecorder recorder, int count) {
		await(count + " releases").until(() -> recorder.commands(this.redis)
			.stream()
			.filter((line) -> RELEASE.matcher(line).matches())
			.count() >= count);
	}

	private void assertReleasedBeforeExpiry() {
		await("released").atMost(LONG_TTL.dividedBy(3)).until(() -> !isInRedis("dlock:{orders}"));
	}

	private static void assertUnavailable(CompletableFuture<Optional<Lease>> attempt) {
		assertThat(attempt).failsWithin(Duration.ofSeconds(30))
			.withThrowableThat()
			.withCauseInstanceOf(LockStoreUnavailableException.class);
	}

	private void awaitInRedis(String key) {
		await(key + " is in Redis").until(() -> isInRedis(key));
	}

	private boolean isInRedis(String key) {
		return this.redis.cli("EXISTS", key).equals("1");
	}

}
