package io.dlock.testing;

import java.time.Duration;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.SocketOptions;
import io.lettuce.core.TimeoutOptions;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.Delay;

import org.springframework.data.redis.connection.RedisClusterConfiguration;
import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

/**
 * Creates connection factories like those of the auto-configuration. They are started,
 * and the caller must destroy them.
 */
public final class TestConnectionFactories {

	/** The command timeout of the factories, except those for a cluster. */
	public static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(1);

	/** Shared by all tests and never shut down, because its threads are daemons. */
	private static final ClientResources RESOURCES = ClientResources.builder()
		.reconnectDelay(Delay.constant(Duration.ofMillis(100)))
		.build();

	private TestConnectionFactories() {
	}

	public static LettuceConnectionFactory to(RedisServer server) {
		return to(new RedisStandaloneConfiguration(server.host(), server.port()));
	}

	/** Creates a factory that uses the given client resources. */
	public static LettuceConnectionFactory to(TcpProxy proxy, ClientResources resources) {
		return start(new RedisStandaloneConfiguration("127.0.0.1", proxy.port()), COMMAND_TIMEOUT, resources);
	}

	public static LettuceConnectionFactory to(RedisServer server, String username, String password, int database) {
		RedisStandaloneConfiguration configuration = new RedisStandaloneConfiguration(server.host(), server.port());
		configuration.setDatabase(database);
		configuration.setUsername(username);
		configuration.setPassword(password);
		return to(configuration);
	}

	public static LettuceConnectionFactory to(RedisCluster cluster) {
		return to(cluster, null, null);
	}

	public static LettuceConnectionFactory to(RedisCluster cluster, String username, String password) {
		RedisClusterConfiguration configuration = new RedisClusterConfiguration(cluster.nodes());
		configuration.setUsername(username);
		configuration.setPassword(password);
		return start(configuration, Duration.ofMillis(667), RESOURCES);
	}

	public static LettuceConnectionFactory to(RedisConfiguration configuration) {
		return start(configuration, COMMAND_TIMEOUT, RESOURCES);
	}

	public static LettuceConnectionFactory to(RedisConfiguration configuration, Duration commandTimeout) {
		return start(configuration, commandTimeout, RESOURCES);
	}

	private static LettuceConnectionFactory start(RedisConfiguration configuration, Duration commandTimeout,
			ClientResources resources) {
		ClientOptions options = ClientOptions.builder()
			.disconnectedBehavior(ClientOptions.DisconnectedBehavior.REJECT_COMMANDS)
			.timeoutOptions(TimeoutOptions.enabled(commandTimeout))
			.socketOptions(SocketOptions.builder().connectTimeout(Duration.ofSeconds(2)).build())
			.build();
		LettuceClientConfiguration client = LettuceClientConfiguration.builder()
			.clientResources(resources)
			.clientOptions(options)
			.commandTimeout(commandTimeout)
			.shutdownTimeout(Duration.ZERO)
			.build();
		LettuceConnectionFactory factory = new LettuceConnectionFactory(configuration, client);
		factory.afterPropertiesSet();
		factory.start();
		return factory;
	}

}
