package io.dlock.autoconfigure;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;

import io.dlock.Lease;
import io.dlock.testing.RedisServer;
import io.dlock.testing.TcpProxy;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplications;
import io.lettuce.core.RedisCredentials;
import io.lettuce.core.RedisCredentialsProvider;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.aop.scope.ScopedObject;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.core.env.MapPropertySource;
import org.springframework.data.redis.connection.RedisClusterConfiguration;
import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.connection.lettuce.RedisCredentialsProviderFactory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.withSettings;

/**
 * Tests that each connection attempt uses the current credentials and the connect
 * timeout. {@link TlsTests} covers certificates.
 */
@Tag("slow")
@ExtendWith(OutputCaptureExtension.class)
@Tag("oldest")
class CredentialRotationTests {

	@RegisterExtension
	final TestApplications applications = new TestApplications();

	private final AtomicReference<String> password = new AtomicReference<>("old");

	@Test
	void passwordFromConnectionDetailsIsCurrent() throws InterruptedException {
		RedisServer server = withUser(RedisServer.start());
		TestApplication application = run(() -> standalone(server, this.password.get()));
		Lease lease = application.lock("orders").acquire();
		rotate(server);
		assertReconnects(application, server);
		TestApplications.awaitRenewal(lease);
		lease.close();
	}

	@Test
	void passwordsOfSentinelsAndTheirMasterAreCurrent() {
		RedisServer master = withUser(RedisServer.start());
		RedisServer sentinel = withUser(
				RedisServer.startSentinel("sentinel monitor mymaster 127.0.0.1 " + master.port() + " 1"));
		TestApplication application = run(() -> {
			RedisSentinelConfiguration sentinels = new RedisSentinelConfiguration().sentinel(sentinel.host(),
					sentinel.port());
			// A NamedNode need not implement equals() or toString().
			sentinels.setMaster("mymaster"::toString);
			sentinels.setSentinelUsername("app");
			sentinels.setSentinelPassword(this.password.get());
			return login(sentinels, this.password.get());
		});
		rotate(sentinel, master);
		await().until(() -> isConnected(sentinel));
		assertReconnects(application, master);
	}

	/** Lettuce reopens these connections by itself. */
	@Test
	void passwordOfClusterIsCurrent() {
		RedisServer node = withUser(RedisServer.startWithSlots());
		TestApplication application = run(
				() -> login(new RedisClusterConfiguration(List.of(node.address())), this.password.get()));
		rotate(node);
		assertReconnects(application, node);
	}

	@Test
	void passwordOfApplicationFactoryIsCurrent() {
		RedisServer server = withUser(RedisServer.start());
		RedisStandaloneConfiguration configuration = standalone(server, "old");
		this.applications.registerBean(new LettuceConnectionFactory(configuration));
		TestApplication application = this.applications.run().awaitConnected();
		configuration.setPassword("new");
		rotate(server);
		assertReconnects(application, server);
	}

	/** Replaces the target of a scoped proxy, as {@code @RefreshScope} does. */
	@Test
	void credentialsProviderOfRefreshedApplicationFactoryIsCurrent() {
		RedisServer server = withUser(RedisServer.start());
		AtomicReference<LettuceConnectionFactory> target = new AtomicReference<>(withProvider(server, "old"));
		LettuceConnectionFactory proxy = mock(LettuceConnectionFactory.class,
				withSettings().extraInterfaces(ScopedObject.class)
					.defaultAnswer((call) -> call.getMethod().getName().equals("getTargetObject") ? target.get()
							: call.getMethod().invoke(target.get(), call.getArguments())));
		this.applications.registerBean(proxy);
		TestApplication application = this.applications.run().awaitConnected();
		target.getAndSet(withProvider(server, "new")).destroy();
		rotate(server);
		assertReconnects(application, server);
	}

	private static LettuceConnectionFactory withProvider(RedisServer server, String password) {
		RedisCredentialsProviderFactory providers = new RedisCredentialsProviderFactory() {

			@Override
			public RedisCredentialsProvider createCredentialsProvider(RedisConfiguration redis) {
				return RedisCredentialsProvider.from(() -> RedisCredentials.just("app", password));
			}

		};
		return new LettuceConnectionFactory(new RedisStandaloneConfiguration(server.host(), server.port()),
				LettuceClientConfiguration.builder().redisCredentialsProviderFactory(providers).build());
	}

	@Test
	void passwordInEnvironmentIsCurrent() {
		RedisServer server = withUser(RedisServer.start());
		TestApplication application = this.applications.run("dlock.url=redis://app:old@" + server.address())
			.awaitConnected();
		application.context()
			.getEnvironment()
			.getPropertySources()
			.addFirst(new MapPropertySource("vault", Map.of("dlock.url", "redis://app:new@" + server.address())));
		rotate(server);
		assertReconnects(application, server);
	}

	@Test
	void invalidEnvironmentDoesNotRestorePasswordOfStartup(CapturedOutput output) {
		RedisServer server = withUser(RedisServer.start());
		TestApplication application = this.applications
			.run("dlock.port=" + server.port(), "dlock.username=app", "dlock.password=old")
			.awaitConnected();
		Map<String, Object> vault = new ConcurrentHashMap<>(Map.of("dlock.password", "new"));
		application.context().getEnvironment().getPropertySources().addFirst(new MapPropertySource("vault", vault));
		rotate(server);
		assertReconnects(application, server);
		vault.put("dlock.ttl", "soon");
		server.cli("CLIENT", "KILL", "USER", "app");
		await().until(() -> output.getOut().contains("Failed to read the current Redis credentials"));
		assertReconnects(application, server);
	}

	@Test
	void changedAddressIsReportedOnceAndNotFollowed(CapturedOutput output) {
		RedisServer server = withUser(RedisServer.start());
		RedisServer other = withUser(RedisServer.start());
		AtomicReference<RedisConfiguration> configuration = new AtomicReference<>(standalone(server, "old"));
		TestApplication application = run(configuration::get);
		configuration.set(standalone(other, "another"));
		for (int i = 0; i < 2; i++) {
			server.cli("CLIENT", "KILL", "USER", "app");
			assertReconnects(application, server);
		}
		await().untilAsserted(() -> assertThat(output.getOut())
			.containsOnlyOnce("address has changed to Redis at " + other.address()));
	}

	@Test
	void previousCredentialsAreUsedWhileSourceFailsOrHangs(CapturedOutput output) {
		RedisServer server = withUser(RedisServer.start());
		AtomicReference<CompletableFuture<String>> vault = new AtomicReference<>(
				CompletableFuture.completedFuture("old"));
		this.applications.<DlockRedisConnectionDetails>registerBean(() -> standalone(server, vault.get().join()));
		TestApplication application = this.applications.run("dlock.connect-timeout=1s").awaitConnected();
		vault.set(CompletableFuture.failedFuture(new IllegalStateException("sealed")));
		server.cli("CLIENT", "KILL", "USER", "app");
		assertReconnects(application, server);
		await().untilAsserted(
				() -> assertThat(output.getOut()).containsOnlyOnce("Failed to read the current Redis credentials"));
		vault.set(new CompletableFuture<>());
		server.cli("CLIENT", "KILL", "USER", "app");
		assertReconnects(application, server);
		rotate(server);
		await().until(() -> output.getOut().contains("The source is blocked"));
		vault.get().complete("new");
		assertReconnects(application, server);
	}

	/** An attempt that times out would be followed by another connection. */
	@ParameterizedTest
	@ValueSource(strings = { "standalone", "sentinel", "cluster" })
	void handshakeMayTakeLongerThanCommandTimeout(String topology) {
		RedisServer server = this.applications
			.closeAfterTest(topology.equals("cluster") ? RedisServer.startWithSlots() : RedisServer.start());
		TcpProxy proxy = this.applications.proxy(server);
		if (topology.equals("sentinel")) {
			proxy.routeTo(this.applications.closeAfterTest(
					RedisServer.startSentinel("sentinel monitor mymaster 127.0.0.1 " + server.port() + " 1")));
		}
		proxy.replies().hold();
		TestApplication application = this.applications.run("dlock.command-timeout=600ms", "dlock.connect-timeout=1h",
				(topology.equals("standalone") ? "dlock.url=redis://" : "dlock." + topology + ".nodes=") + "127.0.0.1:"
						+ proxy.port());
		await().until(() -> proxy.acceptedConnections() > 0);
		await().during(Duration.ofMillis(1500)).until(() -> proxy.acceptedConnections() == 1);
		proxy.resume();
		application.awaitConnected();
	}

	private TestApplication run(Supplier<RedisConfiguration> configuration) {
		this.applications.<DlockRedisConnectionDetails>registerBean(configuration::get);
		return this.applications.run().awaitConnected();
	}

	private RedisServer withUser(RedisServer server) {
		server.cli("ACL", "SETUSER", "app", "on", ">old", "~*", "&*", "+@all");
		return this.applications.closeAfterTest(server);
	}

	private void rotate(RedisServer... servers) {
		this.password.set("new");
		for (RedisServer server : servers) {
			server.cli("ACL", "SETUSER", "app", "resetpass", ">new");
			server.cli("CLIENT", "KILL", "USER", "app");
		}
	}

	private static void assertReconnects(TestApplication application, RedisServer server) {
		await().until(() -> isConnected(server));
		await().ignoreExceptions().until(() -> application.lock("invoices").tryRun(() -> {
		}));
	}

	private static boolean isConnected(RedisServer server) {
		return server.cli("CLIENT", "LIST").contains("user=app");
	}

	private static RedisStandaloneConfiguration standalone(RedisServer server, String password) {
		return login(new RedisStandaloneConfiguration(server.host(), server.port()), password);
	}

	private static <C extends RedisConfiguration.WithAuthentication> C login(C configuration, String password) {
		configuration.setUsername("app");
		configuration.setPassword(password);
		return configuration;
	}

}
