package io.dlock.benchmarks;

import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;

import io.dlock.LockRegistry;
import io.lettuce.core.RedisClient;
import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.SetArgs;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.api.async.RedisAsyncCommands;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.provider.redis.spring.RedisLockProvider;
import org.redisson.Redisson;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;

import org.springframework.boot.SpringBootConfiguration;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.integration.redis.util.RedisLockRegistry;
import org.springframework.integration.redis.util.RedisLockRegistry.RedisLockType;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;

/**
 * The libraries under comparison. All use the same TTL and otherwise their default
 * settings.
 */
public enum Library {

	DLOCK("dlock"), REDISSON("Redisson"), REDISSON_FAIR("Redisson, fair lock"),

	/** Polls for a held lock and does not renew. */
	SPRING_INTEGRATION("Spring Integration"),

	/** Waits for a notification and renews. */
	SPRING_INTEGRATION_PUB_SUB("Spring Integration, pub/sub"),

	/** Cannot wait for a held lock. */
	SHEDLOCK("ShedLock"),

	/** The baseline: the cheapest possible Redis lock, without waiting or renewal. */
	SET_NX("SET NX");

	static final Duration TTL = Duration.ofSeconds(10);

	private static final String HOST = "127.0.0.1";

	private static final String COMPARE_AND_DELETE = """
			return redis.call('get', KEYS[1]) == ARGV[1] and redis.call('del', KEYS[1]) or 0""";

	final String title;

	Library(String title) {
		this.title = title;
	}

	LockClient connect(int port) {
		return switch (this) {
			case DLOCK -> dlock(port);
			case REDISSON -> redisson(port, false);
			case REDISSON_FAIR -> redisson(port, true);
			case SPRING_INTEGRATION -> springIntegration(port, false);
			case SPRING_INTEGRATION_PUB_SUB -> springIntegration(port, true);
			case SHEDLOCK -> shedLock(port);
			case SET_NX -> setNx(port);
		};
	}

	private static LockClient dlock(int port) {
		ConfigurableApplicationContext context = startDlock(port);
		return new LockClient(context.getBean(LockRegistry.class)::obtain, context::close);
	}

	static ConfigurableApplicationContext startDlock(int port) {
		return startDlock(Map.of("dlock.host", HOST, "dlock.port", port));
	}

	static ConfigurableApplicationContext startDlock(Map<String, Object> properties) {
		return new SpringApplicationBuilder(Application.class).web(WebApplicationType.NONE)
			.properties(properties)
			.run("--spring.main.banner-mode=off", "--dlock.store=redis",
					"--spring.autoconfigure.exclude=" + DataSourceAutoConfiguration.class.getName(),
					"--dlock.ttl=" + TTL.toMillis() + "ms");
	}

	static ConfigurableApplicationContext startDlockOnDatabase(Map<String, Object> properties) {
		return new SpringApplicationBuilder(Application.class).web(WebApplicationType.NONE)
			.properties(properties)
			.run("--spring.main.banner-mode=off", "--dlock.store=jdbc");
	}

	private static LockClient redisson(int port, boolean fair) {
		RedissonClient client = startRedisson(port);
		return new LockClient(fair ? client::getFairLock : client::getLock, client::shutdown);
	}

	static RedissonClient startRedisson(int port) {
		Config config = new Config();
		config.setLockWatchdogTimeout(TTL.toMillis());
		config.useSingleServer().setAddress("redis://" + HOST + ":" + port);
		return Redisson.create(config);
	}

	private static LockClient springIntegration(int port, boolean pubSub) {
		LettuceConnectionFactory redis = connectionFactory(port);
		ThreadPoolTaskScheduler scheduler = new ThreadPoolTaskScheduler();
		scheduler.setErrorHandler((ex) -> {
			// Expected, because unlock() interrupts a renewal that is in progress.
		});
		scheduler.afterPropertiesSet();
		RedisLockRegistry registry = new RedisLockRegistry(redis, "locks", TTL);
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

	private static LockClient shedLock(int port) {
		LettuceConnectionFactory redis = connectionFactory(port);
		RedisLockProvider provider = new RedisLockProvider(redis);
		Map<String, SimpleLock> held = new ConcurrentHashMap<>();
		return new LockClient((key) -> {
			LockConfiguration configuration = new LockConfiguration(Instant.now(), key, TTL, Duration.ZERO);
			held.put(key, provider.lock(configuration).orElseThrow());
		}, (key) -> Objects.requireNonNull(held.remove(key)).unlock(), redis::destroy);
	}

	private static LockClient setNx(int port) {
		RedisClient client = RedisClient.create("redis://" + HOST + ":" + port);
		StatefulRedisConnection<String, String> connection = client.connect();
		String script = connection.sync().scriptLoad(COMPARE_AND_DELETE);
		RedisAsyncCommands<String, String> redis = connection.async();
		LockClient.Action acquire = (key) -> {
			String reply = redis.set(key, holder(), SetArgs.Builder.nx().px(TTL)).get();
			assertSucceeded("OK".equals(reply));
		};
		LockClient.Action release = (key) -> {
			long deleted = redis.<Long>evalsha(script, ScriptOutputType.INTEGER, new String[] { key }, holder()).get();
			assertSucceeded(deleted == 1);
		};
		return new LockClient(acquire, release, client::shutdown);
	}

	private static String holder() {
		return Thread.currentThread().getName();
	}

	private static void assertSucceeded(boolean success) {
		if (!success) {
			throw new IllegalStateException("Another thread holds the lock");
		}
	}

	private static LettuceConnectionFactory connectionFactory(int port) {
		LettuceConnectionFactory factory = new LettuceConnectionFactory(HOST, port);
		factory.afterPropertiesSet();
		factory.start();
		return factory;
	}

	@SpringBootConfiguration(proxyBeanMethods = false)
	@EnableAutoConfiguration
	static class Application {

	}

}
