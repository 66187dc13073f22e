package io.dlock.faults;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

import io.dlock.Lease;
import io.dlock.testing.application.TestApplicationProcess;
import io.dlock.testing.application.TestApplications;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.DefaultClientResources;
import io.lettuce.core.resource.DnsResolvers;
import io.lettuce.core.resource.SocketAddressResolver;
import io.netty.resolver.DefaultAddressResolverGroup;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Bean;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests for lookups that hang in the JDK's resolver, with the client resources that dlock
 * builds. The hosts file of the process is a named pipe without a writer, so no lookup of
 * a name ever returns.
 */
@Tag("slow")
@Tag("boot3")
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

		// The warning follows the second attempt, which must reuse the pending lookup.
		await().untilAsserted(() -> assertThat(process.output())
			.containsPattern("Sentinel first.test:1 is unavailable.*DNS lookup.*dlock.connect-timeout"));
		List<Boolean> daemons = process.call((node) -> threadsInLookup().map(Thread::isDaemon).toList());
		assertThat(daemons).containsExactly(true, true);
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
