package io.dlock.autoconfigure;

import io.dlock.LockRegistry;
import io.dlock.internal.testsupport.InMemoryLocks;
import org.junit.jupiter.api.RepeatedTest;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.context.annotation.Configuration;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests for {@code dlock.store=memory} in a Spring test.
 */
@SpringBootTest(properties = { "dlock.store=memory", "dlock.leader-election.keys=adm" })
class TestModeTests {

	@Autowired
	private InMemoryLocks locks;

	@Autowired
	private LockRegistry registry;

	@RepeatedTest(2)
	void locksAreResetAfterEachTest() {
		assertThat(this.registry.obtain("here").tryLock()).isTrue();
		this.locks.holdElsewhere("elsewhere");
		this.locks.setAvailable(false);
	}

	@RepeatedTest(2)
	void electionsAreRejoinedAfterEachTest() {
		await().until(() -> this.registry.holder("adm").isPresent());
		assertThat(this.registry.leases()).hasSize(1);
	}

	@Configuration(proxyBeanMethods = false)
	@ImportAutoConfiguration(DlockAutoConfiguration.class)
	static class Application {

	}

}
