package io.dlock.autoconfigure;

import java.util.Map;

import io.dlock.LockRegistry;
import io.dlock.internal.testsupport.InMemoryLocks;
import io.dlock.testing.BootAutoConfiguration;
import io.dlock.testing.BootCompatibility;
import io.dlock.testing.RedisServer;
import io.dlock.testing.ReportedHealth;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link DlockHealthAutoConfiguration} and
 * {@link DlockBoot3HealthAutoConfiguration}.
 */
class DlockHealthAutoConfigurationTests {

	private final ApplicationContextRunner contextRunner = new ApplicationContextRunner()
		.withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class, BootCompatibility.isBoot3()
				? DlockBoot3HealthAutoConfiguration.class : DlockHealthAutoConfiguration.class))
		.withPropertyValues("dlock.store=redis");

	@Test
	void healthWhenStoreIsUnavailableIsDown() {
		this.contextRunner.withPropertyValues("dlock.store=memory").run((context) -> {
			context.getBean(LockRegistry.class).obtain("adm").lock();
			assertThat(ReportedHealth.of(context)).isEqualTo(new ReportedHealth("UP", Map.of()));
			context.getBean(InMemoryLocks.class).setAvailable(false);
			assertThat(ReportedHealth.of(context)).satisfies((down) -> {
				assertThat(down.status()).isEqualTo("DOWN");
				assertThat(down.details()).containsKey("unavailableSince").containsEntry("leasesAtRisk", 1);
			});
		});
	}

	@Test
	void healthBeforeFirstConnectionIsOutOfService() {
		try (RedisServer redis = RedisServer.start()) {
			redis.kill();
			this.contextRunner.withPropertyValues("dlock.port=" + redis.port()).run((context) -> {
				assertThat(ReportedHealth.of(context).status()).isEqualTo("OUT_OF_SERVICE");
				// Netty appends the IP address to the localized "Connection refused".
				Awaitility.await()
					.untilAsserted(() -> assertThat(ReportedHealth.of(context).details()).extractingByKey("reason")
						.asString()
						.contains("/127.0.0.1:" + redis.port()));
				redis.restart();
				Awaitility.await().until(() -> ReportedHealth.of(context).status().equals("UP"));
				redis.kill();
				Awaitility.await().until(() -> ReportedHealth.of(context).status().equals("DOWN"));
			});
		}
	}

	@Test
	void redisHealthExcludesDlockConnections() {
		this.contextRunner
			.withConfiguration(AutoConfigurations.of(BootAutoConfiguration.REDIS.type(),
					BootAutoConfiguration.REDIS_HEALTH.type()))
			.run((context) -> assertThat(context.getBean("redisHealthContributor").getClass().getName())
				.endsWith("RedisHealthIndicator"));
	}

}
