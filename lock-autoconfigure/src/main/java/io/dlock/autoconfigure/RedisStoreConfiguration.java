package io.dlock.autoconfigure;

import java.time.Duration;
import java.util.Objects;

import io.dlock.internal.memory.InMemoryLocks;
import io.dlock.internal.store.LockStore;
import io.dlock.internal.store.redis.RedisLockStore;
import io.dlock.internal.store.redis.RedisStoreSettings;
import io.lettuce.core.RedisClient;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import org.springframework.aop.scope.ScopedObject;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

/**
 * Configures the Redis lock store.
 */
@Configuration(proxyBeanMethods = false)
@ConditionalOnClass({ RedisClient.class, LettuceConnectionFactory.class })
@ConditionalOnMissingBean({ LockStore.class, InMemoryLocks.class })
@Import(RedisConnectionConfiguration.class)
class RedisStoreConfiguration {

	private static final Logger logger = LoggerFactory.getLogger(RedisStoreConfiguration.class);

	@Bean
	ConnectionFactoryPrerequisite dlockConnectionFactoryPrerequisite(ConfigurableApplicationContext context) {
		return new ConnectionFactoryPrerequisite(
				context.getBean(RedisConnectionConfiguration.CONNECTION_FACTORY, LettuceConnectionFactory.class),
				context);
	}

	@Bean
	RedisLockStore dlockLockStore(BeanFactory beans, DlockProperties properties,
			ObjectProvider<RedisConnectionFactory> applications) {
		properties.checkStore(DlockProperties.Store.REDIS);
		LettuceConnectionFactory factory = beans.getBean(RedisConnectionConfiguration.CONNECTION_FACTORY,
				LettuceConnectionFactory.class);
		String description = description(factory);
		logger.info("Storing locks in {}, database {}, with key prefix '{}'", description, factory.getDatabase(),
				properties.keyPrefix());
		return new RedisLockStore(factory,
				new RedisStoreSettings(properties.keyPrefix(), description,
						() -> addressHint(factory, applications.getIfUnique()), properties.replicas().minAcks(),
						properties.replicas().ackTimeout(), subscriptionTestInterval(properties.ttl())));
	}

	/**
	 * Returns a quarter of the TTL, but between 250 ms and 2.5 seconds. Noticing a broken
	 * subscription takes up to two intervals.
	 */
	private static Duration subscriptionTestInterval(Duration ttl) {
		return Duration.ofMillis(Math.min(Math.max(ttl.toMillis() / 4, 250), 2500));
	}

	/**
	 * Returns a hint for connection errors if dlock's address differs from the
	 * application's, or an empty string.
	 */
	private static String addressHint(LettuceConnectionFactory factory, @Nullable RedisConnectionFactory application) {
		RedisConfiguration configuration = RedisConnectionConfiguration.configuration(factory);
		// Without a dlock address, both factories share one configuration instance. A
		// scoped bean is skipped because its scope may not be active.
		if (application instanceof LettuceConnectionFactory lettuce && !(lettuce instanceof ScopedObject)
				&& RedisConnectionConfiguration.configuration(lettuce) != configuration) {
			return ". dlock connects to " + describeConnection(factory) + ", and the application to "
					+ describeConnection(lettuce)
					+ ", with different client settings. To use the application's connection settings, remove the dlock.* address";
		}
		return "";
	}

	private static String describeConnection(LettuceConnectionFactory factory) {
		String user = RedisConfiguration.getUsernameOrElse(RedisConnectionConfiguration.configuration(factory),
				() -> null);
		return "%s, database %d, as user %s, with%s TLS".formatted(description(factory), factory.getDatabase(),
				Objects.requireNonNullElse(user, "default"), factory.isUseSsl() ? "" : "out");
	}

	private static String description(LettuceConnectionFactory factory) {
		RedisSentinelConfiguration sentinels = factory.getSentinelConfiguration();
		if (factory.getClusterConfiguration() != null) {
			return "Redis Cluster at " + factory.getClusterConfiguration().getClusterNodes();
		}
		if (factory.getSocketConfiguration() != null) {
			return "Redis at " + factory.getSocketConfiguration().getSocket();
		}
		if (sentinels == null) {
			return "Redis at " + RedisAddress.hostAndPort(factory.getHostName(), factory.getPort());
		}
		return "Redis master %s (sentinels: %s)".formatted(sentinels.getMaster(), sentinels.getSentinels());
	}

}
