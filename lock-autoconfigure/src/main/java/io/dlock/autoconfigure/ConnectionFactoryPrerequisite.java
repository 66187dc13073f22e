package io.dlock.autoconfigure;

import io.dlock.LockRegistryClosedException;
import org.jspecify.annotations.Nullable;

import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationContextAware;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

/**
 * Requires a running connection factory. Spring stops connection factories before it
 * destroys the first bean, so only dlock's own factory serves destruction callbacks.
 */
record ConnectionFactoryPrerequisite(LettuceConnectionFactory factory,
		ConfigurableApplicationContext context) implements StorePrerequisite {

	@Override
	public void prepare() {
		if (this.factory instanceof LateStoppingConnectionFactory own) {
			own.start(); // The context may have been paused before it was closed.
		}
		else if (this.context.isClosed()) {
			throw new LockRegistryClosedException(("Locks are no longer available because the application defines the"
					+ " bean '%s', which Spring stops before it destroys beans. Acquire the lock in a ContextClosedEvent"
					+ " listener, or replace that bean with dlock.* properties or DlockConnectionDetails")
				.formatted(RedisConnectionConfiguration.CONNECTION_FACTORY));
		}
		else if (!this.factory.isRunning()) {
			throw new IllegalStateException(("Locks are not available because the bean '%s' has not been started."
					+ " Leave its earlyStartup and autoStartup properties enabled")
				.formatted(RedisConnectionConfiguration.CONNECTION_FACTORY));
		}
	}

	@Override
	public boolean lastsUntilDestruction() {
		return this.factory instanceof LateStoppingConnectionFactory;
	}

	/**
	 * A factory that keeps its connections until it is destroyed, unless the context is
	 * only paused.
	 */
	static class LateStoppingConnectionFactory extends LettuceConnectionFactory implements ApplicationContextAware {

		private volatile @Nullable ApplicationContext context;

		LateStoppingConnectionFactory(RedisConfiguration redis, LettuceClientConfiguration client) {
			super(redis, client);
		}

		@Override
		public void setApplicationContext(ApplicationContext context) {
			this.context = context;
		}

		@Override
		public void stop(Runnable callback) {
			boolean closing = this.context instanceof ConfigurableApplicationContext configurable
					&& configurable.isClosed();
			if (!closing) {
				stop();
			}
			callback.run();
		}

	}

}
