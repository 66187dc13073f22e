package io.dlock.internal.store.redis;

import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Future;

import io.dlock.internal.store.LockStore.RenewRequest;
import io.dlock.internal.store.RenewResult;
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

	/** Dedicated to {@code WAIT}, which blocks. Present only if there is a barrier. */
	private final @Nullable StatefulRedisConnection<String, String> barrierConnection;

	/** Present only if grants need the acknowledgement of replicas. */
	private final @Nullable ReplicationBarrier replicationBarrier;

	/**
	 * Opens the connections, blocking until they are established.
	 * @param master the server to connect to, or {@code null} for the client's default
	 */
	ServerConnections(StoreTimer timer, RedisClient client, @Nullable SentinelMaster master,
			RedisStoreSettings settings, Duration commandTimeout, NotificationDispatcher dispatcher) {
		super(timer, commandTimeout, () -> connectPubSub(client, master), dispatcher);
		boolean needsAcks = settings.requiredAcks() > 0;
		try {
			if (master != null && (needsAcks || master.needsConfirmation())) {
				// Opened in parallel, as holders must reconnect within the grace period.
				CompletionStage<StatefulRedisConnection<String, String>> opening = client
					.connectAsync(ExactUtf8Codec.INSTANCE, master.uri());
				this.connection = connectAlongside(opening, client, master);
				this.barrierConnection = register(master.connect((uri) -> opening));
			}
			else {
				this.connection = connect(client, master);
				this.barrierConnection = needsAcks ? connect(client, master) : null;
			}
		}
		catch (RuntimeException | Error ex) {
			close();
			throw ex;
		}
		this.replicationBarrier = needsAcks
				? new ReplicationBarrier(timer, Objects.requireNonNull(this.barrierConnection), settings, timeout())
				: null;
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

	/** Opens a connection. If that fails, also closes the one being opened. */
	private StatefulRedisConnection<String, String> connectAlongside(
			CompletionStage<StatefulRedisConnection<String, String>> opening, RedisClient client,
			SentinelMaster master) {
		try {
			return connect(client, master);
		}
		catch (RuntimeException | Error ex) {
			CompletionStage<Void> unused = opening.thenCompose(StatefulRedisConnection::closeAsync);
			throw ex;
		}
	}

	@Override
	void keepAlive() {
		if (this.barrierConnection != null) {
			// Unlike PING, this command needs no additional permission.
			Future<?> unused = this.barrierConnection.async().time();
		}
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
	CompletableFuture<RenewResult> awaitReplication(RenewRequest grant) {
		ReplicationBarrier barrier = Objects.requireNonNull(this.replicationBarrier);
		return sendMonitored(barrier, () -> barrier.await(grant), this::abandonAsUnresponsive);
	}

	RedisAsyncCommands<String, String> barrierCommands() {
		return Objects.requireNonNull(this.barrierConnection).async();
	}

	void abandonAsUnresponsive() {
		abandon("the connection was unresponsive for " + timeout().toMillis() + " ms");
	}

}
