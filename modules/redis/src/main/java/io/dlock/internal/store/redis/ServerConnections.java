package io.dlock.internal.store.redis;

import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;

import io.dlock.internal.store.LockStore.RenewRequest;
import io.dlock.internal.store.StoreTimer;
import io.lettuce.core.RedisChannelHandler;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisConnectionStateListener;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.api.async.RedisAsyncCommands;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;
import org.jspecify.annotations.Nullable;

/**
 * The connections to a standalone server or a Sentinel master. If one of them is closed
 * or unresponsive, all are abandoned, because Lettuce would reconnect each one separately
 * and possibly to a different server.
 */
final class ServerConnections extends ConnectionSet {

	private final StatefulRedisConnection<String, String> connection;

	/** Present only if grants need the acknowledgement of replicas. */
	private final @Nullable ReplicationBarrier replicationBarrier;

	/**
	 * Opens the connections, blocking until they are established.
	 * @param master the server to connect to, or {@code null} for the client's default
	 */
	ServerConnections(StoreTimer timer, RedisClient client, @Nullable SentinelMaster master,
			RedisStoreSettings settings, Duration commandTimeout, NotificationDispatcher dispatcher) {
		super(timer, commandTimeout, () -> connectPubSub(client, master), dispatcher);
		try {
			this.connection = connect(client, master);
			this.replicationBarrier = (settings.minAcks() > 0)
					? new ReplicationBarrier(timer, connect(client, master), settings, timeout()) : null;
		}
		catch (RuntimeException | Error ex) {
			close();
			throw ex;
		}
		if (master != null) {
			CompletableFuture<Void> unused = master.replaced().thenAccept(this::abandon);
		}
		addListener(new RedisConnectionStateListener() {

			@Override
			public void onRedisDisconnected(RedisChannelHandler<?, ?> disconnected) {
				connectionClosed();
			}

		});
	}

	private static StatefulRedisPubSubConnection<String, String> connectPubSub(RedisClient client,
			@Nullable SentinelMaster master) {
		return (master != null) ? master.connect((uri) -> client.connectPubSubAsync(StringCodec.UTF8, uri))
				: client.connectPubSub(StringCodec.UTF8);
	}

	private StatefulRedisConnection<String, String> connect(RedisClient client, @Nullable SentinelMaster master) {
		return register((master != null) ? master.connect((uri) -> client.connectAsync(ExactUtf8Codec.INSTANCE, uri))
				: client.connect(ExactUtf8Codec.INSTANCE));
	}

	@Override
	void connectionClosed() {
		abandon("a connection was closed");
	}

	@Override
	List<CompletableFuture<RedisAsyncCommands<String, String>>> masterCommands() {
		return List.of(CompletableFuture.completedFuture(this.connection.async()));
	}

	@Override
	CompletableFuture<List<Object>> send(LockScript script, String[] keys, String... arguments) {
		return sendMonitored(this.connection, () -> withTimeout(script.run(this.connection.async(), keys, arguments)),
				this::abandonAsUnresponsive);
	}

	@Override
	CompletableFuture<Void> awaitReplication(RenewRequest grant) {
		ReplicationBarrier barrier = Objects.requireNonNull(this.replicationBarrier);
		return sendMonitored(barrier, () -> barrier.await(grant), this::abandonAsUnresponsive);
	}

	private void abandonAsUnresponsive() {
		abandon("the connection was unresponsive for " + timeout().toMillis() + " ms");
	}

}
