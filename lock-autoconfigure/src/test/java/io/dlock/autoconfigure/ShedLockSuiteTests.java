package io.dlock.autoconfigure;

import java.time.Duration;
import java.util.List;

import io.dlock.internal.core.DefaultLockRegistry;
import io.dlock.internal.core.RegistrySettings;
import io.dlock.internal.lifecycle.LockEngine;
import io.dlock.internal.store.redis.RedisStoreFixture;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.test.support.AbstractLockProviderIntegrationTest;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.RegisterExtension;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Runs ShedLock's published test suite against dlock's {@link LockProvider}.
 */
@Tag("slow")
class ShedLockSuiteTests extends AbstractLockProviderIntegrationTest {

	@RegisterExtension
	static final RedisStoreFixture REDIS = new RedisStoreFixture();

	private final DefaultLockRegistry locks = new DefaultLockRegistry(REDIS.newStore(),
			new RegistrySettings("shedlock", Duration.ofSeconds(10), Duration.ofSeconds(30)), List.of());

	@BeforeEach
	void start() {
		this.locks.start();
	}

	@AfterEach
	void stop() {
		this.locks.stop(Duration.ZERO, Duration.ofSeconds(5));
	}

	@Override
	protected LockProvider getLockProvider() {
		return new DlockShedLockAutoConfiguration().dlockLockProvider(new LockEngine(this.locks));
	}

	@Override
	protected void assertUnlocked(String name) {
		assertThat(this.locks.holder(name)).isEmpty();
	}

	@Override
	protected void assertLocked(String name) {
		assertThat(this.locks.holder(name)).isPresent();
	}

}
