package io.dlock.internal.actuate;

import java.time.Duration;
import java.time.Instant;
import java.util.Map;

import io.dlock.internal.core.InternalRegistry;

/**
 * The health of the lock store, determined without contacting it. This type does not use
 * Spring Boot's health API, which is in different packages in versions 3 and 4.
 *
 * @param status the code of the health status
 * @param details the details of the status
 */
public record LockHealth(String status, Map<String, ?> details) {

	private static final Duration INITIAL_CONNECT_TIMEOUT = Duration.ofSeconds(10);

	/**
	 * Determines the current health, waiting for the first connection attempt if
	 * necessary. In WebFlux, Spring Boot invokes blocking indicators off the event loop.
	 * @param registry the registry
	 * @return {@code OUT_OF_SERVICE} until the store has responded once, and then
	 * {@code UP} or {@code DOWN}
	 */
	public static LockHealth of(InternalRegistry registry) {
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
		if (unavailableSince == null) {
			return new LockHealth("UP", Map.of());
		}
		return new LockHealth("DOWN",
				Map.of("unavailableSince", unavailableSince, "leasesAtRisk", registry.leases().size()));
	}

	private static LockHealth outOfService(String reason) {
		return new LockHealth("OUT_OF_SERVICE", Map.of("reason", reason));
	}

}
