package io.dlock.internal.lifecycle;

import io.dlock.LockRegistryClosedException;
import io.dlock.internal.store.redis.client.DedicatedConnectionFactory;

import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

/**
 * Requires a running connection factory. Spring stops connection factories before it
 * destroys the first bean, so only dlock's own factory serves destruction callbacks.
 */
public record ConnectionFactoryPrerequisite(String beanName, LettuceConnectionFactory factory,
		ConfigurableApplicationContext context) implements StorePrerequisite {

	@Override
	public void prepare() {
		if (this.factory instanceof DedicatedConnectionFactory own) {
			own.start(); // The context may have been paused before it was closed.
		}
		else if (this.context.isClosed()) {
			throw new LockRegistryClosedException(("Locks are no longer available because the application defines the"
					+ " bean '%s', which Spring stops before it destroys beans. Acquire the lock in a ContextClosedEvent"
					+ " listener, or replace that bean with dlock.* properties or DlockRedisConnectionDetails")
				.formatted(this.beanName));
		}
		else if (!this.factory.isRunning()) {
			throw new IllegalStateException(("Locks are not available because the bean '%s' has not been started."
					+ " Leave its earlyStartup and autoStartup properties enabled")
				.formatted(this.beanName));
		}
	}

	@Override
	public boolean lastsUntilDestruction() {
		return this.factory instanceof DedicatedConnectionFactory;
	}

}
