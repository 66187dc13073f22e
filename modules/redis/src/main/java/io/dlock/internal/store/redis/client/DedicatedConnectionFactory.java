package io.dlock.internal.store.redis.client;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ForkJoinTask;

import io.dlock.internal.store.Blocking;
import io.dlock.internal.store.StoreTimer;
import io.lettuce.core.AbstractRedisClient;

import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

/**
 * dlock's own connection factory. It keeps its connections until it is destroyed, unless
 * the context is only paused.
 * <p>
 * Lettuce limits a handshake with the timeout of its URI, which Spring Data sets to the
 * command timeout. This factory therefore creates its client from a configuration that
 * has the connect timeout instead.
 */
public final class DedicatedConnectionFactory extends LettuceConnectionFactory {

	private final RotatingCredentials credentials;

	private final LettuceClientConfiguration handshake;

	private final ConfigurableApplicationContext context;

	public DedicatedConnectionFactory(RotatingCredentials credentials, LettuceClientConfiguration client,
			LettuceClientConfiguration handshake, ConfigurableApplicationContext context) {
		super(credentials.initial().redis(), client);
		this.credentials = credentials;
		this.handshake = handshake;
		this.context = context;
	}

	/** Sets the executor for credential warnings, which must not block a handshake. */
	public void setLogExecutor(Executor logExecutor) {
		this.credentials.setLogExecutor(logExecutor);
	}

	@Override
	protected AbstractRedisClient createClient() {
		this.credentials.clientCreated();
		return new LettuceConnectionFactory(this.credentials.initial().redis(), this.handshake) {

			AbstractRedisClient client() {
				return createClient();
			}

		}.client();
	}

	/** Lettuce blocks on a future here, which could run a pool worker's queued tasks. */
	@Override
	public void stop() {
		if (!ForkJoinTask.inForkJoinPool()) {
			super.stop();
			return;
		}
		Blocking
			.join(CompletableFuture.runAsync(super::stop, (task) -> StoreTimer.newThread("dlock-stop", task).start()));
	}

	@Override
	public void stop(Runnable callback) {
		if (!this.context.isClosed()) {
			stop();
		}
		callback.run();
	}

}
