package io.dlock.internal.store.redis.client;

import java.time.Duration;
import java.util.Objects;

import io.dlock.internal.store.redis.client.RotatingCredentials.Settings;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.SslOptions;
import io.lettuce.core.TimeoutOptions;
import io.lettuce.core.TimeoutOptions.TimeoutSource;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.IntegerOutput;
import io.lettuce.core.protocol.Command;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.CommandType;
import org.jspecify.annotations.Nullable;

import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.scope.ScopedObject;
import org.springframework.beans.DirectFieldAccessor;
import org.springframework.boot.ssl.SslBundle;
import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.util.StringUtils;

/**
 * Inspects and describes connection factories, both dlock's and the application's.
 */
public final class ConnectionFactories {

	private ConnectionFactories() {
	}

	/** Returns the factory's configuration, for which there is no general getter. */
	public static RedisConfiguration configuration(LettuceConnectionFactory factory) {
		return Objects.requireNonNull(findConfiguration(factory));
	}

	/** Returns whether the factory has a configuration, which a mock does not. */
	public static boolean hasConfiguration(LettuceConnectionFactory factory) {
		return findConfiguration(factory) != null;
	}

	private static @Nullable RedisConfiguration findConfiguration(LettuceConnectionFactory factory) {
		return (RedisConfiguration) new DirectFieldAccessor(target(factory)).getPropertyValue("configuration");
	}

	/** Returns how long the factory's client waits for a socket to connect. */
	public static Duration connectTimeout(LettuceConnectionFactory factory) {
		return configuredOptions(factory).getSocketOptions().getConnectTimeout();
	}

	private static ClientOptions configuredOptions(LettuceConnectionFactory factory) {
		return factory.getClientConfiguration().getClientOptions().orElseGet(ClientOptions::create);
	}

	/**
	 * Returns how long a {@code WAIT} may take: the command timeout, unless the client
	 * options set a shorter one.
	 */
	public static Duration replicationTimeout(LettuceConnectionFactory factory) {
		LettuceClientConfiguration client = factory.getClientConfiguration();
		TimeoutOptions options = configuredOptions(factory).getTimeoutOptions();
		if (options.isTimeoutCommands() && !options.isApplyConnectionTimeout()) {
			TimeoutSource source = options.getSource();
			long timeout = source.getTimeout(new Command<>(CommandType.WAIT, new IntegerOutput<>(StringCodec.UTF8),
					new CommandArgs<>(StringCodec.UTF8)));
			long nanos = source.getTimeUnit().toNanos(timeout);
			if (nanos > 0 && nanos < client.getCommandTimeout().toNanos()) {
				return Duration.ofNanos(nanos);
			}
		}
		return client.getCommandTimeout();
	}

	/**
	 * Returns a bean as a Lettuce factory, looking through proxies that expose only its
	 * interfaces, or {@code null} if it is something else.
	 */
	public static @Nullable LettuceConnectionFactory asLettuce(@Nullable Object bean) {
		while (bean != null && !(bean instanceof LettuceConnectionFactory)) {
			bean = AopProxyUtils.getSingletonTarget(bean);
		}
		return (LettuceConnectionFactory) bean;
	}

	/** Unwraps a class-based proxy, whose fields are not initialized. */
	public static LettuceConnectionFactory target(LettuceConnectionFactory factory) {
		LettuceConnectionFactory target = asLettuce((factory instanceof ScopedObject scoped) ? scoped.getTargetObject()
				: AopProxyUtils.getSingletonTarget(factory));
		return (target != null) ? target(target) : factory;
	}

	/**
	 * Returns the settings of a factory. An application can replace the options of a
	 * running client, for example when an SSL bundle is reloaded.
	 */
	public static Settings settings(LettuceConnectionFactory factory) {
		LettuceClientConfiguration client = factory.getClientConfiguration();
		ClientOptions options = factory.isRunning() ? factory.getRequiredNativeClient().getOptions()
				: configuredOptions(factory);
		return new Settings(configuration(factory), client.isUseSsl() ? options.getSslOptions() : null,
				client.getRedisCredentialsProviderFactory().orElse(null));
	}

	/** Converts an SSL bundle to the options of a Lettuce client. */
	public static SslOptions sslOptions(SslBundle bundle) {
		SslOptions.Builder ssl = SslOptions.builder()
			.keyManager(bundle.getManagers().getKeyManagerFactory())
			.trustManager(bundle.getManagers().getTrustManagerFactory());
		String[] ciphers = bundle.getOptions().getCiphers();
		if (ciphers != null) {
			ssl.cipherSuites(ciphers);
		}
		String[] protocols = bundle.getOptions().getEnabledProtocols();
		if (protocols != null) {
			ssl.protocols(protocols);
		}
		return ssl.build();
	}

	/**
	 * Returns a hint for connection errors if dlock's address differs from the
	 * application's, or an empty string.
	 */
	@SuppressWarnings("ReferenceEquality") // Detects a replaced configuration.
	public static String addressHint(LettuceConnectionFactory factory, @Nullable RedisConnectionFactory application) {
		RedisConfiguration configuration = configuration(factory);
		// Without a dlock address, both factories share one configuration instance. A
		// scoped bean is skipped because its scope may not be active.
		LettuceConnectionFactory lettuce = asLettuce(application);
		if (lettuce != null && !(lettuce instanceof ScopedObject) && hasConfiguration(lettuce)
				&& configuration(lettuce) != configuration) {
			return ". dlock connects to " + describeConnection(factory) + ", and the application to "
					+ describeConnection(lettuce)
					+ ", with different client settings. To use the application's connection settings, remove the dlock.* address";
		}
		return "";
	}

	private static String describeConnection(LettuceConnectionFactory factory) {
		String user = RedisConfiguration.getUsernameOrElse(configuration(factory), () -> null);
		return "%s, database %s, as user %s, with%s TLS".formatted(description(factory), factory.getDatabase(),
				StringUtils.hasText(user) ? user : "default", factory.isUseSsl() ? "" : "out");
	}

	public static String description(LettuceConnectionFactory factory) {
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
