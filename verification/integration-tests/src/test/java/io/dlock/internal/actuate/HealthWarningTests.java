package io.dlock.internal.actuate;

import java.time.Duration;
import java.util.List;

import io.dlock.internal.core.DefaultLockRegistry;
import io.dlock.internal.core.RegistrySettings;
import io.dlock.internal.store.memory.InMemoryLockStore;
import org.junit.jupiter.api.Test;

import org.springframework.boot.health.contributor.Health;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.BDDMockito.given;
import static org.mockito.Mockito.spy;

/**
 * Tests for the warning in the details of {@link LockHealthIndicator}.
 */
class HealthWarningTests {

	@Test
	void warningOfStoreIsShownWithoutChangingStatus() {
		InMemoryLockStore store = spy(new InMemoryLockStore(System::nanoTime));
		given(store.warning()).willReturn("one more fault");
		DefaultLockRegistry registry = new DefaultLockRegistry(store,
				new RegistrySettings("test", Duration.ofHours(1), Duration.ofSeconds(2)), List.of());
		registry.start();
		try {
			assertThat(new LockHealthIndicator(() -> registry).health())
				.isEqualTo(Health.up().withDetail("warning", "one more fault").build());
		}
		finally {
			registry.stop(Duration.ZERO, Duration.ofSeconds(1));
		}
	}

}
