package io.dlock.autoconfigure;

import io.dlock.LockRegistry;
import io.dlock.internal.testsupport.InMemoryLocks;
import io.dlock.testing.RedisServer;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration;
import org.springframework.boot.data.redis.autoconfigure.health.DataRedisHealthContributorAutoConfiguration;
import org.springframework.boot.data.redis.health.DataRedisHealthIndicator;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.boot.health.contributor.Status;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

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
			HealthIndicator health = context.getBean("dlockHealthIndicator", HealthIndicator.class);
			context.getBean(LockRegistry.class).obtain("adm").lock();
			assertThat(health.health()).isEqualTo(Health.up().build());
			context.getBean(InMemoryLocks.class).setAvailable(false);
			assertThat(health.health()).satisfies((down) -> {
				assertThat(down.getStatus()).isEqualTo(Status.DOWN);
				assertThat(down.getDetails()).containsKey("unavailableSince").containsEntry("leasesAtRisk", 1);
			});
		});
	}

	@Test
	void healthBeforeFirstConnectionIsOutOfService() {
		try (RedisServer redis = RedisServer.start()) {
			redis.kill();
			this.contextRunner.withPropertyValues("dlock.port=" + redis.port()).run((context) -> {
				HealthIndicator health = context.getBean("dlockHealthIndicator", HealthIndicator.class);
				assertThat(health.health().getStatus()).isEqualTo(Status.OUT_OF_SERVICE);
				Awaitility.await()
					.untilAsserted(() -> assertThat(health.health().getDetails()).extractingByKey("reason")
						.asString()
						.contains("Connection refused"));
				redis.restart();
				Awaitility.await().until(() -> health.health().getStatus().equals(Status.UP));
				redis.kill();
				Awaitility.await().until(() -> health.health().getStatus().equals(Status.DOWN));
			});
		}
	}

	@Test
	void redisHealthExcludesDlockConnections() {
		this.contextRunner
			.withConfiguration(AutoConfigurations.of(DataRedisAutoConfiguration.class,
					DataRedisHealthContributorAutoConfiguration.class))
			.run((context) -> assertThat(context).getBean("redisHealthContributor")
				.isInstanceOf(DataRedisHealthIndicator.class));
	}

}
