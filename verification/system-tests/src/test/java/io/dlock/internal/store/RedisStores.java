package io.dlock.internal.store;

import java.time.Duration;

import io.dlock.internal.store.redis.RedisLockStore;
import io.dlock.internal.store.redis.RedisStoreSettings;
import io.dlock.testing.RedisServer;
import io.dlock.testing.TestConnectionFactories;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

/**
 * Creates stores on a Redis server that starts on first use, is flushed after each test
 * and stops after the test class.
 */
public final class RedisStores implements Stores, AfterEachCallback, AfterAllCallback {

	private RedisServer server;

	private LettuceConnectionFactory factory;

	@Override
	public LockStore newStore() {
		assumeTrue(RedisServer.isAvailable(), RedisServer.NOT_AVAILABLE);
		if (this.server == null) {
			this.server = RedisServer.start();
			this.factory = TestConnectionFactories.to(this.server);
		}
		return new RedisLockStore(this.factory, new RedisStoreSettings("dlock:", "Redis", () -> "",
				Duration.ofSeconds(10), null, Duration.ofMillis(500), Duration.ofHours(1)));
	}

	@Override
	public boolean notifies() {
		return true;
	}

	@Override
	public void awaitListening(StoreClient client) {
		await().until(() -> this.server.cli("PUBLISH", "dlock:grants:" + client.id(), "0 dlock:{hello}").equals("1"));
		await().until(client.listener()::isListening);
	}

	@Override
	public void afterEach(ExtensionContext context) {
		if (this.server != null) {
			this.server.cli("FLUSHALL");
		}
	}

	@Override
	public void afterAll(ExtensionContext context) {
		if (this.server != null) {
			this.factory.destroy();
			this.server.close();
			this.server = null;
		}
	}

}
