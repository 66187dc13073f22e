package io.dlock.autoconfigure;

import org.jspecify.annotations.Nullable;

import org.springframework.boot.autoconfigure.service.connection.ConnectionDetails;
import org.springframework.boot.ssl.SslBundle;
import org.springframework.data.redis.connection.RedisClusterConfiguration;
import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.lettuce.RedisCredentialsProviderFactory;

/**
 * Details required to connect to the Redis deployment that stores the locks. A bean of
 * this type takes precedence over the {@code dlock.*} properties for the address,
 * credentials and TLS. Its methods are called during startup and again, on a background
 * thread, for each connection attempt, so they must be thread-safe. If they throw an
 * exception or take longer than 100 milliseconds, the attempt uses their previous
 * results. The address and whether TLS is used are fixed at startup.
 *
 * @since 0.1.0
 */
@FunctionalInterface
public interface DlockRedisConnectionDetails extends ConnectionDetails {

	/**
	 * Returns the address, database index and credentials.
	 * @return a {@link RedisStandaloneConfiguration}, {@link RedisSentinelConfiguration}
	 * or {@link RedisClusterConfiguration}
	 */
	RedisConfiguration getRedisConfiguration();

	/**
	 * Returns the SSL bundle to use for the connection.
	 * @return the bundle, or {@code null} to connect without TLS
	 */
	default @Nullable SslBundle getSslBundle() {
		return null;
	}

	/**
	 * Returns a source of rotating credentials, such as a cloud provider's access tokens.
	 * dlock keeps the providers that it has created while this method returns the same
	 * factory and the configured credentials are unchanged.
	 * @return the factory, or {@code null} to use the credentials from
	 * {@link #getRedisConfiguration()}
	 */
	default @Nullable RedisCredentialsProviderFactory getCredentialsProviderFactory() {
		return null;
	}

}
