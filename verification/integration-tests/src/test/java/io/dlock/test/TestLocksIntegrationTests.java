package io.dlock.test;

import java.util.concurrent.CompletableFuture;

import io.dlock.DistributedLock;
import io.dlock.Lease;
import io.dlock.LockRegistry;
import io.dlock.autoconfigure.DlockAutoConfiguration;
import io.dlock.testing.ThreadPerTask;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration;
import org.springframework.boot.jdbc.autoconfigure.DataSourceTransactionManagerAutoConfiguration;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Configuration;
import org.springframework.transaction.annotation.Transactional;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests for {@link TestLocksConfiguration} and {@link TestLocksTestExecutionListener}.
 */
@SpringBootTest(
		properties = { "dlock.store=memory", "dlock.leader-election.keys=leader", "spring.autoconfigure.exclude=" })
@Tag("slow")
class TestLocksIntegrationTests {

	@Autowired
	private TestLocks locks;

	@Autowired
	private LockRegistry registry;

	@Test
	void beanControlsRegistryOfApplication() {
		assertThat(this.locks.registry()).isSameAs(this.registry);
	}

	@Test
	void beanIsDefinedWhenSliceImportsOnlyDlockAutoConfiguration() {
		new ApplicationContextRunner().withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class))
			.withPropertyValues("dlock.store=memory")
			.run((context) -> assertThat(context).hasSingleBean(TestLocks.class));
	}

	@Test
	void beanIsNotDefinedForOtherStores() {
		new ApplicationContextRunner().withUserConfiguration(Application.class)
			.withPropertyValues("dlock.store=jdbc")
			.run((context) -> assertThat(context).hasSingleBean(LockRegistry.class).doesNotHaveBean(TestLocks.class));
	}

	@Test
	void expireTakesConfiguredTtlIntoAccount() {
		new ApplicationContextRunner().withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class))
			.withPropertyValues("dlock.store=memory", "dlock.ttl=5m")
			.run((context) -> {
				Lease lease = context.getBean(LockRegistry.class).obtain("orders").acquire();
				context.getBean(TestLocks.class).expire("orders");
				assertThat(lease.isValid()).isFalse();
			});
	}

	@RepeatedTest(2)
	void locksAreResetAfterEachTest() {
		assertThat(this.registry.obtain("local").tryAcquire()).isPresent();
		assertThat(this.registry.holder("remote")).isEmpty();
		this.locks.holdElsewhere("remote");
		this.locks.setStoreAvailable(false);
	}

	@RepeatedTest(2)
	void configuredElectionIsRejoinedAfterEachTest() {
		await().until(() -> this.registry.holder("leader").isPresent());
		this.registry.joinElection("leader").close();
	}

	@Test
	@Transactional
	void testTransactionDoesNotRetainLocks() {
		DistributedLock lock = this.registry.obtain("orders");
		lock.run(() -> {
		});
		assertThat(CompletableFuture.supplyAsync(lock::tryAcquire, ThreadPerTask.EXECUTOR).join()).isPresent();
	}

	@Configuration(proxyBeanMethods = false)
	@ImportAutoConfiguration({ DlockAutoConfiguration.class, DataSourceAutoConfiguration.class,
			DataSourceTransactionManagerAutoConfiguration.class })
	static class Application {

	}

}
