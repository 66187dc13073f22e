package io.dlock.internal.store.redis;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

import io.dlock.internal.store.AcquireResult;
import io.dlock.internal.store.RenewResult;
import io.dlock.internal.store.StoreClient;
import io.dlock.testing.CommandRecorder;
import io.dlock.testing.RedisDocumentation;
import io.dlock.testing.TestConnectionFactories;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

/**
 * Tests for Redis users with restricted permissions.
 */
@ExtendWith(OutputCaptureExtension.class)
@Tag("valkey")
class PermissionTests extends RedisTestSupport {

	private static final List<String> CLIENT_COMMANDS = List.of("eval", "evalsha", "subscribe", "scan", "wait");

	// The permissions that docs/operations/redis.md recommends

	@Test
	void documentedPermissionsAreSufficientAndMinimal() throws IOException {
		setDocumentedUser();
		this.server.cli("SCRIPT", "FLUSH");
		try (CommandRecorder recorder = this.server.record()) {
			useEveryCommand();
			Set<String> used = recorder.commandsInScripts(this.server)
				.stream()
				.map((command) -> command.toLowerCase(Locale.ROOT))
				.collect(Collectors.toCollection(TreeSet::new));
			used.addAll(CLIENT_COMMANDS);
			assertThat(this.server.cli("ACL", "LOG")).as("only the optional INFO is denied")
				.containsOnlyOnce("object\n")
				.contains("object\ninfo\n");
			assertThat(documented().stream().filter((rule) -> rule.startsWith("+")))
				.extracting((rule) -> rule.substring(1).replaceFirst("\\|.*", ""))
				.containsExactlyInAnyOrderElementsOf(used);
		}
	}

	@Test
	void replicaAcksRequireWaitPermission() throws IOException {
		setDocumentedUser();
		this.server.cli("ACL", "SETUSER", "dlock", "-wait");
		StoreClient one = startDocumented("one", 1, 0);
		assertThatThrownBy(() -> one.acquire(KEY, 1, LONG_TTL)).rootCause().hasMessageContaining("NOPERM");
		this.server.cli("ACL", "SETUSER", "dlock", "+wait");
		assertThatThrownBy(() -> one.acquire(KEY, 1, LONG_TTL)).rootCause().hasMessageContaining("0 of the 1 replicas");
	}

	@Test
	void nonDefaultDatabaseWorksWithSelectPermission() throws IOException {
		setDocumentedUser();
		this.server.cli("ACL", "SETUSER", "dlock", "+select");
		StoreClient one = startDocumented("one", 0, 3);
		one.acquire(KEY, 1, LONG_TTL);
		assertThat(this.server.cli("INFO", "keyspace")).contains("db3:");
	}

	private static List<String> documented() throws IOException {
		List<String> user = RedisDocumentation.user("<!-- conf: rights -->");
		return user.subList(1, user.size());
	}

	private void setDocumentedUser() throws IOException {
		List<String> command = new ArrayList<>(List.of("ACL", "SETUSER", "dlock"));
		command.addAll(documented());
		if (!this.server.cli("COMMAND", "INFO", "client|setinfo").isEmpty()) {
			command.add("+client|setinfo"); // optional, since Redis 7.2
		}
		this.server.cli(command.toArray(String[]::new));
	}

	private StoreClient startDocumented(String id, int minAcks, int database) {
		return StoreClient.start(id,
				store(closeAfterTest(TestConnectionFactories.to(this.server, "dlock", "secret", database)),
						RedisStoreFixture.settings().minAcks(minAcks).ackTimeout(Duration.ofMillis(50)).build()));
	}

	private void useEveryCommand() {
		StoreClient one = startDocumented("one", 0, 0);
		StoreClient two = startDocumented("two", 0, 0);
		long groupToken = one.join("semaphore", 9, LONG_TTL, 1);
		one.renewShared("semaphore", 9, groupToken, LONG_TTL, 1);
		two.queueShared("semaphore", 9, LONG_TTL, 1);
		two.release("semaphore", 9);
		one.release("semaphore", 9);
		AcquireResult.Granted granted = one.acquire(KEY, 1, LONG_TTL);
		assertThat(two.queue(KEY, 1, LONG_TTL).notified()).isTrue();
		assertThat(one.renew(one.renewal(KEY, 1, granted, LONG_TTL))).isEqualTo(new RenewResult.Renewed());
		one.release(KEY, 1);
		two.awaitNotification(KEY, 1);
		two.release(KEY, 1);
		one.tryAcquireWithMetadata(KEY, 2, 0, "text");
		assertThat(two.describe(KEY).metadata()).hasSize(1);
		assertThat(two.listLocks(1).locks()).hasSize(1);
		assertThat(two.revoke(KEY, "one", 2)).isTrue();
		one.release(KEY, 2);
	}

	// Without Pub/Sub permissions

	@Test
	void instancePollsWhileSubscribeIsDenied(CapturedOutput output) {
		StoreClient limited = startWithAcl("app:limited", "allchannels");
		start("app:one").acquire(KEY, 1, LONG_TTL);
		assertThat(limited.queue(KEY, 1, LONG_TTL).notified()).isTrue();
		this.server.cli("ACL", "SETUSER", "limited", "resetchannels");
		awaitConnected(limited, 2);
		assertThat(limited.queue(KEY, 1, LONG_TTL).notified()).isFalse();
		this.server.cli("CLIENT", "KILL", "USER", "limited");
		awaitConnected(limited, 3);
		this.server.cli("ACL", "SETUSER", "limited", "allchannels");
		this.server.cli("CLIENT", "KILL", "USER", "limited");
		awaitConnected(limited, 4);
		assertThat(limited.queue(KEY, 1, LONG_TTL).notified()).isTrue();
		assertThat(output.getOut()).containsOnlyOnce("Lock notifications are unavailable")
			.contains("Test Redis", "+subscribe, +publish and &dlock:grants:*");
	}

	@Test
	void notificationsResumeWithoutReconnectWhenSubscribeIsPermitted() {
		this.server.cli("ACL", "SETUSER", "limited", "on", ">secret", "~*", "&*", "+@all", "-subscribe");
		StoreClient limited = StoreClient.start("app:limited",
				monitoredStore(closeAfterTest(TestConnectionFactories.to(this.server, "limited", "secret", 0))));
		limited.acquire(KEY, 1, LONG_TTL);
		assertThat(limited.queue(KEY, 2, LONG_TTL).notified()).isFalse();
		this.server.cli("ACL", "SETUSER", "limited", "+subscribe");
		await().until(() -> limited.queue(KEY, 2, LONG_TTL).notified());
		assertThat(limited.listener().connections()).containsExactly("connected");
	}

	/** Some services let a script publish only to a channel with the slot of its keys. */
	@Test
	void publishProbeDeclaresLockKey() {
		StoreClient one = startWithAcl("app:one", "resetkeys", "~dlock:{*", "allchannels");
		one.acquire(KEY, 1, LONG_TTL);
		assertThat(one.queue(KEY, 2, LONG_TTL).notified()).isTrue();
	}

	private static void awaitConnected(StoreClient client, int times) {
		await().until(() -> Collections.frequency(client.listener().connections(), "connected") == times);
	}

	@Test
	void instanceHandsOverAndPollsWhenPublishIsDenied(CapturedOutput output) {
		StoreClient limited = startWithAcl("app:limited", "&*", "-publish");
		StoreClient two = start("app:two");
		two.acquire("held", 1, LONG_TTL);
		await().until(() -> !limited.queue("held", 100, LONG_TTL).notified());
		for (int i = 0; i < 3; i++) {
			limited.acquire(KEY, i, LONG_TTL);
			two.queue(KEY, i, LONG_TTL);
			limited.release(KEY, i);
			two.acquire(KEY, i, LONG_TTL);
			two.release(KEY, i);
		}
		assertThat(output.getOut()).containsOnlyOnce("Lock notifications are unavailable");
	}

}
