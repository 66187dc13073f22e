package io.dlock.internal.actuate;

import java.time.Duration;
import java.time.Instant;
import java.util.function.Supplier;

import io.dlock.internal.core.InternalRegistry;

import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;

/**
 * Reports the health of the lock store without contacting it. The status is
 * {@code OUT_OF_SERVICE} until the store has responded once, and then {@code UP} or
 * {@code DOWN}. This class is thread-safe.
 */
public final class LockHealthIndicator implements HealthIndicator {

	private static final Duration INITIAL_CONNECT_TIMEOUT = Duration.ofSeconds(10);

	private final Supplier<InternalRegistry> registry;

	public LockHealthIndicator(Supplier<InternalRegistry> registry) {
		this.registry = registry;
	}

	/**
	 * Waits for the first connection attempt if necessary. In WebFlux, Spring Boot
	 * invokes blocking indicators off the event loop.
	 */
	@Override
	public Health health() {
		InternalRegistry registry = this.registry.get();
		try {
			registry.awaitInitialConnect(INITIAL_CONNECT_TIMEOUT);
		}
		catch (InterruptedException ex) {
			Thread.currentThread().interrupt();
		}
		if (!registry.isRunning()) {
			return outOfService("The lock registry is not running");
		}
		if (!registry.isReady()) {
			String reason = registry.describe(0).unavailableReason();
			return outOfService((reason != null) ? reason : "The lock store has not responded yet");
		}
		Instant unavailableSince = registry.describe(0).unavailableSince();
		String warning = registry.storeWarning();
		Health.Builder health = (warning != null) ? Health.up().withDetail("warning", warning) : Health.up();
		if (unavailableSince == null) {
			return health.build();
		}
		return health.down()
			.withDetail("unavailableSince", unavailableSince)
			.withDetail("leasesAtRisk", registry.leases().size())
			.build();
	}

	private static Health outOfService(String reason) {
		return Health.outOfService().withDetail("reason", reason).build();
	}

}
