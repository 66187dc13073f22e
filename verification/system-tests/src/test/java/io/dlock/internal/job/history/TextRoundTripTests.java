package io.dlock.internal.job.history;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.Stream;

import io.dlock.internal.core.DefaultLockRegistry;
import io.dlock.internal.core.RegistrySettings;
import io.dlock.internal.job.history.ExecutionRecord.State;
import io.dlock.internal.store.JdbcStores;
import io.dlock.internal.store.LockStore.Metadata;
import io.dlock.internal.store.LockStore.ReleaseRequest;
import io.dlock.internal.store.RedisStores;
import io.dlock.internal.store.RenewResult;
import io.dlock.internal.store.StoreClient;
import io.dlock.internal.store.Stores;
import io.dlock.internal.store.memory.InMemoryLockStore;
import io.dlock.testing.DatabaseServer;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.extension.RegisterExtension;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that generated text is either rejected or can be read back from every stored
 * format and notification.
 */
class TextRoundTripTests {

	private static final Duration TTL = Duration.ofMinutes(1);

	private static final Instant NOW = Instant.parse("2026-01-01T00:00:00Z");

	/** Separators, invalid Unicode, and the syntax of the stored formats. */
	private static final List<String> FRAGMENTS = List.of("", " ", "\n", "\n ", "\r", "\t", "\13", "\f", "\0", "\34",
			"\u0085", "\u2028", "\u2029", "\u00a0", "\ufeff", "\u202e", "\ud800", "\udc00", "🔑", "€", "Å", ":", ":0 ",
			"{", "}", "%s", "$1", "*/", "'", "\\", "%000a", "shared:1 ", " revoked", " holds ", "granted 1 1 1 ",
			"\n1 1 1 SUCCEEDED 1 0 forged ");

	private final Random random = new Random(1);

	@Test
	@Tag("slow")
	void textSurvivesInH2() {
		assertAllFormats("jdbc:h2:mem:text", "");
	}

	@Test
	@Tag("slow")
	@EnabledIf(value = "io.dlock.testing.DatabaseServer#hasPostgres", disabledReason = DatabaseServer.NO_POSTGRES)
	void textSurvivesInPostgres() {
		try (DatabaseServer server = DatabaseServer.start("postgres")) {
			server.execute("CREATE DATABASE postgres_latin ENCODING 'LATIN1' LOCALE 'C' TEMPLATE template0");
			try (JdbcStores latin = new JdbcStores(server.url() + "_latin", "dlock")) {
				assertJobState(latin);
			}
			assertAllFormats(server.url(), "dlock");
		}
	}

	@Test
	@Tag("slow")
	@EnabledIf(value = "io.dlock.testing.DatabaseServer#hasMariaDb", disabledReason = "MariaDB is not installed")
	@Tag("weekly")
	void textSurvivesInMariaDb() {
		try (DatabaseServer server = DatabaseServer.start("mariadb")) {
			assertAllFormats(server.url(), "dlock");
		}
	}

	private void assertAllFormats(String url, String username) {
		try (JdbcStores stores = new JdbcStores(url, username)) {
			assertJobState(stores);
			assertLockState(stores);
		}
	}

	/** A worker's failure has the format of an execution. */
	private void assertJobState(Stores stores) {
		List<String> texts = Stream
			.of(FRAGMENTS.stream(), Stream.generate(this::text).limit(20), Stream.of("x" + "🔑".repeat(10_000)))
			.flatMap((each) -> each)
			.toList();
		try (StoreClient client = StoreClient.start("writer", stores.newStore())) {
			for (int i = 0; i < texts.size(); i++) {
				String text = texts.get(i);
				String key = "job" + i;
				String name = " ".repeat(i % 2) + key();
				ExecutionRecord failed = new ExecutionRecord(NOW, NOW, TTL, instanceId(text), State.FAILED, 1, 0, text);
				JobHistory history = new JobHistory(1, List.of(failed, failed)).withCancellation(NOW, text);
				JobPause pause = new JobPause(true, NOW, text);
				write(client, key, JobMetadata.history(name + " runs", history));
				write(client, key, new Metadata(name + " paused", NOW.toEpochMilli(), pause.format(), TTL));
				Map<String, String> stored = client.describe(key).metadata();
				assertThat(stored).containsOnlyKeys(name + " runs", name + " paused");
				assertThat(JobHistory.parse(stored.get(name + " runs"))).isEqualTo(history);
				assertThat(JobPause.parse(stored.get(name + " paused"))).isEqualTo(pause);
			}
		}
	}

	private static void write(StoreClient client, String key, Metadata metadata) {
		client.store()
			.release(new ReleaseRequest(client.grant(key, 1), Duration.ZERO, metadata))
			.toCompletableFuture()
			.join();
	}

	private void assertLockState(Stores stores) {
		for (String name : List.of(String.join("", FRAGMENTS), text(), "x" + "🔑".repeat(1000))) {
			try (StoreClient client = StoreClient.start(instanceId(name), stores.newStore())) {
				stores.awaitListening(client);
				Stream.generate(this::key).limit(5).forEach((key) -> assertLockState(client, key, stores.notifies()));
			}
		}
	}

	/** Passes a lock from a holder to a queued permit, whose group is then revoked. */
	private static void assertLockState(StoreClient client, String key, boolean notifies) {
		client.acquire(key, 1, TTL);
		assertThat(client.queueShared(key, 2, TTL, 2).holder()).isEqualTo(client.id());
		assertThat(client.describe(key).waiters()).containsExactly(client.id());
		assertThat(client.listLocks(100).locks()).extracting((lock) -> lock.holder().key()).containsExactly(key);
		client.release(key, 1);
		if (notifies) {
			client.awaitNotification(key, 2);
		}
		long token = client.join(key, 2, TTL, 2);
		assertThat(client.members(key)).containsExactly(client.id() + ":2");
		assertThat(client.revoke(key, "shared", token)).isTrue();
		if (notifies) {
			client.awaitNotification(key, 2);
		}
		assertThat(client.renewShared(key, 2, token, TTL, 2)).isInstanceOf(RenewResult.Lost.class);
		client.release(key, 2);
		assertThat(client.holder(key)).isEmpty();
	}

	private String text() {
		return Stream.generate(() -> switch (this.random.nextInt(4)) {
			case 0 -> Character.toString(this.random.nextInt(Character.MAX_CODE_POINT));
			case 1 -> Character.toString(this.random.nextInt(Character.MAX_VALUE));
			default -> FRAGMENTS.get(this.random.nextInt(FRAGMENTS.size()));
		}).limit(8).collect(Collectors.joining());
	}

	/** Generates text until the registry accepts it as a key. */
	private String key() {
		DefaultLockRegistry registry = registry("any");
		while (true) {
			try {
				return registry.obtain(text()).key();
			}
			catch (IllegalArgumentException ex) {
				assertThat(ex).hasMessageStartingWith("Invalid lock key");
			}
		}
	}

	private static String instanceId(String name) {
		return registry(name).instanceId();
	}

	private static DefaultLockRegistry registry(String name) {
		return new DefaultLockRegistry(new InMemoryLockStore(System::nanoTime), new RegistrySettings(name, TTL, TTL),
				List.of());
	}

	@Nested
	class InRedis {

		@RegisterExtension
		static final RedisStores REDIS = new RedisStores();

		@Test
		void textSurvives() {
			assertJobState(REDIS);
			assertLockState(REDIS);
		}

		/** An instance on a newer JDK knows more characters. */
		@Test
		void instanceIdMayContainUnassignedCharacter() {
			try (StoreClient client = StoreClient.start("shop\u0378", REDIS.newStore())) {
				REDIS.awaitListening(client);
				assertLockState(client, "key", true);
			}
		}

	}

}
