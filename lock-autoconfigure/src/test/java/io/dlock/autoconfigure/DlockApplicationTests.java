package io.dlock.autoconfigure;

import java.util.concurrent.TimeUnit;

import io.dlock.Lease;
import io.dlock.LockHolder;
import io.dlock.LockStoreUnavailableException;
import io.dlock.internal.core.Elections;
import io.dlock.testing.RedisServer;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplications;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.RegisterExtension;

import org.springframework.boot.autoconfigure.context.LifecycleAutoConfiguration;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Integration tests for complete applications against a real Redis.
 */
@ExtendWith(OutputCaptureExtension.class)
@Tag("valkey")
@Tag("database")
@Tag("containers")
class DlockApplicationTests {

	@RegisterExtension
	final TestApplications applications = new TestApplications();

	private final RedisServer redis = this.applications.closeAfterTest(RedisServer.start());

	private final String port = "dlock.port=" + this.redis.port();

	@Test
	void secondInstanceBecomesLeaderWhenFirstStops() {
		TestApplication first = this.applications.run(this.port, "dlock.leader-election.keys=adm");
		Elections.awaitStartListeners(first.locks());
		TestApplication second = this.applications.run(this.port, "dlock.leader-election.keys=adm");
		second.events().await("Listening adm");
		assertThat(second.locks().holder("adm")).get().returns(first.locks().instanceId(), LockHolder::instanceId);
		first.close();
		assertThat(first.events().descriptions()).containsExactly("Acquired adm", "Released adm");
		second.events().await("Acquired adm");
		Elections.awaitStartListeners(second.locks());
		second.close();
		assertThat(this.redis.cli("KEYS", "*")).isEqualTo("dlock:{adm}:fence");
	}

	/**
	 * Docker accepts connections while Redis is starting, which causes a second warning.
	 */
	@Test
	@EnabledIf(value = "io.dlock.testing.RedisServer#isInstalled", disabledReason = RedisServer.NOT_INSTALLED)
	@Tag("slow")
	void applicationStartsWhenRedisIsDown(CapturedOutput output) throws Exception {
		this.redis.kill();
		TestApplication application = this.applications.run(this.port, "dlock.leader-election.keys=adm",
				"dlock.command-timeout=500ms", "dlock.ttl=2s");
		// Netty appends the IP address to the localized "Connection refused".
		Awaitility.await().until(() -> output.getAll().contains("/127.0.0.1:" + this.redis.port()));
		assertThatExceptionOfType(LockStoreUnavailableException.class)
			.isThrownBy(() -> application.locks().obtain("other").tryLock(1, TimeUnit.SECONDS))
			.withMessageContaining("Redis at localhost:" + this.redis.port());
		this.redis.restart();
		application.events().await("Acquired adm");
		assertThat(output.getAll().lines().filter((line) -> line.contains("WARN") && line.contains("OutageTracker")))
			.hasSize(1);
	}

	@Test
	void stoppedContextClosesConnectionsAndCanRestart() {
		TestApplication application = this.applications.run(this.port, "dlock.leader-election.keys=adm");
		for (int i = 0; i < 3; i++) {
			application.events().await("Acquired adm");
			Elections.awaitStartListeners(application.locks());
			application.context().stop();
			assertThat(this.redis.cli("EXISTS", "dlock:{adm}")).isEqualTo("0");
			Awaitility.await()
				.until(() -> this.redis.cli("CLIENT", "LIST").lines().filter((line) -> !line.isBlank()).count() == 1);
			application.events().events().clear();
			application.context().start();
		}
	}

	@Test
	@Tag("slow")
	void shutdownWhenRedisIsUnresponsiveCompletesInTime() throws Exception {
		TestApplication application = this.applications.run(LifecycleAutoConfiguration.class, this.port,
				"dlock.command-timeout=500ms", "dlock.ttl=1h", "spring.lifecycle.timeout-per-shutdown-phase=1h");
		Lease lease = application.locks().obtain("adm").acquire();
		this.redis.pause();
		application.close();
		assertThat(lease.isValid()).isFalse();
		this.redis.resume();
	}

}
