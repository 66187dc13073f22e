package io.dlock.autoconfigure;

import java.io.IOException;
import java.net.InetAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import java.util.stream.IntStream;

import io.dlock.DistributedReadWriteLock;
import io.dlock.Lease;
import io.dlock.LockRegistry;
import io.dlock.LockStoreUnavailableException;
import io.dlock.LossReason;
import io.dlock.internal.core.InternalRegistry;
import io.dlock.internal.store.LockStore;
import io.dlock.testing.CommandRecorder;
import io.dlock.testing.PortAllocator;
import io.dlock.testing.RedisServer;
import io.dlock.testing.RespClient;
import io.dlock.testing.TcpProxy;
import io.dlock.testing.Timing;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplications;
import io.lettuce.core.RedisCommandTimeoutException;
import io.lettuce.core.RedisCredentials;
import io.lettuce.core.RedisCredentialsProvider;
import io.lettuce.core.internal.HostAndPort;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.MappingSocketAddressResolver;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Bean;
import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.connection.lettuce.RedisCredentialsProviderFactory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;
import static org.mockito.Mockito.mock;

/**
 * Tests for the effect of the Redis properties and the replaceable beans. Connections
 * with TLS are in {@link TlsTests}. No application uses the default database, key prefix,
 * master name or user, and the servers reject anonymous clients and other key prefixes.
 */
@EnabledIf(value = "io.dlock.testing.RedisServer#isInstalled", disabledReason = RedisServer.NOT_INSTALLED)
@Tag("slow")
class RedisPropertiesTests {

	/** Shared, because a new cluster rejects writes for two seconds. */
	private static RedisServer clusterNode;

	@RegisterExtension
	final TestApplications applications = new TestApplications();

	private final List<String> properties = new ArrayList<>(List.of("dlock.key-prefix=shop:"));

	private final List<RedisServer> sentinels = new ArrayList<>();

	private RedisServer master;

	/** The applications reach the master through this proxy. */
	private TcpProxy proxy;

	@BeforeAll
	static void startCluster() {
		clusterNode = secure(RedisServer.startWithSlots("--cluster-announce-ip", "127.0.0.1"));
	}

	@AfterAll
	static void stopCluster() {
		clusterNode.close();
	}

	@ParameterizedTest
	@EnumSource
	void locksUseConfiguredServerUserDatabaseAndKeyPrefix(Address address) throws Exception {
		startServers(address);
		TestApplication application = run("dlock.ttl=1h");
		try (Lease lease = application.lock("orders").acquire()) {
			assertThat(read(this.master, (address == Address.CLUSTER) ? 0 : 3, "GET", "shop:{orders}"))
				.startsWith(application.locks().instanceId());
			LockStore store = application.bean(LockStore.class);
			await().ignoreExceptions().until(() -> !store.listLocks(10).toCompletableFuture().join().locks().isEmpty());
		}
		assertNothingWasDenied(this.master);
		await().until(() -> this.sentinels.stream()
			.allMatch((sentinel) -> sentinel.cli("CLIENT", "LIST").contains("user=watcher")));
	}

	/** The holder learns of a force-release by renewing its lease. */
	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void forceReleaseAndRenewalUseKeyPrefix(boolean shared) throws Exception {
		startServers(Address.HOST_AND_PORT);
		InternalRegistry locks = (InternalRegistry) run("dlock.ttl=1h").awaitConnected().locks();
		DistributedReadWriteLock lock = locks.obtainReadWriteLock("orders");
		try (Lease lease = (shared ? lock.readLock() : lock.writeLock()).acquire()) {
			CompletableFuture<LossReason> loss = new CompletableFuture<>();
			lease.onLost(loss::complete);
			assertThat(locks.revoke(locks.holder("orders").orElseThrow(), null)).isTrue();
			assertThat(Timing.await(loss)).isEqualTo(LossReason.REVOKED);
		}
		assertNothingWasDenied(this.master);
	}

	/**
	 * A waiter that is not notified repeats its request. So does one on a busy machine,
	 * which is why the handover is retried.
	 */
	@Test
	void notificationsUseKeyPrefix() {
		startServers(Address.HOST_AND_PORT);
		TestApplication holder = run("dlock.ttl=1h");
		TestApplication waiter = run("dlock.ttl=1h").awaitConnected();
		await().untilAsserted(() -> {
			Lease lease = holder.lock("orders").acquire();
			CompletableFuture<Lease> waiting = waiter.request("orders");
			await().until(() -> !read(this.master, 3, "HKEYS", "shop:{orders}:waiting").isEmpty());
			try (CommandRecorder recorder = this.master.record()) {
				lease.close();
				try (Lease handedOver = Timing.await(waiting)) {
					assertThat(recorder.commands(this.master)).filteredOn((command) -> command.contains("{orders}"))
						.noneMatch((command) -> command.contains(waiter.locks().instanceId()));
				}
			}
		});
		assertNothingWasDenied(this.master);
	}

	@Test
	void userDatabaseAndKeyPrefixApplyAfterSentinelFailover() throws Exception {
		startServers(Address.SENTINEL);
		RedisServer promoted = startServer();
		CommandRecorder recorder = this.applications.record(promoted);
		TestApplication holder = run("dlock.ttl=1h");
		try (Lease lease = holder.lock("orders").acquire()) {
			// The hello message of another sentinel, which has led a failover.
			String hello = "127.0.0.1,%s,%s,1,locks,127.0.0.1,%s,1".formatted(PortAllocator.freePort(), "a".repeat(40),
					promoted.port());
			this.sentinels.forEach((sentinel) -> sentinel.cli("PUBLISH", "__sentinel__:hello", hello));
			await().until(() -> read(promoted, 3, "GET", "shop:{orders}").startsWith(holder.locks().instanceId()));
			await("the instance searches for locks that it has released")
				.until(() -> recorder.commands(promoted).toString().contains("\"MATCH\" \"shop:{*}\""));
			assertThat(lease.isValid()).isTrue();
		}
		assertNothingWasDenied(promoted);
	}

	@ParameterizedTest
	@CsvSource({ "HOST_AND_PORT, 1, true", "SENTINEL, '', true", "SENTINEL, 0, false" })
	void acquisitionWaitsForReplicaUpToAckTimeout(Address address, String minAcks, boolean waits) throws Exception {
		startServersWithReplica(address);
		CommandRecorder recorder = this.applications.record(this.master);
		run("dlock.replicas.min-acks=" + minAcks, "dlock.replicas.ack-timeout=7s", "dlock.command-timeout=1m",
				"dlock.ttl=1h")
			.awaitConnected();
		if (waits) {
			await().untilAsserted(() -> assertThat(waits(recorder)).containsOnly("\"WAIT\" \"1\" \"7000\""));
		}
		else {
			assertThat(waits(recorder)).isEmpty();
		}
		assertNothingWasDenied(this.master);
	}

	@ParameterizedTest
	@EnumSource(names = { "HOST_AND_PORT", "SENTINEL", "CLUSTER" })
	void acquisitionFailsWithFewerReplicasThanMinAcks(Address address) {
		startServersWithReplica(address);
		CommandRecorder recorder = this.applications.record(this.master);
		TestApplication application = run("dlock.replicas.min-acks=2", "dlock.replicas.ack-timeout=50ms",
				"dlock.command-timeout=900ms");
		await().untilAsserted(() -> assertThatExceptionOfType(LockStoreUnavailableException.class)
			.isThrownBy(() -> application.lock("orders").tryAcquire().ifPresent(Lease::close))
			.withMessageContaining("1 of the 2 replicas"));
		assertThat(waits(recorder)).containsOnly("\"WAIT\" \"2\" \"50\"");
	}

	/** A cluster allows a third of the timeout, which is 667 ms by default. */
	@ParameterizedTest
	@CsvSource({ "HOST_AND_PORT, 300ms", "APPLICATION_FACTORY, 300ms", "OTHER_CLIENT, 300ms",
			"CONNECTION_DETAILS, 300ms", "SENTINEL, 300ms", "CLUSTER, 900ms" })
	void commandFailsAfterShortCommandTimeout(Address address, String timeout) {
		startServers(address);
		LockStore store = run("dlock.command-timeout=" + timeout).awaitConnected().bean(LockStore.class);
		await().untilAsserted(() -> {
			this.proxy.resume();
			await().ignoreExceptions().until(() -> store.describe("orders").toCompletableFuture().join() != null);
			this.proxy.replies().delay(Duration.ofMillis(600));
			assertThatThrownBy(store.describe("orders").toCompletableFuture()::join).rootCause()
				.isInstanceOfAny(RedisCommandTimeoutException.class, TimeoutException.class);
		});
		this.proxy.resume();
	}

	/**
	 * By default, the longest of the timeouts that apply to a command is four seconds.
	 */
	@ParameterizedTest
	@EnumSource(names = { "HOST_AND_PORT", "SENTINEL", "CLUSTER" })
	void commandOutlastsDefaultWithLongCommandTimeout(Address address) throws Exception {
		startServers(address);
		LockStore store = run("dlock.command-timeout=1h").awaitConnected().bean(LockStore.class);
		this.proxy.replies().hold();
		CompletableFuture<?> command = store.describe("orders").toCompletableFuture();
		await().during(Duration.ofMillis(4500)).until(() -> !command.isDone());
		this.proxy.resume();
		Timing.await(command);
	}

	/** {@link SlowDnsTests} covers the other connections. */
	@ParameterizedTest
	@EnumSource(names = { "SENTINEL", "APPLICATION_FACTORY", "OTHER_CLIENT", "CONNECTION_DETAILS" })
	void handshakeWithMasterFailsAfterConnectTimeout(Address address) {
		startServers(address);
		this.proxy.replies().hold();
		LockStore store = run("dlock.connect-timeout=200ms").bean(LockStore.class);
		await().untilAsserted(() -> assertThatThrownBy(store.describe("orders").toCompletableFuture()::join)
			.hasMessageContaining(":" + this.proxy.port())
			.hasStackTraceContaining("timed out after 200 millisecond"));
	}

	/** With the default TTL, two tests are never less than 2.5 seconds apart. */
	@Test
	void subscriptionIsTestedMoreOftenWithShortTtl() {
		startServers(Address.HOST_AND_PORT);
		TestApplication application = run("dlock.ttl=1s").awaitConnected();
		CommandRecorder recorder = this.applications.record(this.master);
		String channel = "\"shop:grants:" + application.locks().instanceId() + "\"";
		await().until(() -> {
			double[] seconds = recorder.commands(this.master)
				.stream()
				.filter((command) -> command.endsWith(channel))
				.mapToDouble((command) -> Double.parseDouble(command.substring(0, command.indexOf(' '))))
				.toArray();
			return IntStream.range(1, seconds.length).anyMatch((i) -> seconds[i] - seconds[i - 1] < 2);
		});
		assertNothingWasDenied(this.master);
	}

	@ParameterizedTest
	@ValueSource(strings = { "dlock.host=redis.test", "dlock.url=redis://redis.test" })
	void hostIsResolvedByCustomClientResources(String address) {
		RedisServer server = this.applications.closeAfterTest(RedisServer.start());
		MappingSocketAddressResolver resolver = MappingSocketAddressResolver
			.create((name) -> new InetAddress[] { InetAddress.getLoopbackAddress() }, (target) -> HostAndPort
				.of(target.getHostText(), target.getHostText().equals("redis.test") ? server.port() : 1));
		new ApplicationContextRunner().withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class))
			.withPropertyValues("dlock.store=redis", address)
			.withBean("dlockClientResources", ClientResources.class,
					() -> ClientResources.builder().socketAddressResolver(resolver).build(),
					(definition) -> definition.setDestroyMethodName("shutdown"))
			.run((context) -> context.getBean(LockRegistry.class)
				.obtain("orders")
				.run(() -> assertThat(server.hasLock("orders")).isTrue()));
	}

	@Test
	void bundleIsNotUsedWhenSslIsDisabled() {
		startServers(Address.HOST_AND_PORT);
		run("dlock.ssl.enabled=false", "dlock.ssl.bundle=locks",
				"spring.ssl.bundle.jks.locks.options.enabled-protocols=TLSv1.3")
			.awaitConnected();
	}

	private TestApplication run(String... more) {
		List<String> all = new ArrayList<>(this.properties);
		all.addAll(List.of(more));
		return this.applications.run(CustomFactory.class, all.toArray(String[]::new));
	}

	private void startServers(Address address) {
		startMaster(address);
		configure(address);
	}

	private void startServersWithReplica(Address address) {
		startMaster(address);
		RedisServer replica = this.applications.closeAfterTest(RedisServer.start("--masterauth", "admin", "--replicaof",
				this.master.host(), Integer.toString(this.master.port())));
		await().until(() -> this.master.cli("INFO", "replication").contains(replica.port() + ",state=online"));
		configure(address);
		await().until(() -> this.sentinels.stream()
			.allMatch((sentinel) -> sentinel.cli("INFO", "sentinel").contains("slaves=1")));
	}

	private void startMaster(Address address) {
		this.master = (address == Address.CLUSTER) ? clusterNode : startServer();
		this.proxy = this.applications.proxy(this.master);
		if (address == Address.CLUSTER) {
			clusterNode.cli("FLUSHALL");
			clusterNode.cli("ACL", "LOG", "RESET");
			clusterNode.cli("CONFIG", "SET", "cluster-announce-port", Integer.toString(this.proxy.port()));
			await().until(() -> clusterNode.cli("CLUSTER", "NODES").contains(":" + this.proxy.port() + "@"));
		}
	}

	private void configure(Address address) {
		int port = this.proxy.port();
		String login = " dlock.username=app dlock.password=secret";
		String url = "redis://app:secret@127.0.0.1:" + port + "/3";
		String settings = switch (address) {
			case HOST_AND_PORT -> "dlock.host=127.0.0.1 dlock.port=" + port + " dlock.database=3" + login;
			case URL -> "dlock.url=" + url;
			case URL_AND_PROPERTIES -> "dlock.url=redis://127.0.0.1:" + port + " dlock.database=3" + login;
			case SENTINEL -> "dlock.sentinel.nodes=" + startSentinel().address() + "," + startSentinel().address()
					+ " dlock.sentinel.master=locks dlock.sentinel.username=watcher dlock.sentinel.password=watch"
					+ " dlock.database=3" + login;
			// Only one of these nodes exists.
			case CLUSTER -> "dlock.cluster.nodes=127.0.0.1:1,127.0.0.1:" + port + ",127.0.0.1:2" + login;
			case APPLICATION_FACTORY -> {
				this.applications
					.registerBean(new LettuceConnectionFactory(LettuceConnectionFactory.createRedisConfiguration(url)));
				yield "dlock.store=redis";
			}
			case OTHER_CLIENT -> {
				this.applications.registerBean(mock(RedisConnectionFactory.class));
				String own = "dlock.host=127.0.0.1 dlock.port=" + port + " dlock.database=3" + login;
				yield "dlock.store=redis " + own.replace("dlock.", "spring.data.redis.");
			}
			case CUSTOM_FACTORY -> "dlock.port=1 custom-url=" + url;
			case CONNECTION_DETAILS -> {
				this.applications.registerBean(new SentinelDetails(startSentinel().port()));
				yield "dlock.port=1 dlock.password=ignored";
			}
		};
		if (address != Address.APPLICATION_FACTORY && address != Address.OTHER_CLIENT) {
			// The application's own Redis, which dlock must not use.
			this.applications.registerBean(new LettuceConnectionFactory("127.0.0.1", 1));
		}
		this.properties.addAll(List.of(settings.split(" ")));
	}

	private RedisServer startServer() {
		return secure(this.applications.closeAfterTest(RedisServer.start()));
	}

	private static RedisServer secure(RedisServer server) {
		server.cli("ACL", "SETUSER", "app", "on", ">secret", "~shop:*", "resetchannels", "&shop:grants:*", "+@all");
		server.cli("CONFIG", "SET", "repl-diskless-sync", "no", "requirepass", "admin");
		server.logInAs("default", "admin");
		return server;
	}

	private RedisServer startSentinel() {
		RedisServer sentinel = RedisServer.startSentinel("sentinel monitor locks 127.0.0.1 " + this.proxy.port() + " 2",
				"sentinel auth-pass locks admin", "requirepass admin", "user watcher on >watch &* +@all");
		sentinel.logInAs("default", "admin");
		this.sentinels.add(sentinel);
		return this.applications.closeAfterTest(sentinel);
	}

	private static String read(RedisServer server, int database, String... command) throws IOException {
		try (RespClient client = new RespClient(server.host(), server.port(), 20_000)) {
			client.execute("AUTH", "admin");
			client.execute("SELECT", Integer.toString(database));
			return client.execute(command);
		}
	}

	private List<String> waits(CommandRecorder recorder) {
		return recorder.commands(this.master)
			.stream()
			.map((command) -> command.substring(command.indexOf('"')))
			.filter((command) -> command.startsWith("\"WAIT\""))
			.toList();
	}

	/** dlock tolerates some denials, such as that of a channel with the wrong prefix. */
	private static void assertNothingWasDenied(RedisServer server) {
		assertThat(server.cli("ACL", "LOG")).isEmpty();
	}

	/** The ways in which an application can tell dlock where Redis is. */
	enum Address {

		HOST_AND_PORT, URL, URL_AND_PROPERTIES, SENTINEL, CLUSTER, APPLICATION_FACTORY, OTHER_CLIENT, CUSTOM_FACTORY,
		CONNECTION_DETAILS

	}

	static class CustomFactory {

		@Bean(autowireCandidate = false)
		@ConditionalOnProperty("custom-url")
		LettuceConnectionFactory dlockRedisConnectionFactory(@Value("${custom-url}") String url) {
			return new LettuceConnectionFactory(LettuceConnectionFactory.createRedisConfiguration(url));
		}

	}

	private record SentinelDetails(int port) implements DlockRedisConnectionDetails, RedisCredentialsProviderFactory {

		@Override
		public RedisConfiguration getRedisConfiguration() {
			RedisSentinelConfiguration sentinels = new RedisSentinelConfiguration().master("locks")
				.sentinel("127.0.0.1", this.port);
			sentinels.setDatabase(3);
			return sentinels;
		}

		@Override
		public RedisCredentialsProviderFactory getCredentialsProviderFactory() {
			return this;
		}

		@Override
		public RedisCredentialsProvider createCredentialsProvider(RedisConfiguration redis) {
			return RedisCredentialsProvider.from(() -> RedisCredentials.just("app", "secret"));
		}

		@Override
		public RedisCredentialsProvider createSentinelCredentialsProvider(RedisSentinelConfiguration redis) {
			return RedisCredentialsProvider.from(() -> RedisCredentials.just("watcher", "watch"));
		}

	}

}
