package io.dlock.internal.store.redis;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

import io.dlock.internal.store.LockStore;
import io.dlock.internal.store.StoreClient;
import io.dlock.testing.RedisServer;
import io.dlock.testing.TestConnectionFactories;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;

import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

import static org.awaitility.Awaitility.await;

/**
 * Base class for tests that need a dedicated Redis server and any number of instances.
 */
abstract class RedisTestSupport {

	static final Duration SHORT_TTL = Duration.ofMillis(500);

	static final Duration TEN_SECONDS = Duration.ofSeconds(10);

	static final Duration LONG_TTL = Duration.ofMinutes(1);

	static final String KEY = "orders:42";

	static final String LOCK = "dlock:{orders:42}";

	static final String QUEUE = LOCK + ":queue";

	static final String WAITING = LOCK + ":waiting";

	static final String FENCE = LOCK + ":fence";

	static final String MEMBERS = LOCK + ":members";

	private final List<Runnable> cleanups = new ArrayList<>();

	private List<String> snapshot = List.of();

	RedisServer server;

	LettuceConnectionFactory factory;

	@BeforeEach
	void startServer() {
		this.server = RedisServer.start();
		this.factory = closeAfterTest(TestConnectionFactories.to(this.server));
	}

	@AfterEach
	void closeAll() {
		for (int i = this.cleanups.size() - 1; i >= 0; i--) {
			this.cleanups.get(i).run();
		}
		this.server.close();
	}

	final LettuceConnectionFactory closeAfterTest(LettuceConnectionFactory factory) {
		this.cleanups.add(factory::destroy);
		return factory;
	}

	final LockStore store() {
		return store(this.factory);
	}

	final LockStore store(LettuceConnectionFactory factory) {
		return store(factory, RedisStoreFixture.settings().description("Test Redis").build());
	}

	/**
	 * Returns a store that tests its subscription. The others do so only once an hour.
	 */
	final LockStore monitoredStore(LettuceConnectionFactory factory) {
		return store(factory,
				RedisStoreFixture.settings()
					.description("Test Redis")
					.subscriptionTestInterval(Duration.ofMillis(250))
					.build());
	}

	final LockStore store(LettuceConnectionFactory factory, RedisStoreSettings settings) {
		LockStore store = new RedisLockStore(factory, settings);
		this.cleanups.add(store::stop);
		return store;
	}

	/** Starts an instance and waits until it is subscribed to its channel. */
	final StoreClient start(String id) {
		StoreClient client = StoreClient.start(id, store());
		awaitListening(this.server, client);
		return client;
	}

	/** Starts an instance whose Redis user is restricted by the given ACL rules. */
	final StoreClient startWithAcl(String id, String... rules) {
		List<String> command = new ArrayList<>(List.of("ACL", "SETUSER", "limited", "on", ">secret", "~*", "+@all"));
		command.addAll(List.of(rules));
		this.server.cli(command.toArray(String[]::new));
		return StoreClient.start(id,
				store(closeAfterTest(TestConnectionFactories.to(this.server, "limited", "secret", 0))));
	}

	/** Waits until a test message proves that the client is subscribed. */
	static void awaitListening(RedisServer server, StoreClient client) {
		await().until(() -> server.cli("PUBLISH", "dlock:grants:" + client.id(), "0 dlock:{hello}").equals("1"));
		await().until(client.listener()::isListening);
	}

	final int subscribers(String id) {
		String reply = this.server.cli("PUBSUB", "NUMSUB", "dlock:grants:" + id);
		return Integer.parseInt(reply.substring(reply.lastIndexOf('\n') + 1));
	}

	/** Copies the given keys, or those of the lock, like a disconnected replica. */
	final void takeSnapshot(String... keys) {
		this.snapshot = (keys.length > 0) ? List.of(keys) : List.of(LOCK, QUEUE, WAITING, FENCE);
		this.snapshot.forEach((key) -> this.server.cli("COPY", key, "snapshot:" + key));
	}

	/**
	 * Rolls the keys back to the snapshot, like the promotion of that replica.
	 */
	final void restoreSnapshot() {
		this.snapshot.forEach((key) -> {
			this.server.cli("DEL", key);
			this.server.cli("COPY", "snapshot:" + key, key);
			this.server.cli("DEL", "snapshot:" + key);
		});
	}

	final void passTime(Duration time) {
		RedisStoreFixture.passTime(this.server, time);
	}

	final long cliLong(String... command) {
		return Long.parseLong(this.server.cli(command));
	}

}
