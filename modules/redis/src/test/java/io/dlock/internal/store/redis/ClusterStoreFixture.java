package io.dlock.internal.store.redis;

import java.time.Duration;

import io.dlock.internal.store.StoreClient;
import io.dlock.testing.RedisCluster;
import io.dlock.testing.RedisServer;
import io.dlock.testing.TestConnectionFactories;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Creates stores on a Redis Cluster that is shared by the tests of a class and flushed
 * before each test.
 */
final class ClusterStoreFixture extends RedisStoreFixture {

	private RedisCluster cluster;

	@Override
	public void beforeAll(ExtensionContext context) {
		this.cluster = RedisCluster.start(Duration.ofSeconds(15));
		this.factory = TestConnectionFactories.to(this.cluster);
	}

	@Override
	public void afterAll(ExtensionContext context) {
		this.factory.destroy();
		this.cluster.close();
	}

	@Override
	RedisServer serverOf(String key) {
		return this.cluster.masterOf(key);
	}

	@Override
	public void loseData() {
		this.cluster.masters().forEach((master) -> master.cli("FLUSHALL"));
	}

	@Override
	public void awaitListening(StoreClient started) {
		RedisServer any = this.cluster.masters().get(0);
		Awaitility.await().until(() -> {
			any.cli("PUBLISH", "dlock:grants:" + started.id(), "0 dlock:{hello}");
			return started.listener().isListening();
		});
	}

	/** A cluster detects a stopped waiter only when its queue entry expires. */
	@Override
	public void awaitStopped(StoreClient stopped) {
		passTime(stoppedWaiterTtl().plusMillis(100));
	}

	@Override
	public Duration stoppedWaiterTtl() {
		return Duration.ofMillis(500);
	}

}
