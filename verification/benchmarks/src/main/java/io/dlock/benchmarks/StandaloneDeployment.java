package io.dlock.benchmarks;

import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;

import net.javacrumbs.shedlock.provider.redis.spring.RedisLockProvider;
import org.redisson.config.Config;

import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.integration.redis.util.RedisLockRegistry;
import org.springframework.integration.redis.util.RedisLockRegistry.RedisLockType;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;

/**
 * A Redis server without replicas.
 */
final class StandaloneDeployment implements RedisDeployment {

	private final RedisServer server;

	/**
	 * Starts the server.
	 * @param delayMicros the time to add to each round trip, or 0 to connect directly
	 * @param options further command-line arguments
	 */
	StandaloneDeployment(int delayMicros, String... options) throws IOException {
		this.server = new RedisServer(delayMicros, options);
	}

	@Override
	public List<RedisServer> masters() {
		return List.of(this.server);
	}

	@Override
	public int replicas() {
		return 0;
	}

	@Override
	public Map<String, Object> properties() {
		return Map.of("dlock.store", "redis", "dlock.host", "127.0.0.1", "dlock.port", this.server.port());
	}

	@Override
	public void configure(Config redisson) {
		redisson.useSingleServer().setAddress("redis://127.0.0.1:" + this.server.port());
	}

	@Override
	public Map<String, Supplier<LockClient>> peers() {
		Map<String, Supplier<LockClient>> peers = RedisDeployment.super.peers();
		peers.put("Spring Integration", () -> connectSpringIntegration(false));
		peers.put("Spring Integration, pub/sub", () -> connectSpringIntegration(true));
		peers.put("ShedLock", () -> {
			LettuceConnectionFactory redis = connectionFactory();
			return LockClient.of(new RedisLockProvider(redis), redis::destroy);
		});
		return peers;
	}

	/** By default, the registry polls and does not renew. The pub/sub variant renews. */
	private LockClient connectSpringIntegration(boolean pubSub) {
		LettuceConnectionFactory redis = connectionFactory();
		ThreadPoolTaskScheduler scheduler = new ThreadPoolTaskScheduler();
		scheduler.setErrorHandler((ex) -> {
			// Expected, because unlock() interrupts a renewal that is in progress.
		});
		scheduler.afterPropertiesSet();
		RedisLockRegistry registry = new RedisLockRegistry(redis, pubSub ? "notifying" : "polling", TTL);
		if (pubSub) {
			registry.setRedisLockType(RedisLockType.PUB_SUB_LOCK);
			registry.setRenewalTaskScheduler(scheduler);
		}
		return new LockClient(registry::obtain, () -> {
			registry.destroy();
			scheduler.destroy();
			redis.destroy();
		});
	}

	private LettuceConnectionFactory connectionFactory() {
		LettuceConnectionFactory factory = new LettuceConnectionFactory("127.0.0.1", this.server.port());
		factory.afterPropertiesSet();
		factory.start();
		return factory;
	}

	@Override
	public void setDelayEnabled(boolean enabled) {
		this.server.setDelayEnabled(enabled);
	}

	@Override
	public void close() {
		this.server.close();
	}

}
