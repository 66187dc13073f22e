package io.dlock.internal.store.redis;

import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;

import io.dlock.Lease;
import io.dlock.LockStoreUnavailableException;
import io.dlock.testing.RedisDocumentation;
import io.dlock.testing.RedisServer;
import io.dlock.testing.SentinelSet;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplications;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Integration tests for applications that connect through real sentinels.
 */
@Tag("oldest")
class SentinelTests {

	@RegisterExtension
	final TestApplications applications = new TestApplications();

	@Test
	@Tag("slow")
	void connectsOnceSentinelsAreAvailable() {
		SentinelSet servers = this.applications.sentinels();
		servers.sentinels().forEach(RedisServer::kill);
		TestApplication application = this.applications.run("dlock.sentinel.nodes=" + String.join(",", servers.nodes()),
				"dlock.leader-election.keys=adm", "dlock.command-timeout=500ms");
		servers.sentinels().forEach(RedisServer::restart);
		application.events().await("Acquired adm");
	}

	@Test
	void documentedAclIsSufficient() throws Exception {
		assertLocks(List.of());
		assertLocks(List.of("+sentinel|master"));
		assertThatExceptionOfType(LockStoreUnavailableException.class)
			.isThrownBy(() -> assertLocks(List.of("+sentinel|get-master-addr-by-name")));
	}

	private void assertLocks(List<String> missingPermissions) throws Exception {
		List<String> user = RedisDocumentation.user("<!-- conf: sentinel rights -->");
		assertThat(user).containsAll(missingPermissions);
		try (RedisServer redis = RedisServer.start();
				RedisServer sentinel = RedisServer
					.startSentinel("sentinel monitor mymaster 127.0.0.1 " + redis.port() + " 1")) {
			setUser(redis, RedisDocumentation.user("<!-- conf: rights -->").stream());
			setUser(sentinel, user.stream().filter((word) -> !missingPermissions.contains(word)));
			Awaitility.await().until(() -> sentinel.cli("INFO", "sentinel").contains("status=ok"));
			TestApplication application = this.applications.run("dlock.sentinel.nodes=" + sentinel.address(),
					"dlock.sentinel.username=dlock", "dlock.sentinel.password=secret", "dlock.username=dlock",
					"dlock.password=secret", "dlock.command-timeout=1s");
			try (application;
					Lease lease = application.locks().obtain("adm").tryAcquire(Duration.ofSeconds(3)).orElseThrow()) {
				assertThat(lease.isValid()).isTrue();
			}
		}
	}

	private static void setUser(RedisServer server, Stream<String> user) {
		server.cli(Stream.concat(Stream.of("ACL", "SETUSER"), user).toArray(String[]::new));
	}

}
