package io.dlock.internal.store.redis;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

import io.dlock.Lease;
import io.dlock.autoconfigure.DlockHealthAutoConfiguration;
import io.dlock.testing.RedisDocumentation;
import io.dlock.testing.RedisServer;
import io.dlock.testing.RespClient;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplications;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.RegisterExtension;

import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

/**
 * Tests the users and permissions from {@code sentinel.md}, as they are written there.
 */
@Tag("slow")
@Tag("valkey")
@ExtendWith(OutputCaptureExtension.class)
class SentinelSecurityTests {

	@RegisterExtension
	final TestApplications applications = new TestApplications();

	private final List<RedisServer> sentinels = new ArrayList<>();

	private RedisServer master;

	@BeforeEach
	void startServers() throws IOException {
		String settings = documented("replication") + documented("rights") + documented("server users");
		this.master = manage(RedisServer.startWith(settings));
		for (int i = 0; i < 2; i++) {
			RedisServer replica = manage(RedisServer.startWith(settings + "replicaof 127.0.0.1 " + this.master.port()));
			await().until(() -> replica.cli("INFO", "replication").contains("master_link_status:up"));
		}
	}

	@Test
	@Tag("weekly")
	void lockSurvivesCrashOfMaster(CapturedOutput output) throws Exception {
		startSentinels(documented("sentinel rights"));
		await().untilAsserted(() -> assertThat(this.sentinels)
			.allMatch((sentinel) -> sentinel.cli("INFO", "sentinel").contains("slaves=2,sentinels=3")));
		TestApplication holder = startApplication();
		TestApplication other = startApplication();
		try (Lease lease = holder.lock("orders").acquire()) {
			this.master.kill();
			holder.awaitConnected();
			other.awaitConnected();
			TestApplications.awaitRenewal(lease);
			assertThat(other.lock("orders").tryLock()).isFalse();
		}
		other.lock("orders").acquire().close();
		assertThat(output).doesNotContain("auth-pass", "quorum", "down-after-milliseconds", "discover");
	}

	@Test
	void onlyAdministratorCanReconfigureSentinel() throws IOException {
		startSentinels(documented("sentinel rights"));
		RedisServer sentinel = this.sentinels.get(0);
		String[] command = { "SENTINEL", "SET", "mymaster", "quorum", "1" };
		try (RespClient client = new RespClient(sentinel.host(), sentinel.port(), 20_000)) {
			assertThatThrownBy(() -> client.execute(command)).hasMessageStartingWith("NOAUTH");
			client.execute("AUTH", "dlock", "secret");
			assertThatThrownBy(() -> client.execute(command)).hasMessageStartingWith("NOPERM");
		}
		assertThat(sentinel.cli(command)).isEqualTo("OK");
	}

	@Test
	void anonymousClientCannotUseMaster() throws IOException {
		try (RespClient client = new RespClient(this.master.host(), this.master.port(), 20_000)) {
			assertThatThrownBy(() -> client.execute("FLUSHALL")).hasMessageStartingWith("NOAUTH");
		}
	}

	@Test
	void sentinelsThatCannotLogInAreLoggedWhileHealthStaysUp(CapturedOutput output) throws IOException {
		startSentinels(documented("sentinel rights").replaceAll("sentinel auth-.*", ""));
		TestApplication application = startApplication();
		await().until(() -> output.getOut().contains("auth-pass"));
		assertThat(application.context()
			.getBean("dlockHealthIndicator", HealthIndicator.class)
			.health()
			.getStatus()
			.getCode()).isEqualTo("UP");
		assertThat(output).containsOnlyOnce("auth-pass");
	}

	private void startSentinels(String users) throws IOException {
		String timeouts = documented("sentinel").replaceFirst("sentinel monitor .*", "");
		for (int i = 0; i < 3; i++) {
			this.sentinels.add(manage(
					RedisServer.startSentinel(users.replace(" 6379 ", " " + this.master.port() + " "), timeouts)));
		}
	}

	private RedisServer manage(RedisServer server) {
		server.logInAs("admin", "admin-secret");
		return this.applications.closeAfterTest(server);
	}

	/** The long TTL allows for a slow failover on a busy machine. */
	private TestApplication startApplication() throws IOException {
		List<String> properties = new ArrayList<>(documented("credentials").lines().toList());
		properties.add("dlock.sentinel.nodes=" + this.sentinels.get(0).address());
		properties.add("dlock.ttl=1m");
		return this.applications.run(Health.class, properties.toArray(String[]::new)).awaitConnected();
	}

	private static String documented(String name) throws IOException {
		return String.join("\n", RedisDocumentation.block("<!-- conf: " + name + " -->")) + "\n";
	}

	@ImportAutoConfiguration(DlockHealthAutoConfiguration.class)
	static class Health {

	}

}
