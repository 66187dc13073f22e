package io.dlock.internal.store.redis;

import java.time.Duration;

import io.dlock.internal.store.LockStore;
import io.dlock.internal.store.StoreClient;
import io.dlock.internal.store.StoreFixture;
import io.dlock.testing.RedisServer;
import io.dlock.testing.TestConnectionFactories;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

/**
 * Creates stores on a Redis server that is shared by the tests of a class and flushed
 * before each test.
 */
public class RedisStoreFixture implements StoreFixture, BeforeAllCallback, BeforeEachCallback, AfterAllCallback {

	private RedisServer server;

	LettuceConnectionFactory factory;

	@Override
	public void beforeAll(ExtensionContext context) {
		if (RedisServer.isAvailable()) {
			this.server = RedisServer.start();
			this.factory = TestConnectionFactories.to(this.server);
		}
	}

	@Override
	public void afterAll(ExtensionContext context) {
		if (RedisServer.isAvailable()) {
			this.factory.destroy();
			this.server.close();
		}
	}

	@Override
	public void beforeEach(ExtensionContext context) {
		if (RedisServer.isAvailable()) {
			loseData();
		}
	}

	/** Returns the server that stores the given key. */
	RedisServer serverOf(String key) {
		return this.server;
	}

	@Override
	public LockStore newStore() {
		assumeTrue(RedisServer.isAvailable(), RedisServer.NOT_AVAILABLE);
		return new RedisLockStore(this.factory, settings().build());
	}

	/** Returns settings with which an idle store sends no commands during a test. */
	static TestSettingsBuilder settings() {
		return new TestSettingsBuilder();
	}

	@Override
	public void passTime(Duration time) {
		passTime(serverOf("passing"), time);
	}

	/** Waits until the given time has elapsed on the server's clock. */
	static void passTime(RedisServer server, Duration time) {
		server.cli("SET", "passing", "time", "PX", Long.toString(time.toMillis()));
		Awaitility.await().until(() -> server.cli("GET", "passing").isEmpty());
	}

	@Override
	public void expire(String key) {
		serverOf("{" + key + "}").deleteLock(key);
	}

	@Override
	public void loseData() {
		this.server.cli("FLUSHALL");
	}

	@Override
	public void awaitListening(StoreClient started) {
		RedisTestSupport.awaitListening(this.server, started);
	}

	@Override
	public void awaitStopped(StoreClient stopped) {
		Awaitility.await()
			.until(() -> this.server.cli("PUBSUB", "NUMSUB", "dlock:grants:" + stopped.id()).endsWith("\n0"));
	}

}
