package io.dlock.internal.store.redis;

import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;

import io.dlock.LossReason;
import io.dlock.internal.store.AcquireResult;
import io.dlock.internal.store.GrantId;
import io.dlock.internal.store.Handover;
import io.dlock.internal.store.LockStore;
import io.dlock.internal.store.LockStore.LockStatus;
import io.dlock.internal.store.LockStore.RenewRequest;
import io.dlock.internal.store.RenewResult;
import io.dlock.internal.store.StoreClient;
import io.dlock.testing.RedisDocumentation;
import io.dlock.testing.RedisServer;
import io.dlock.testing.TestConnectionFactories;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.pubsub.RedisPubSubAdapter;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Pins version 1 of the keys, values, channels and messages in Redis. <strong>Do not
 * change the expectations:</strong> other versions of dlock share this data.
 * <p>
 * Most tokens and times lie in the year 2100, so that they do not depend on the clock.
 */
class RedisFormatTests {

	private static final Duration TTL = Duration.ofMinutes(10);

	private final RedisServer redis = RedisServer.start();

	private final LettuceConnectionFactory factory = TestConnectionFactories.to(this.redis);

	private StoreClient client;

	@BeforeEach
	void connect() {
		this.client = StoreClient.start("app:web-2",
				new RedisLockStore(this.factory, settings("dlock:", Duration.ofHours(1))));
	}

	@AfterEach
	void close() {
		if (this.client != null) {
			this.client.close();
		}
		this.factory.destroy();
		this.redis.close();
	}

	@Test
	void lockIsWritten() {
		this.redis.cli("SET", "dlock:{report}:fence", "4102444800000063");
		long before = serverMillis();
		AcquireResult granted = this.client.tryAcquireWithMetadata("report", 7, 0, "5 €\n 100%");
		this.client.queue("report", 8, TTL);
		long after = serverMillis();

		assertThat(keys()).containsExactlyInAnyOrder("dlock:{report}", "dlock:{report}:fence", "dlock:{report}:queue",
				"dlock:{report}:waiting", "dlock:{report}:job");
		assertThat(this.redis.cli("GET", "dlock:{report}")).isEqualTo("app:web-2:7 4102444800000064");
		assertThat(this.redis.cli("GET", "dlock:{report}:fence")).isEqualTo("4102444800000127");
		assertThat(this.redis.cli("HGETALL", "dlock:{report}:job")).isEqualTo("state\n4102444800000064 5 €\n 100%");
		assertThat(score("dlock:{report}:queue", "app:web-2:8") / 1000).isBetween(before, after);
		String waiter = this.redis.cli("HGET", "dlock:{report}:waiting", "app:web-2:8");
		assertThat(waiter).matches("\\d+ 1 0 [0-9a-f]{32}");
		assertThat(Long.parseLong(waiter.split(" ", -1)[0]) - TTL.toMillis()).isBetween(before, after);

		this.client.release("report", 8);
		this.client.releaseWithMetadata("report", 7, granted, "done");
		assertThat(keys()).containsExactlyInAnyOrder("dlock:{report}:fence", "dlock:{report}:job");
		assertThat(this.redis.cli("HGET", "dlock:{report}:job", "state")).isEqualTo("4102444800000064 done");
	}

	/** A later version may append fields to a waiter. */
	@ParameterizedTest
	@ValueSource(strings = { "0", "0 0", "0 0 0123456789abcdef0123456789abcdef", "0 urgent" })
	void lockIsRead(String waiterFields) {
		this.redis.cli("SET", "dlock:{report}", "app:web-2:7 4102444800000000", "PX", "600000");
		this.redis.cli("SET", "dlock:{report}:fence", "4102444800000063");
		enqueue("app:web-1:3", "4102444800000 " + waiterFields);
		this.redis.cli("HSET", "dlock:{report}:job", "report runs", "17 5 €\n 100%", "worker", "18 ");

		LockStatus lock = this.client.describe("report");
		assertThat(lock.holder().instanceId()).isEqualTo("app:web-2");
		assertThat(lock.holder().fencingToken()).isEqualTo(4102444800000000L);
		assertThat(lock.holder().acquiredAt()).isEqualTo(Instant.parse("2100-01-01T00:00:00Z"));
		assertThat(lock.waiters()).containsExactly("app:web-1");
		assertThat(lock.metadata()).isEqualTo(Map.of("report runs", "17 5 €\n 100%", "worker", "18 "));
		assertThat(renew(LockStore.EXCLUSIVE)).isInstanceOf(RenewResult.Renewed.class);

		this.client.release("report", 7);
		assertThat(this.redis.cli("GET", "dlock:{report}")).isEqualTo("app:web-1:3 4102444800000064");
	}

	@Test
	void tokenIsClockInMicroseconds() {
		long before = serverMillis();
		assertThat(this.client.acquire("report", 7, TTL).token() / 1000).isBetween(before, serverMillis());
	}

	@Test
	void renewalRestoresLostLock() {
		renew(LockStore.EXCLUSIVE);
		assertThat(this.redis.cli("GET", "dlock:{report}")).isEqualTo("app:web-2:7 4102444800000000");
		assertThat(this.redis.cli("GET", "dlock:{report}:fence")).isEqualTo("4102444800000063");
	}

	@Test
	void keyIsNeitherEscapedNorNormalized() {
		this.client.acquire(" {A}:*%\\ é€😀", 7, TTL);
		assertThat(keys()).containsExactlyInAnyOrder("dlock:{ {A}:*%\\ é€😀}", "dlock:{ {A}:*%\\ é€😀}:fence");
	}

	@Test
	void prefixIsUsedAsItIs() {
		try (StoreClient shop = StoreClient.start("shop:web-1",
				new RedisLockStore(this.factory, settings("Shop", Duration.ofMillis(2500))))) {
			shop.acquire("report", 7, TTL);
			assertThat(keys()).containsExactlyInAnyOrder("Shop{report}", "Shop{report}:fence");
			await().untilAsserted(() -> assertThat(this.redis.cli("PUBSUB", "CHANNELS").lines())
				.containsExactlyInAnyOrder("dlock:grants:app:web-2", "Shopgrants:shop:web-1"));
		}
	}

	@Test
	void revokedLockIsWrittenAndRead() {
		this.redis.cli("SET", "dlock:{report}", "app:web-2:7 4102444800000000", "PX", "600000");
		this.redis.cli("SET", "dlock:{report}:fence", "4102444800000063");
		this.client.revoke("report", "app:web-2", 7);
		assertThat(this.redis.cli("GET", "dlock:{report}")).isEqualTo("app:web-2:7 4102444800000000 revoked");
		assertThat(this.client.describe("report").revoked()).isTrue();
		assertThat(renew(LockStore.EXCLUSIVE)).isInstanceOfSatisfying(RenewResult.Lost.class,
				(lost) -> assertThat(lost.reason()).isEqualTo(LossReason.REVOKED));
	}

	@Test
	void retainedLockIsWrittenAndRead() {
		this.redis.cli("SET", "dlock:{report}", "app:web-2:7 4102444800000000", "PX", "600000");
		this.client.releaseWithRetention("report", 7, TTL);
		assertThat(this.redis.cli("GET", "dlock:{report}")).isEqualTo("app:web-2:0 4102444800000000");
		assertThat(GrantId.of(this.client.describe("report").holder()).isRetained()).isTrue();
		this.client.revoke("report", "app:web-2", 0);
		assertThat(keys()).isEmpty();
	}

	@Test
	void groupIsWritten() {
		this.redis.cli("SET", "dlock:{report}:fence", "4102444800000063");
		long before = serverMillis();
		this.client.join("report", 7, TTL, 2);
		this.client.join("report", 8, TTL, 2);
		this.client.queueShared("report", 9, TTL, 2);
		long after = serverMillis();
		assertThat(this.redis.cli("GET", "dlock:{report}")).isEqualTo("shared:4102444800000064 4102444800000064");
		assertThat(score("dlock:{report}:members", "app:web-2:7") - TTL.toMillis()).isBetween(before, after);
		assertThat(score("dlock:{report}:members", "app:web-2:8") - TTL.toMillis()).isBetween(before, after);
		assertThat(this.redis.cli("HGET", "dlock:{report}:waiting", "app:web-2:9")).matches("\\d{13} 1 2 [0-9a-f]{32}");
	}

	@Test
	void groupIsRead() {
		this.redis.cli("SET", "dlock:{report}", "shared:4102444800000000 4102444800000000", "PX", "600000");
		this.redis.cli("SET", "dlock:{report}:fence", "4102444800000063");
		this.redis.cli("ZADD", "dlock:{report}:members", "1000000000000", "expired:1", "4102444800000", "app:web-2:7",
				"4102444800001", "app:web-3:1");
		enqueue("app:web-1:3", "4102444900000 0 2");
		assertThat(this.client.members("report")).containsExactly("app:web-2:7", "app:web-3:1");
		assertThat(renew(2)).isInstanceOf(RenewResult.Renewed.class);
		this.client.release("report", 7);
		assertThat(this.client.members("report")).containsExactly("app:web-3:1", "app:web-1:3");
	}

	@Test
	void revokedGroupAdmitsNoMember() {
		this.redis.cli("SET", "dlock:{report}", "shared:4102444800000000 4102444800000000 revoked", "PX", "600000");
		this.redis.cli("ZADD", "dlock:{report}:members", "4102444800000", "app:web-3:1");
		assertThat(this.client.tryAcquireShared("report", 7, TTL, 2)).isInstanceOf(AcquireResult.Held.class);
	}

	@Test
	void messagesAreWritten() {
		List<String> messages = new CopyOnWriteArrayList<>();
		try (RedisClient lettuce = RedisClient.create(this.factory.getClientResources(),
				RedisURI.create(this.redis.host(), this.redis.port()));
				StatefulRedisPubSubConnection<String, String> subscriber = lettuce.connectPubSub()) {
			subscriber.addListener(new RedisPubSubAdapter<>() {

				@Override
				public void message(String channel, String message) {
					messages.add(message);
				}

			});
			subscriber.sync().subscribe("dlock:grants:app:web-1");
			this.redis.cli("SET", "dlock:{report}", "app:web-2:7 4102444800000000", "PX", "600000");
			this.redis.cli("SET", "dlock:{report}:fence", "4102444800000063");
			enqueue("app:web-1:3", (serverMillis() + 999_999) + " 1 0 0123456789abcdef0123456789abcdef");
			this.client.release("report", 7);
			this.client.revoke("report", "app:web-1", 3);
			await().until(() -> messages.size() >= 3);
		}
		assertThat(messages).satisfiesExactly((test) -> assertThat(test).isEqualTo("probe"),
				(handover) -> assertThat(handover)
					.matches("granted 0123456789abcdef0123456789abcdef 4102444800000064 \\d{6} 3 dlock:\\{report}"),
				(hint) -> assertThat(hint).isEqualTo("3 dlock:{report}"));
	}

	@Test
	void messagesAreRead() throws Exception {
		this.redis.cli("SET", "dlock:{report}", "app:web-1:3 4102444800000000", "PX", "600000");
		AcquireResult.Queued queued = this.client.queue("report", 7, TTL);
		String secret = this.redis.cli("HGET", "dlock:{report}:waiting", "app:web-2:7").split(" ", -1)[3];
		this.redis.cli("PUBLISH", "dlock:grants:app:web-2",
				"granted " + secret + " 4102444800000064 590000 7 dlock:{report}");
		assertThat(queued.handover().toCompletableFuture().get(20, TimeUnit.SECONDS))
			.isEqualTo(new Handover(4102444800000064L, Duration.ofSeconds(590)));
		this.redis.cli("PUBLISH", "dlock:grants:app:web-2", "8 dlock:{a b}");
		this.client.awaitNotification("a b", 8);
	}

	/** Jobs store the dataset ID with the coverage of their history. */
	@Test
	void datasetIdIsDerivedFromServerInfo() {
		String info = "run_id:5e1f\r\nmaster_replid2:%s\r\naof_enabled:%s\r\n";
		assertThat(EpochReader.parse(info.formatted("0000", 0)).datasetId()).isEqualTo("5e1f");
		assertThat(EpochReader.parse(info.formatted("0000", 1)).datasetId()).isEmpty();
		assertThat(EpochReader.parse(info.formatted("77c0", 0)).datasetId()).isEqualTo("5e1f77c0");
		assertThat(EpochReader.parse(info.formatted("77c0", 1)).datasetId()).isEqualTo("77c0");
	}

	/** Administrators have granted these commands, and an upgrade must not need more. */
	@Test
	void noNewPermissionIsRequired() throws IOException {
		assertThat(RedisDocumentation.user("<!-- conf: rights -->")).filteredOn((rule) -> rule.startsWith("+"))
			.isSubsetOf("+eval", "+evalsha", "+time", "+exists", "+del", "+pexpire", "+pttl", "+get", "+set", "+zadd",
					"+zrem", "+zrange", "+zrank", "+zcard", "+hset", "+hget", "+hdel", "+hgetall", "+scan",
					"+subscribe", "+publish", "+pexpireat", "+zcount", "+zscore", "+zremrangebyscore", "+wait");
	}

	private RenewResult renew(int limit) {
		return this.client.renew(new RenewRequest(this.client.grant("report", 7), 4102444800000000L, TTL, limit));
	}

	private void enqueue(String grantId, String entry) {
		this.redis.cli("ZADD", "dlock:{report}:queue", "1797904800500000", grantId);
		this.redis.cli("HSET", "dlock:{report}:waiting", grantId, entry);
	}

	private List<String> keys() {
		return this.redis.cli("KEYS", "*").lines().toList();
	}

	private long score(String key, String member) {
		return (long) Double.parseDouble(this.redis.cli("ZSCORE", key, member));
	}

	private long serverMillis() {
		List<Long> time = this.redis.cli("TIME").lines().map(Long::valueOf).toList();
		return time.get(0) * 1000 + time.get(1) / 1000;
	}

	private static RedisStoreSettings settings(String keyPrefix, Duration subscriptionTestInterval) {
		return new RedisStoreSettings(keyPrefix, "Redis", () -> "", Duration.ofSeconds(10), null,
				Duration.ofMillis(500), subscriptionTestInterval);
	}

}
