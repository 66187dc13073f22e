package io.dlock.autoconfigure;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;

import javax.net.ssl.SSLParameters;

import io.dlock.LockRegistry;
import io.dlock.LockStoreUnavailableException;
import io.dlock.internal.diagnostics.RedisAddressBeans;
import io.dlock.internal.store.LockStore;
import io.dlock.internal.store.jdbc.JdbcLockStore;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.ClientOptions.DisconnectedBehavior;
import io.lettuce.core.RedisCredentials;
import io.lettuce.core.RedisCredentialsProvider;
import io.lettuce.core.SslOptions;
import io.lettuce.core.SslVerifyMode;
import io.lettuce.core.TimeoutOptions;
import io.lettuce.core.protocol.ProtocolVersion;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.NettyCustomizer;
import io.lettuce.core.resource.SocketAddressResolver;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.aop.framework.ProxyFactory;
import org.springframework.beans.factory.NoSuchBeanDefinitionException;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.config.BeanDefinitionCustomizer;
import org.springframework.beans.factory.support.AbstractBeanDefinition;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.ssl.SslAutoConfiguration;
import org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration;
import org.springframework.boot.data.redis.autoconfigure.DataRedisConnectionDetails;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Scope;
import org.springframework.context.annotation.ScopedProxyMode;
import org.springframework.data.redis.connection.RedisClusterConfiguration;
import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.RedisSocketConfiguration;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.RedisStaticMasterReplicaConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.connection.lettuce.RedisCredentialsProviderFactory;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.repository.CrudRepository;
import org.springframework.test.util.ReflectionTestUtils;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.mockito.Mockito.mock;

/**
 * Tests for {@link RedisConnectionConfiguration} and {@link RedisStoreConfiguration}.
 * They do not require a running Redis.
 */
@Tag("slow")
@ExtendWith(OutputCaptureExtension.class)
class RedisConnectionConfigurationTests {

	/** No server listens on this port. */
	private static final String NOWHERE = "dlock.port=1";

	private final ApplicationContextRunner contexts = new ApplicationContextRunner()
		.withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class, SslAutoConfiguration.class))
		.withPropertyValues("dlock.store=redis");

	private final ApplicationContextRunner withApplicationRedis = this.contexts
		.withConfiguration(AutoConfigurations.of(DataRedisAutoConfiguration.class));

	// Address selection

	@Test
	void defaultsToLocalhost() {
		assertRedis(this.contexts, new RedisStandaloneConfiguration("localhost", 6379));
		assertRedis(this.withApplicationRedis, new RedisStandaloneConfiguration("localhost", 6379));
	}

	@Test
	void locationOfLocksIsLogged(CapturedOutput output) {
		this.contexts.withPropertyValues("dlock.host=127.0.0.1", NOWHERE, "dlock.database=3", "dlock.key-prefix=shop:")
			.run((context) -> assertThat(output)
				.contains("Storing locks in Redis at 127.0.0.1:1, database 3, with key prefix 'shop:'"));
	}

	@ParameterizedTest
	@CsvSource(delimiter = '|',
			textBlock = """
					redis://redis_1 | redis_1 | 6379 | 0 | | | false
					rediss://app:s%40c+r:t@127.0.0.1:1/4 | 127.0.0.1 | 1 | 4 | app | s@c+r:t | true
					redis://secret@[::1]:1/ | ::1 | 1 | 0 | | secret | false
					redis://:secret@a:1 dlock.database=2 dlock.username=app dlock.ssl.enabled=true | a | 1 | 2 | app | secret | true
					redis://app:@a:1 dlock.password=secret | a | 1 | 0 | app | secret | false
					""")
	void urlIsApplied(String settings, String host, int port, int database, String username, String password,
			boolean ssl) {
		RedisStandaloneConfiguration server = new RedisStandaloneConfiguration(host, port);
		server.setDatabase(database);
		server.setUsername(username);
		server.setPassword(password);
		this.withApplicationRedis.withPropertyValues(("dlock.url=" + settings).split(" ")).run((context) -> {
			assertThat(configuration(context)).isEqualTo(server);
			assertThat(factory(context).isUseSsl()).isEqualTo(ssl);
		});
	}

	@Test
	void hostCanBeIpv6AddressInBrackets(CapturedOutput output) {
		assertRedis(this.contexts, new RedisStandaloneConfiguration("::1", 1), "dlock.host=[::1]", NOWHERE);
		assertThat(output).contains("Redis at [::1]:1");
	}

	@ParameterizedTest
	@ValueSource(strings = { "host=redis.${NO_REGION}", "url=redis://redis.${NO_REGION}", "url=${NO_URL}",
			"sentinel.nodes=a,${NO_REGION}:1", "sentinel.master=${NO_REGION} dlock.sentinel.nodes=a",
			"cluster.nodes=${NO_NODES}" })
	void unresolvedPlaceholderInAddressFailsStartupUnlessRedisIsUnused(String settings) {
		ApplicationContextRunner runner = this.contexts.withPropertyValues(("dlock." + settings).split(" "));
		runner.run((context) -> DlockPropertiesTests.assertFailure(context, "dlock." + settings.split("=", 2)[0],
				"unresolved placeholder"));
		runner.withPropertyValues("dlock.store=memory").run((context) -> assertThat(context).hasNotFailed());
	}

	@Test
	void sentinelPortIsOptional(CapturedOutput output) {
		RedisSentinelConfiguration sentinels = new RedisSentinelConfiguration().master("mymaster")
			.sentinel("a", 1)
			.sentinel("b", 26379)
			.sentinel("::1", 2);
		assertRedis(this.contexts, sentinels, "dlock.sentinel.nodes=a:1,b,[::1]:2");
		assertThat(output).contains("Redis master mymaster (sentinels: [a:1, b:26379, ");
	}

	@Test
	void emptyPasswordIsIgnored() {
		assertRedis(this.contexts, new RedisStandaloneConfiguration("127.0.0.1", 1), "dlock.host=127.0.0.1", NOWHERE,
				"dlock.password=");
		assertRedis(this.contexts, new RedisSentinelConfiguration().master("mymaster").sentinel("a", 1),
				"dlock.sentinel.nodes=a:1", "dlock.sentinel.password=", "dlock.password=");
	}

	@Test
	void clusterPortIsOptional(CapturedOutput output) {
		RedisClusterConfiguration cluster = new RedisClusterConfiguration().clusterNode("a", 1).clusterNode("b", 6379);
		assertRedis(this.contexts, cluster, "dlock.cluster.nodes=a:1,b");
		assertThat(output).contains("Redis Cluster at [a:1, b:6379]");
	}

	/** A command gets 667 ms, and Redis can end a {@code WAIT} 100 ms late. */
	@ParameterizedTest
	@ValueSource(strings = { "replicas.ack-timeout=1s", "replicas.ack-timeout=600ms", "command-timeout=1s" })
	void ackTimeoutThatOutlastsClusterCommandFailsStartup(String property) {
		this.contexts.withPropertyValues("dlock.cluster.nodes=a:1", "dlock.replicas.min-acks=1", "dlock." + property)
			.run((context) -> DlockPropertiesTests.assertFailure(context, "dlock.replicas.ack-timeout",
					"a third of dlock.command-timeout"));
	}

	@ParameterizedTest
	@ValueSource(strings = { "replicas.min-acks=1", "command-timeout=1s" })
	void ackTimeoutThatFitsClusterCommandOrIsUnusedIsAccepted(String property) {
		this.contexts.withPropertyValues("dlock.cluster.nodes=127.0.0.1:1", "dlock." + property)
			.run((context) -> assertThat(context).hasNotFailed());
	}

	@ParameterizedTest
	@ValueSource(booleans = { true, false })
	void ackTimeoutThatOutlastsCommandOfCustomFactoryFailsStartup(boolean inClientOptions) {
		Duration timeout = Duration.ofMillis(400);
		ClientOptions options = ClientOptions.builder().timeoutOptions(TimeoutOptions.enabled(timeout)).build();
		LettuceClientConfiguration client = inClientOptions
				? LettuceClientConfiguration.builder().clientOptions(options).build()
				: LettuceClientConfiguration.builder().commandTimeout(timeout).build();
		this.contexts.withPropertyValues("dlock.replicas.min-acks=1")
			.withBean("dlockRedisConnectionFactory", LettuceConnectionFactory.class,
					() -> new LettuceConnectionFactory(new RedisClusterConfiguration(List.of("127.0.0.1:1")), client))
			.run((context) -> DlockPropertiesTests.assertFailure(context, "dlock.replicas.ack-timeout",
					"'dlockRedisConnectionFactory' (400ms)"));
	}

	@ParameterizedTest
	@ValueSource(strings = { "sentinel.nodes=a:65536", "sentinel.nodes=a:b", "sentinel.nodes=redis://a:1",
			"cluster.nodes=a:b" })
	void invalidNodeFailsStartup(String setting) {
		String[] parts = setting.split("=", 2);
		this.contexts.withPropertyValues("dlock." + setting)
			.run((context) -> DlockPropertiesTests.assertFailure(context,
					"Invalid value '%s' for configuration property 'dlock.%s".formatted(parts[1], parts[0]),
					"must have the form host:port"));
	}

	@Test
	void fallsBackToApplicationRedisWithoutAddress() {
		RedisStandaloneConfiguration server = new RedisStandaloneConfiguration("127.0.0.1", 2);
		server.setUsername("app");
		server.setPassword("secret");
		server.setDatabase(4);
		RedisSentinelConfiguration sentinels = new RedisSentinelConfiguration().master("main").sentinel("127.0.0.1", 2);
		sentinels.setSentinelPassword("secret");
		RedisClusterConfiguration cluster = new RedisClusterConfiguration().clusterNode("127.0.0.1", 2);
		cluster.setPassword("secret");
		// Both with Lettuce and with another client.
		for (ApplicationContextRunner runner : List.of(this.withApplicationRedis, this.contexts)) {
			assertRedis(runner, server, "spring.data.redis.host=127.0.0.1", "spring.data.redis.port=2",
					"spring.data.redis.username=app", "spring.data.redis.password=secret",
					"spring.data.redis.database=4");
			assertRedis(runner, sentinels, "spring.data.redis.sentinel.master=main",
					"spring.data.redis.sentinel.nodes=127.0.0.1:2", "spring.data.redis.sentinel.password=secret");
			assertRedis(runner, cluster, "spring.data.redis.cluster.nodes=127.0.0.1:2",
					"spring.data.redis.password=secret");
		}
		this.withApplicationRedis.withPropertyValues("spring.data.redis.url=rediss://app:secret@127.0.0.1:2/4")
			.run((context) -> {
				assertThat(configuration(context)).isEqualTo(server);
				assertThat(factory(context).isUseSsl()).isTrue();
			});
	}

	@Test
	void applicationUnixSocketIsSupported() {
		this.contexts
			.withBean(LettuceConnectionFactory.class,
					() -> new LettuceConnectionFactory(new RedisSocketConfiguration("/run/redis.sock")))
			.run((context) -> assertThat(context.getBean(LockStore.class).description())
				.isEqualTo("Redis at /run/redis.sock"));
	}

	/** Otherwise, dlock would silently use localhost. */
	@Test
	void undeterminableApplicationAddressFailsStartup() {
		RedisStaticMasterReplicaConfiguration replicas = new RedisStaticMasterReplicaConfiguration("127.0.0.1", 2);
		for (RedisConnectionFactory unknown : List.of(new LettuceConnectionFactory(replicas),
				mock(RedisConnectionFactory.class))) {
			ApplicationContextRunner runner = this.contexts.withBean(RedisConnectionFactory.class, () -> unknown);
			runner.run((context) -> DlockPropertiesTests.assertFailure(context, "Set dlock.host"));
			runner.withPropertyValues(NOWHERE).run((context) -> assertThat(context).hasNotFailed());
		}
	}

	@Test
	void missingRepositoryIsAnalyzed() {
		Throwable failure = new NoSuchBeanDefinitionException(CrudRepository.class);
		assertThat(DlockPropertiesTests.analyze(failure).getAction()).contains("@Table for JDBC");
	}

	@Test
	void mockedApplicationFactoryRequiresAddressOrMemoryStore() {
		ApplicationContextRunner runner = this.contexts.withBean(LettuceConnectionFactory.class,
				() -> mock(LettuceConnectionFactory.class));
		for (String setting : List.of("dlock.enabled=false", NOWHERE, "dlock.store=memory")) {
			runner.withPropertyValues(setting).run((context) -> assertThat(context).hasNotFailed());
		}
		runner.withPropertyValues("dlock.store=", "spring.data.redis.port=2")
			.withClassLoader(new FilteredClassLoader(JdbcLockStore.class))
			.run((context) -> DlockPropertiesTests.assertFailure(context, "dlock.store to memory"));
		runner.run((context) -> assertThat(context).getFailure()
			.rootCause()
			.hasMessageContaining("such as a mock")
			.hasMessageNotContaining("memory"));
	}

	@ParameterizedTest
	@ValueSource(booleans = { true, false })
	void proxiedFactoryIsUnwrapped(boolean proxyTargetClass) {
		for (String name : List.of("application", RedisConnectionConfiguration.CONNECTION_FACTORY)) {
			ApplicationContextRunner runner = this.contexts.withBean(name, RedisConnectionFactory.class, () -> {
				ProxyFactory proxy = new ProxyFactory(new LettuceConnectionFactory("127.0.0.1", 2));
				proxy.setProxyTargetClass(proxyTargetClass);
				return (RedisConnectionFactory) proxy.getProxy();
			});
			runner.withPropertyValues("dlock.enabled=false").run((context) -> assertThat(context).hasNotFailed());
			runner.run((context) -> assertThat(context.getBean(LockStore.class).description())
				.isEqualTo("Redis at 127.0.0.1:2"));
		}
	}

	/** Spring Boot prefers each of these beans to the properties. */
	@Test
	void otherClientWithAddressFromBeanFailsStartup() {
		for (Object address : List.of(mock(DataRedisConnectionDetails.class),
				new RedisStandaloneConfiguration("127.0.0.1", 3))) {
			ApplicationContextRunner runner = withOtherClient()
				.withInitializer((context) -> context.getBeanFactory().registerSingleton("container", address));
			runner.run((context) -> DlockPropertiesTests.assertFailure(context, "'container'", "Set dlock.host"));
			runner.withPropertyValues(NOWHERE).run((context) -> assertThat(context).hasNotFailed());
		}
	}

	@Test
	void otherClientThatMayIgnorePropertiesLogsWarning(CapturedOutput output) {
		withOtherClient().withPropertyValues(NOWHERE).run((context) -> assertThat(context).hasNotFailed());
		assertThat(output).doesNotContain("cannot verify");
		withOtherClient().run((context) -> assertThat(factory(context).getPort()).isEqualTo(2));
		assertThat(output).contains("cannot verify");
	}

	@Test
	void factoryOfSpringBootIsRecognizedAsAutoConfigured() {
		this.withApplicationRedis.withPropertyValues("dlock.enabled=false").run((context) -> {
			RedisAddressBeans beans = new RedisAddressBeans(context.getBeanFactory());
			assertThat(beans.hasAutoConfiguredFactory()).isTrue();
		});
	}

	@Test
	void tlsOfOtherClientIsInherited() {
		withOtherClient().withPropertyValues("spring.data.redis.ssl.enabled=true")
			.run((context) -> assertThat(factory(context).isUseSsl()).isTrue());
	}

	private ApplicationContextRunner withOtherClient() {
		return this.withApplicationRedis.withPropertyValues("spring.data.redis.port=2")
			.withBean(RedisConnectionFactory.class, () -> mock(RedisConnectionFactory.class));
	}

	/** A service that needs a lock may be created first. */
	@Test
	void applicationFactoryDeclaredAsInterfaceIsFound() {
		this.contexts.withUserConfiguration(Declared.class)
			.run((context) -> assertThat(factory(context).getPort()).isEqualTo(2));
	}

	@Test
	void multipleConnectionFactoriesFailStartup() {
		this.contexts.withBean("cache", LettuceConnectionFactory.class)
			.withBean("sessions", LettuceConnectionFactory.class)
			.run((context) -> DlockPropertiesTests.assertFailure(context, "several RedisConnectionFactory beans",
					"Set dlock.host"));
	}

	/** For example, the factory may trust only a corporate CA. */
	@Test
	void applicationFactorySettingsAreInherited() {
		SslOptions certificates = SslOptions.builder().protocols("TLSv1.2").build();
		RedisCredentialsProviderFactory credentials = credentialsOf("provided");
		ClientResources network = ClientResources.builder()
			.socketAddressResolver(mock(SocketAddressResolver.class))
			.nettyCustomizer(mock(NettyCustomizer.class))
			.build();
		LettuceClientConfiguration client = LettuceClientConfiguration.builder()
			.clientResources(network)
			.clientOptions(
					ClientOptions.builder().sslOptions(certificates).protocolVersion(ProtocolVersion.RESP2).build())
			.redisCredentialsProviderFactory(credentials)
			.useSsl()
			.verifyPeer(SslVerifyMode.CA)
			.build();
		this.withApplicationRedis
			.withBean("custom", LettuceConnectionFactory.class,
					() -> new LettuceConnectionFactory(
							LettuceConnectionFactory.createRedisConfiguration("redis://127.0.0.1:2"), client))
			.run((context) -> {
				assertThat(factory(context).getPort()).isEqualTo(2);
				assertThat(factory(context).isUseSsl()).isTrue();
				assertThat(factory(context).getClientConfiguration().getVerifyMode()).isEqualTo(SslVerifyMode.CA);
				assertThat(username(context)).isEqualTo("provided");
				assertThat(options(context).getSslOptions().createSSLParameters().getProtocols())
					.containsExactly("TLSv1.2");
				assertThat(options(context).getConfiguredProtocolVersion()).isEqualTo(ProtocolVersion.RESP2);
				assertThat(resources(context))
					.returns(network.socketAddressResolver(), ClientResources::socketAddressResolver)
					.hasFieldOrPropertyWithValue("nettyCustomizer.delegate", network.nettyCustomizer())
					.doesNotReturn(network.eventExecutorGroup(), ClientResources::eventExecutorGroup);
				assertThat(options(context).getDisconnectedBehavior()).isEqualTo(DisconnectedBehavior.REJECT_COMMANDS);
			});
		network.shutdown().syncUninterruptibly();
	}

	/** A typical example is {@code @RefreshScope}. */
	@Test
	void scopedApplicationFactoryIsSupported() {
		this.contexts.withUserConfiguration(Scoped.class)
			.run((context) -> assertThat(factory(context).getPort()).isEqualTo(2));
	}

	@Test
	void connectionFailureNamesDefaultUserWhenUrlHasOnlyPassword() {
		this.withApplicationRedis.withPropertyValues(NOWHERE, "spring.data.redis.url=rediss://:secret@127.0.0.1:2")
			.run((context) -> assertThatExceptionOfType(LockStoreUnavailableException.class)
				.isThrownBy(() -> context.getBean(LockRegistry.class).obtain("adm").tryLock())
				.withMessageContaining("127.0.0.1:2, database 0, as user default,"));
	}

	/** The application may be able to connect while dlock is not. */
	@Test
	void connectionFailureDescribesApplicationConnection() {
		this.withApplicationRedis
			.withPropertyValues(NOWHERE, "dlock.username=locks", "dlock.connect-timeout=1s",
					"spring.data.redis.url=rediss://app:secret@127.0.0.1:2/4")
			.run((context) -> assertThatExceptionOfType(LockStoreUnavailableException.class)
				.isThrownBy(() -> context.getBean(LockRegistry.class).obtain("adm").tryLock())
				.withMessageContainingAll("Redis at localhost:1, database 0, as user locks, without TLS",
						"the application to Redis at 127.0.0.1:2, database 4, as user app, with TLS",
						"with different client settings", "remove the dlock.* address")
				.withMessageNotContaining("secret"));
		this.withApplicationRedis.withPropertyValues("spring.data.redis.port=1")
			.run((context) -> assertThatExceptionOfType(LockStoreUnavailableException.class)
				.isThrownBy(() -> context.getBean(LockRegistry.class).obtain("adm").tryLock())
				.withMessageNotContaining("the application to"));
	}

	@ParameterizedTest
	@ValueSource(strings = { "dlock.database=1", "dlock.password=a", "dlock.ssl.enabled=false",
			"dlock.sentinel.username=a", "dlock.sentinel.password=a" })
	void ineffectivePropertyFailsStartup(String setting) {
		String name = setting.substring(0, setting.indexOf('='));
		this.withApplicationRedis.withPropertyValues(setting)
			.run((context) -> DlockPropertiesTests.assertFailure(context, name + " has no effect", "Set dlock.host"));
		this.withApplicationRedis.withPropertyValues(setting, NOWHERE)
			.run((context) -> assertThat(context).hasNotFailed());
	}

	@Test
	void emptyIneffectivePropertyIsIgnored() {
		this.withApplicationRedis.withPropertyValues("dlock.password=${NO_SUCH_SECRET:}", "dlock.ssl.bundle=")
			.run((context) -> assertThat(context).hasNotFailed());
	}

	@Test
	void urlOfNonLettuceClientFailsStartup() {
		this.contexts.withPropertyValues("spring.data.redis.url=redis://a")
			.run((context) -> DlockPropertiesTests.assertFailure(context, "spring.data.redis.url has no effect",
					"Set dlock.url"));
	}

	@Test
	void applicationRedisBeansAreUnaffected() {
		this.withApplicationRedis.withPropertyValues("spring.data.redis.port=2", NOWHERE).run((context) -> {
			LettuceConnectionFactory application = context.getBean("redisConnectionFactory",
					LettuceConnectionFactory.class);
			assertThat(application.getPort()).isEqualTo(2);
			assertThat(application.getClientResources()).isSameAs(context.getBean(ClientResources.class));
			assertThat(context.getBean(RedisConnectionFactory.class)).isSameAs(application);
			assertThat(context.getBean(StringRedisTemplate.class).getConnectionFactory()).isSameAs(application);
			assertThat(factory(context).getPort()).isEqualTo(1);
			assertThat(resources(context)).isNotSameAs(application.getClientResources());
		});
	}

	// Custom beans

	@ParameterizedTest
	@CsvSource({ "true, true", "false, true", "true, false" })
	void replacedBeanLogsWarningIfApplicationUsesItToo(boolean autowireCandidate, boolean defaultCandidate,
			CapturedOutput output) {
		boolean shared = autowireCandidate && defaultCandidate;
		BeanDefinitionCustomizer candidate = (definition) -> {
			definition.setAutowireCandidate(autowireCandidate);
			((AbstractBeanDefinition) definition).setDefaultCandidate(defaultCandidate);
		};
		ApplicationContextRunner runner = this.withApplicationRedis.withPropertyValues("spring.data.redis.port=2");
		runner
			.withBean("dlockRedisConnectionFactory", LettuceConnectionFactory.class,
					() -> new LettuceConnectionFactory("127.0.0.1", 1), candidate)
			.run((context) -> assertThat(context.getBean(StringRedisTemplate.class).getConnectionFactory())
				.hasFieldOrPropertyWithValue("port", shared ? 1 : 2));
		runner
			.withBean("dlockClientResources", ClientResources.class, ClientResources::create, candidate,
					(definition) -> definition.setDestroyMethodName("shutdown"))
			.run((context) -> {
				assertThat(resources(context)).isSameAs(context.getBean("dlockClientResources"));
				assertThat(context.containsBean("lettuceClientResources")).isEqualTo(!shared);
			});
		assertThat(output.getAll().lines()).filteredOn((line) -> line.contains("autowireCandidate = false"))
			.hasSize(shared ? 2 : 0);
	}

	@Test
	void onlyApplicationClientResourcesOutliveContext() {
		AtomicReference<ClientResources> created = new AtomicReference<>();
		this.contexts.withPropertyValues(NOWHERE).run((context) -> created.set(resources(context)));
		Awaitility.await().until(() -> created.get().eventExecutorGroup().isShuttingDown());
		ClientResources given = ClientResources.create();
		try {
			this.contexts.withPropertyValues(NOWHERE)
				.withBean("dlockClientResources", ClientResources.class, () -> given,
						(definition) -> ((AbstractBeanDefinition) definition).setDestroyMethodName(""))
				.run((context) -> assertThat(resources(context)).isSameAs(given));
			assertThat(given.eventExecutorGroup().isShuttingDown()).isFalse();
		}
		finally {
			given.shutdown().syncUninterruptibly();
		}
	}

	// Client options

	@Test
	void clientRejectsCommandsWhileDisconnectedAndUsesKeepAlive() {
		String[] timeouts = { "dlock.connect-timeout=3s", "dlock.command-timeout=5s" };
		this.contexts.withPropertyValues(timeouts).withPropertyValues(NOWHERE).run((context) -> {
			ClientOptions options = options(context);
			assertThat(options.getDisconnectedBehavior()).isEqualTo(DisconnectedBehavior.REJECT_COMMANDS);
			assertThat(options.getTimeoutOptions().isTimeoutCommands()).isTrue();
			assertThat(options.getSocketOptions().getConnectTimeout()).isEqualTo(Duration.ofSeconds(3));
			assertThat(options.getSocketOptions().getKeepAlive().getIdle()).isEqualTo(Duration.ofSeconds(10));
			assertThat(factory(context).getClientConfiguration().getCommandTimeout()).isEqualTo(Duration.ofSeconds(5));
		});
		this.contexts.withPropertyValues(timeouts)
			.withPropertyValues("dlock.cluster.nodes=a:1")
			.run((context) -> assertThat(factory(context).getClientConfiguration().getCommandTimeout())
				.as("readable in a message")
				.isEqualTo(Duration.ofMillis(1667)));
	}

	@Test
	void sslBundleOptionsAreApplied() {
		this.contexts
			.withPropertyValues(NOWHERE, "dlock.ssl.bundle=locks",
					"spring.ssl.bundle.jks.locks.options.enabled-protocols=TLSv1.3",
					"spring.ssl.bundle.jks.locks.options.ciphers=TLS_AES_256_GCM_SHA384")
			.run((context) -> {
				assertThat(factory(context).isUseSsl()).isTrue();
				assertThat(factory(context).getClientConfiguration().getVerifyMode()).isEqualTo(SslVerifyMode.FULL);
				SSLParameters parameters = options(context).getSslOptions().createSSLParameters();
				assertThat(parameters.getProtocols()).containsExactly("TLSv1.3");
				assertThat(parameters.getCipherSuites()).containsExactly("TLS_AES_256_GCM_SHA384");
			});
	}

	@Test
	void unknownSslBundleFailsStartup() {
		ApplicationContextRunner withoutBundles = new ApplicationContextRunner()
			.withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class))
			.withPropertyValues("dlock.store=redis");
		for (ApplicationContextRunner runner : List.of(this.contexts, withoutBundles)) {
			runner.withPropertyValues(NOWHERE, "dlock.ssl.bundle=locks")
				.run((context) -> DlockPropertiesTests.assertFailure(context,
						"Invalid value 'locks' for configuration property 'dlock.ssl.bundle'"));
		}
	}

	private static void assertRedis(ApplicationContextRunner runner, RedisConfiguration expected, String... settings) {
		runner.withPropertyValues(settings).run((context) -> {
			assertThat(configuration(context)).isEqualTo(expected);
			assertThat(factory(context).isUseSsl()).isFalse();
		});
	}

	private static RedisCredentialsProviderFactory credentialsOf(String username) {
		return new RedisCredentialsProviderFactory() {

			@Override
			public RedisCredentialsProvider createCredentialsProvider(RedisConfiguration redis) {
				return RedisCredentialsProvider.from(() -> RedisCredentials.just(username, "secret"));
			}

		};
	}

	private static String username(ApplicationContext context) {
		return factory(context).getClientConfiguration()
			.getRedisCredentialsProviderFactory()
			.orElseThrow()
			.createCredentialsProvider((RedisConfiguration) configuration(context))
			.resolveCredentials()
			.block()
			.getUsername();
	}

	private static LettuceConnectionFactory factory(ApplicationContext context) {
		return context.getBean(RedisConnectionConfiguration.CONNECTION_FACTORY, LettuceConnectionFactory.class);
	}

	private static Object configuration(ApplicationContext context) {
		return ReflectionTestUtils.getField(factory(context), "configuration");
	}

	private static ClientOptions options(ApplicationContext context) {
		return factory(context).getRequiredNativeClient().getOptions();
	}

	private static ClientResources resources(ApplicationContext context) {
		return factory(context).getRequiredNativeClient().getResources();
	}

	@Configuration(proxyBeanMethods = false)
	static class Declared {

		@Bean
		Optional<LockRegistry> service(LockRegistry locks) {
			return Optional.of(locks);
		}

		@Bean
		RedisConnectionFactory redisConnectionFactory() {
			return new LettuceConnectionFactory("127.0.0.1", 2);
		}

	}

	@Configuration(proxyBeanMethods = false)
	static class Scoped {

		@Bean
		@Scope(value = BeanDefinition.SCOPE_PROTOTYPE, proxyMode = ScopedProxyMode.TARGET_CLASS)
		LettuceConnectionFactory redisConnectionFactory() {
			return new LettuceConnectionFactory("127.0.0.1", 2);
		}

	}

}
