package io.dlock.autoconfigure;

import io.dlock.LockRegistry;
import io.dlock.internal.testsupport.InMemoryLocks;
import io.dlock.testing.RedisServer;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration;
import org.springframework.boot.data.redis.autoconfigure.health.DataRedisHealthContributorAutoConfiguration;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.ApplicationContext;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link DlockHealthAutoConfiguration}.
 */
class DlockHealthAutoConfigurationTests {

	private final ApplicationContextRunner contextRunner = new ApplicationContextRunner()
		.withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class, DlockHealthAutoConfiguration.class))
		.withPropertyValues("dlock.store=redis");

	@Test
	void healthWhenStoreIsUnavailableIsDown() {
		this.contextRunner.withPropertyValues("dlock.store=memory").run((context) -> {
			context.getBean(LockRegistry.class).obtain("adm").lock();
			assertThat(health(context)).isEqualTo(Health.up().build());
			context.getBean(InMemoryLocks.class).setAvailable(false);
			assertThat(health(context)).satisfies((down) -> {
				assertThat(down.getStatus().getCode()).isEqualTo("DOWN");
				assertThat(down.getDetails()).containsKey("unavailableSince").containsEntry("leasesAtRisk", 1);
			});
		});
	}

	@Test
	void healthBeforeFirstConnectionIsOutOfService() {
		try (RedisServer redis = RedisServer.start()) {
			redis.kill();
			this.contextRunner.withPropertyValues("dlock.port=" + redis.port()).run((context) -> {
				assertThat(health(context).getStatus().getCode()).isEqualTo("OUT_OF_SERVICE");
				// Netty appends the IP address to the localized "Connection refused".
				Awaitility.await()
					.untilAsserted(() -> assertThat(health(context).getDetails()).extractingByKey("reason")
						.asString()
						.contains("/127.0.0.1:" + redis.port()));
				redis.restart();
				Awaitility.await().until(() -> health(context).getStatus().getCode().equals("UP"));
				redis.kill();
				Awaitility.await().until(() -> health(context).getStatus().getCode().equals("DOWN"));
			});
		}
	}

	@Test
	void redisHealthExcludesDlockConnections() {
		this.contextRunner
			.withConfiguration(AutoConfigurations.of(DataRedisAutoConfiguration.class,
					DataRedisHealthContributorAutoConfiguration.class))
			.run((context) -> assertThat(context.getBean("redisHealthContributor").getClass().getName())
				.endsWith("RedisHealthIndicator"));
	}

	private static Health health(ApplicationContext context) {
		return context.getBean("dlockHealthIndicator", HealthIndicator.class).health();
	}

}
