package io.dlock.autoconfigure;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;

import io.dlock.LockRegistry;
import io.dlock.internal.store.redis.client.HandshakeTimeoutCustomizer;
import io.dlock.testing.RedisServer;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.DnsResolver;
import io.lettuce.core.resource.DnsResolvers;
import io.lettuce.core.resource.SocketAddressResolver;
import io.netty.resolver.AddressResolver;
import io.netty.resolver.AddressResolverGroup;
import io.netty.resolver.InetNameResolver;
import io.netty.util.concurrent.EventExecutor;
import io.netty.util.concurrent.Future;
import io.netty.util.concurrent.Promise;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.assertj.AssertableApplicationContext;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.context.runner.ContextConsumer;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatException;
import static org.awaitility.Awaitility.await;

/**
 * Tests for a DNS lookup that takes longer than {@code dlock.connect-timeout}.
 */
@Tag("slow")
@Tag("boot3")
class SlowDnsTests {

	@ParameterizedTest
	@ValueSource(strings = { "host=redis.test", "url=rediss://redis.test", "cluster.nodes=redis.test:1",
			"sentinel.nodes=redis.test:1" })
	void failureNamesLookupAndTimeout(String address) {
		new ApplicationContextRunner().withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class))
			.withBean(RedisConnectionConfiguration.CLIENT_RESOURCES, ClientResources.class,
					() -> ClientResources.builder()
						.addressResolverGroup(new SlowResolverGroup(Duration.ofSeconds(1)))
						.nettyCustomizer(new HandshakeTimeoutCustomizer())
						.build(),
					(definition) -> definition.setDestroyMethodName("shutdown"))
			.withPropertyValues("dlock.store=redis", "dlock.connect-timeout=100ms", "dlock." + address)
			.run((context) -> await().untilAsserted(
					() -> assertThatException().isThrownBy(() -> context.getBean(LockRegistry.class).holder("a"))
						.withMessageContainingAll("DNS lookup", "dlock.connect-timeout")));
	}

	/** Only the application's resolver hangs, so a timeout shows that it was used. */
	@Test
	void timeoutEndsLookupOfInheritedResolver() {
		runWithInheritedResolver(DnsResolvers.UNRESOLVED, Duration.ofHours(1), 1,
				(context) -> await().untilAsserted(() -> assertThatException()
					.isThrownBy(() -> context.getBean(LockRegistry.class).holder("a"))
					.withMessageContainingAll("redis.test", "DNS lookup", "dlock.connect-timeout", "name server")));
	}

	/** With {@code JVM_DEFAULT}, Lettuce 6 passes unknown names on to the group. */
	@ParameterizedTest
	@EnumSource
	void inheritedResolverSuppliesAddress(DnsResolvers first) {
		try (RedisServer server = RedisServer.start()) {
			runWithInheritedResolver(first, Duration.ofMillis(50), server.port(),
					(context) -> context.getBean(LockRegistry.class)
						.obtain("orders")
						.run(() -> assertThat(server.hasLock("orders")).isTrue()));
		}
	}

	private static void runWithInheritedResolver(DnsResolver first, Duration delay, int port,
			ContextConsumer<AssertableApplicationContext> test) {
		ClientResources resources = ClientResources.builder()
			.socketAddressResolver(SocketAddressResolver.create(first))
			.addressResolverGroup(new SlowResolverGroup(delay))
			.build();
		try {
			new ApplicationContextRunner().withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class))
				.withBean(LettuceConnectionFactory.class,
						() -> new LettuceConnectionFactory(new RedisStandaloneConfiguration("redis.test", port),
								LettuceClientConfiguration.builder().clientResources(resources).build()))
				.withPropertyValues("dlock.store=redis")
				.run(test);
		}
		finally {
			resources.shutdown().syncUninterruptibly();
		}
	}

	private static final class SlowResolverGroup extends AddressResolverGroup<InetSocketAddress> {

		private final Duration delay;

		SlowResolverGroup(Duration delay) {
			this.delay = delay;
		}

		@Override
		protected AddressResolver<InetSocketAddress> newResolver(EventExecutor executor) {
			return new InetNameResolver(executor) {

				@Override
				protected void doResolve(String host, Promise<InetAddress> result) {
					Future<?> unused = executor.schedule(() -> result.trySuccess(InetAddress.getLoopbackAddress()),
							SlowResolverGroup.this.delay.toMillis(), TimeUnit.MILLISECONDS);
				}

				@Override
				protected void doResolveAll(String host, Promise<List<InetAddress>> result) {
					throw new UnsupportedOperationException();
				}

			}.asAddressResolver();
		}

	}

}
