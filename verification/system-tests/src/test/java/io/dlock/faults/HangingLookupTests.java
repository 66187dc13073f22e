package io.dlock.faults;

import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

import io.dlock.Lease;
import io.dlock.testing.RedisServer;
import io.dlock.testing.application.TestApplicationProcess;
import io.dlock.testing.application.TestApplications;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.DefaultClientResources;
import io.lettuce.core.resource.DnsResolvers;
import io.lettuce.core.resource.SocketAddressResolver;
import io.netty.resolver.DefaultAddressResolverGroup;
import io.netty.util.concurrent.EventExecutor;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Bean;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests for lookups in the JDK's resolver, with the client resources that dlock builds.
 * To make them hang, the hosts file of the process is a named pipe without a writer.
 */
@Tag("slow")
@Tag("oldest")
@DisabledOnOs(value = OS.WINDOWS, disabledReason = "Requires mkfifo")
class HangingLookupTests {

	private static final String HANGING_NODES = "first.test:1,second.test:1";

	@RegisterExtension
	final TestApplications applications = new TestApplications(Duration.ofSeconds(10), Duration.ofSeconds(2));

	@TempDir
	Path directory;

	/** Lettuce 7 has another default, and no {@code DnsResolvers.JVM_DEFAULT}. */
	static Stream<JdkResolver> resolvers() {
		return (DefaultClientResources.DEFAULT_ADDRESS_RESOLVER_GROUP == DefaultAddressResolverGroup.INSTANCE)
				? Stream.of(JdkResolver.values()) : Stream.of(JdkResolver.APPLICATION_RESOLVER_GROUP);
	}

	@ParameterizedTest
	@MethodSource("resolvers")
	void lockIsRenewedWhileLookupsOfSentinelsHang(JdkResolver resolver) throws Exception {
		String nodes = HANGING_NODES + "," + String.join(",", this.applications.sentinels().nodes());
		TestApplicationProcess process = (resolver == JdkResolver.DEFAULT)
				? start(List.of("dlock.sentinel.nodes=" + nodes))
				: start(List.of("sentinels=" + nodes, "resolver=" + resolver), ApplicationRedis.class);

		assertThat(process.call((node) -> {
			try (Lease lease = node.lock("orders").acquire()) {
				TestApplications.awaitRenewal(lease);
				return lease.isValid();
			}
		}).booleanValue()).isTrue();

		List<Boolean> daemons = process.call((node) -> {
			// Another attempt must join the pending lookup.
			ClientResources resources = node.context().getBean("dlockClientResources", ClientResources.class);
			EventExecutor executor = resources.eventExecutorGroup().next();
			assertThat(resources.addressResolverGroup()
				.getResolver(executor)
				.resolve(InetSocketAddress.createUnresolved("first.test", 1))
				.await(500)).isFalse();
			return threadsInLookup().map(Thread::isDaemon).toList();
		});
		assertThat(daemons).containsExactly(true, true);
	}

	@Test
	@EnabledOnOs(value = OS.LINUX, disabledReason = "Requires a second loopback address")
	void reconnectFollowsNameToNewAddress() throws Exception {
		RedisServer server = this.applications.closeAfterTest(RedisServer.startFromFile());
		server.cli("CONFIG", "SET", "bind", "127.0.0.1 127.0.0.2", "protected-mode", "no");
		Path hosts = Files.writeString(this.directory.resolve("hosts"), "127.0.0.2 redis.test");
		TestApplicationProcess process = this.applications.process("process",
				List.of("-Djdk.net.hosts.file=" + hosts, "-Dsun.net.inetaddr.ttl=0"), List.of("port=" + server.port()),
				NamedRedis.class);
		process.call((node) -> node.hold("orders"));
		assertThat(server.cli("CLIENT", "LIST")).contains("laddr=127.0.0.2:");

		Files.writeString(hosts, "127.0.0.1 redis.test");
		server.cli("CLIENT", "KILL", "LADDR", "127.0.0.2:" + server.port());
		await().until(() -> server.cli("CLIENT", "LIST"), (clients) -> clients.contains("cmd=evalsha"));
		assertThat(server.cli("CLIENT", "LIST")).doesNotContain("laddr=127.0.0.2:");
	}

	private TestApplicationProcess start(List<String> properties, Class<?>... configurations) throws Exception {
		Path hosts = this.directory.resolve("hosts");
		assertThat(new ProcessBuilder("mkfifo", hosts.toString()).start().waitFor()).isZero();
		// Allow only two event loops, so that two blocking lookups could stall both.
		return this.applications.process("process",
				List.of("-Djdk.net.hosts.file=" + hosts, "-XX:ActiveProcessorCount=2"), properties, configurations);
	}

	private static Stream<Thread> threadsInLookup() {
		return Thread.getAllStackTraces()
			.entrySet()
			.stream()
			.filter((thread) -> Arrays.toString(thread.getValue()).contains("InetAddress.getAllByName"))
			.map(Map.Entry::getKey);
	}

	/** The ways in which dlock ends up with the JDK's resolver. */
	enum JdkResolver {

		DEFAULT, APPLICATION_RESOLVER_GROUP, APPLICATION_DNS_RESOLVER

	}

	static class NamedRedis {

		@Bean(destroyMethod = "shutdown")
		ClientResources clientResources() {
			return ClientResources.builder().addressResolverGroup(DefaultAddressResolverGroup.INSTANCE).build();
		}

		@Bean
		LettuceConnectionFactory connectionFactory(ClientResources resources, @Value("${port}") int port) {
			return new LettuceConnectionFactory(new RedisStandaloneConfiguration("redis.test", port),
					LettuceClientConfiguration.builder().clientResources(resources).build());
		}

	}

	static class ApplicationRedis {

		@Bean(destroyMethod = "shutdown")
		ClientResources clientResources(@Value("${resolver}") JdkResolver resolver) {
			ClientResources.Builder builder = ClientResources.builder();
			if (resolver == JdkResolver.APPLICATION_DNS_RESOLVER) {
				return builder.socketAddressResolver(SocketAddressResolver.create(DnsResolvers.valueOf("JVM_DEFAULT")))
					.build();
			}
			return builder.addressResolverGroup(DefaultAddressResolverGroup.INSTANCE).build();
		}

		@Bean
		LettuceConnectionFactory connectionFactory(ClientResources resources,
				@Value("${sentinels}") Set<String> sentinels) {
			return new LettuceConnectionFactory(new RedisSentinelConfiguration("mymaster", sentinels),
					LettuceClientConfiguration.builder().clientResources(resources).build());
		}

	}

}
