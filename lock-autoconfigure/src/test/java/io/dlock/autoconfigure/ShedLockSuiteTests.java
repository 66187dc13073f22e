package io.dlock.autoconfigure;

import java.time.Duration;
import java.util.List;

import io.dlock.internal.core.DefaultLockRegistry;
import io.dlock.internal.core.RegistrySettings;
import io.dlock.internal.lifecycle.LockEngine;
import io.dlock.internal.store.redis.RedisLockStore;
import io.dlock.internal.store.redis.RedisStoreSettings;
import io.dlock.testing.RedisServer;
import io.dlock.testing.TestConnectionFactories;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.test.support.AbstractLockProviderIntegrationTest;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;

import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Runs ShedLock's published test suite against dlock's {@link LockProvider}.
 */
@Tag("slow")
@Tag("oldest")
class ShedLockSuiteTests extends AbstractLockProviderIntegrationTest {

	private final RedisServer server = RedisServer.start();

	private final LettuceConnectionFactory factory = TestConnectionFactories.to(this.server);

	private final DefaultLockRegistry locks = new DefaultLockRegistry(
			new RedisLockStore(this.factory,
					new RedisStoreSettings("dlock:", "Redis", () -> "", Duration.ofSeconds(10), null,
							Duration.ofMillis(500), Duration.ofHours(1))),
			new RegistrySettings("shedlock", Duration.ofSeconds(10), Duration.ofSeconds(30)), List.of());

	@BeforeEach
	void start() {
		this.locks.start();
	}

	@AfterEach
	void stop() {
		this.locks.stop(Duration.ZERO, Duration.ofSeconds(5));
		this.factory.destroy();
		this.server.close();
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
