package io.dlock.internal.store.redis;

import java.time.Duration;
import java.util.function.Consumer;

import io.dlock.internal.store.LockStore;
import io.lettuce.core.AbstractRedisClient;
import io.lettuce.core.RedisClient;
import io.lettuce.core.cluster.RedisClusterClient;
import org.jspecify.annotations.Nullable;

import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

/**
 * The steps of a {@link RedisConnector} that depend on the topology. The connector's
 * thread calls the steps of an attempt in the order in which they are declared.
 */
sealed interface ConnectionStrategy
		permits ConnectionStrategy.Standalone, ConnectionStrategy.Cluster, FailoverCoordinator {

	/** The maximum time from the start of a failed attempt to the start of the next. */
	Duration RETRY_INTERVAL = Duration.ofMillis(100);

	static ConnectionStrategy of(LettuceConnectionFactory factory, RedisStoreContext context) {
		if (factory.isRedisSentinelAware()) {
			return new FailoverCoordinator(factory, context);
		}
		return factory.isClusterAware() ? new Cluster() : new Standalone();
	}

	default void start() {
	}

	default void stop(Duration timeout) throws InterruptedException {
	}

	default Duration retryInterval() {
		return RETRY_INTERVAL;
	}

	/** Records a write that must be replayed after a failover. */
	default void recordForReplay(Consumer<FailoverRecovery> write) {
	}

	/** See {@link LockStore#warning()}. */
	default @Nullable String warning() {
		return null;
	}

	// The steps of an attempt

	/** Waits until it is known which server to connect to. */
	default void awaitMaster() throws InterruptedException {
	}

	ConnectionSet open(AbstractRedisClient client, RedisStoreContext context);

	/** Called before the connections send their first script. */
	default void watch(ConnectionSet connections) {
	}

	/** Returns whether the attempt must wait until its server accepts writes. */
	default boolean needsWritableServer() {
		return true;
	}

	/** Called before the connections are used. */
	default void prepare(ConnectionSet connections) {
	}

	/** Called once the holders have been told to renew their locks. */
	default void complete(ConnectionSet connections) {
	}

	/**
	 * Returns a failure that names a cause which only this topology has, or null.
	 * @param opened whether the connections had been opened
	 */
	default @Nullable Throwable translate(Throwable failure, boolean opened) {
		return null;
	}

	/** Called if the connections could not be opened, or were lost immediately. */
	default void connectionFailed() {
	}

	final class Standalone implements ConnectionStrategy {

		@Override
		public ConnectionSet open(AbstractRedisClient client, RedisStoreContext context) {
			ServerConnections server = new ServerConnections(context, (RedisClient) client, null);
			if (context.confirmation().enabled()) {
				server.setBarrier(new StandaloneBarrier(server, context.confirmation()));
			}
			return server;
		}

	}

	final class Cluster implements ConnectionStrategy {

		/** Longer, because Lettuce logs every node that it cannot reach. */
		@Override
		public Duration retryInterval() {
			return Duration.ofSeconds(1);
		}

		@Override
		public ConnectionSet open(AbstractRedisClient client, RedisStoreContext context) {
			ClusterConnections cluster = new ClusterConnections(context, (RedisClusterClient) client);
			cluster.maintain();
			return cluster;
		}

		/** One master that rejects writes must not block the others. */
		@Override
		public boolean needsWritableServer() {
			return false;
		}

	}

}
