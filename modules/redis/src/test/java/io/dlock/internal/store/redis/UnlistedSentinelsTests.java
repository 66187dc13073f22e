package io.dlock.internal.store.redis;

import java.time.Duration;
import java.util.List;

import io.dlock.internal.store.StoreClient;
import io.dlock.testing.RedisServer;
import io.dlock.testing.SentinelSet;
import io.dlock.testing.TcpProxy;
import io.dlock.testing.TestConnectionFactories;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.extension.ExtendWith;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

/**
 * Tests for a store that lists only one of three real sentinels. A proxy stands in for a
 * Kubernetes Service.
 */
@EnabledIf(value = "io.dlock.testing.RedisServer#isInstalled", disabledReason = RedisServer.NOT_INSTALLED)
@ExtendWith(OutputCaptureExtension.class)
@Tag("valkey")
@Tag("slow")
class UnlistedSentinelsTests {

	private static final Duration TTL = Duration.ofMinutes(1);

	@AutoClose
	private final SentinelSet set = SentinelSet.start();

	private final List<RedisServer> sentinels = this.set.sentinels();

	@AutoClose
	private final TcpProxy service = TcpProxy.to(this.sentinels.get(0));

	private LettuceConnectionFactory factory;

	private StoreClient client;

	@AfterEach
	void disconnect() {
		this.client.close();
		this.factory.destroy();
	}

	@Test
	void replicasAreExcusedWhileAddressLeadsToOneSentinelAfterAnother(CapturedOutput output) {
		connect(this.service.port());
		List<RedisServer> replicas = this.set.replicas();
		for (int i = 0; i < replicas.size(); i++) {
			this.service.routeTo(this.sentinels.get(i + 1));
			this.service.cut();
			replicas.get(i).kill();
			awaitGrant("lock-" + i);
		}
		assertThat(output).doesNotContain("discover");
	}

	@Test
	void failoverIsFollowedWhenListedSentinelDiesWithMaster() {
		this.set.preventTiedElections();
		connect(this.service.port());
		this.sentinels.get(0).kill();
		this.set.killMaster();
		awaitGrant("orders");
		assertThat(this.set.currentMaster().hasLock("orders")).isTrue();
	}

	@Test
	void sentinelWithTwoAddressesCannotExcuseReplica() {
		connect(this.service.port(), this.sentinels.get(0).port());
		List<RedisServer> replicas = this.set.replicas();
		this.sentinels.subList(1, 3).forEach(RedisServer::pause);
		replicas.forEach(RedisServer::pause);
		assertThatThrownBy(() -> this.client.acquire("orders", 2, TTL)).rootCause().hasMessageContaining("cut off");
	}

	@Test
	void frozenSentinelIsLoggedOnce(CapturedOutput output) {
		connect(this.service.port());
		RedisServer frozen = this.sentinels.get(1);
		frozen.pause();
		await().during(Duration.ofSeconds(3))
			.untilAsserted(() -> assertThat(output).containsOnlyOnce(":" + frozen.port() + " is unavailable"));
	}

	@Test
	void deniedCommandIsLoggedOnceWithRemedy(CapturedOutput output) {
		this.sentinels.get(0).cli("ACL", "SETUSER", "default", "-sentinel|myid");
		connect(this.service.port());
		await().untilAsserted(() -> assertThat(output).containsOnlyOnce("+sentinel|myid"));
	}

	private void connect(int... ports) {
		RedisSentinelConfiguration listed = new RedisSentinelConfiguration().master(this.set.masterName());
		for (int port : ports) {
			listed.sentinel("127.0.0.1", port);
		}
		this.factory = TestConnectionFactories.to(listed, Duration.ofSeconds(2));
		this.client = StoreClient.start("a", new RedisLockStore(this.factory, RedisStoreFixture.settings().build()));
		awaitGrant("first");
	}

	private void awaitGrant(String key) {
		await().ignoreExceptions().untilAsserted(() -> this.client.acquire(key, 1, TTL));
	}

}
