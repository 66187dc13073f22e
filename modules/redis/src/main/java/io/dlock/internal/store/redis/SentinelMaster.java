package io.dlock.internal.store.redis;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.function.Function;

import io.dlock.internal.store.redis.sentinel.MasterConfiguration;
import io.lettuce.core.RedisConnectionException;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.StatefulConnection;

/**
 * Opens connections to a master until the sentinels replace it. An attempt to reach a
 * dead host would otherwise delay the failover by the connect timeout.
 *
 * @param configuration the master as the sentinels reported it
 * @param uri the address and the client settings
 * @param replaced completes with a description when the sentinels report another master
 * @param needsConfirmation whether its grants pass through a {@link ConfirmationBarrier}
 */
record SentinelMaster(MasterConfiguration configuration, RedisURI uri, CompletableFuture<String> replaced,
		boolean needsConfirmation) {

	/** Blocks until a connection is open, and fails early if this master is replaced. */
	<C extends StatefulConnection<String, String>> C connect(Function<RedisURI, CompletionStage<C>> connector) {
		CompletableFuture<C> connection = connector.apply(this.uri).toCompletableFuture();
		try {
			CompletableFuture.anyOf(connection, this.replaced).get();
			if (connection.isDone()) {
				return connection.get();
			}
		}
		catch (ExecutionException ex) {
			throw new CompletionException(ex.getCause());
		}
		catch (InterruptedException ex) {
			Thread.currentThread().interrupt();
		}
		// Lettuce continues the attempt, which may still succeed.
		CompletableFuture<Void> unused = connection.thenCompose(StatefulConnection::closeAsync);
		throw new RedisConnectionException(this.replaced.getNow("the connection attempt timed out"));
	}

}
