package io.dlock.internal.store.redis;

import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

import io.dlock.Lease;
import io.dlock.testing.RedisServer;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplications;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.ClientOptions.ReauthenticateBehavior;
import io.lettuce.core.RedisCredentials;
import io.lettuce.core.RedisCredentialsProvider;
import io.lettuce.core.internal.HostAndPort;
import io.lettuce.core.protocol.ProtocolVersion;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.MappingSocketAddressResolver;
import io.lettuce.core.resource.NettyCustomizer;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

import org.springframework.data.redis.connection.RedisClusterConfiguration;
import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration.LettuceClientConfigurationBuilder;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.connection.lettuce.RedisCredentialsProviderFactory;

import static io.dlock.testing.Timing.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

/**
 * Simulates the reported restrictions of managed Redis services. The application's client
 * is configured to connect, and dlock relies on inheriting those settings.
 */
@Tag("slow")
@Tag("oldest")
class ManagedRedisTests {

	@RegisterExtension
	final TestApplications applications = new TestApplications();

	private final LettuceClientConfigurationBuilder client = LettuceClientConfiguration.builder();

	@BeforeEach
	void closeClientResourcesAfterTest() {
		this.applications.closeAfterTest(() -> this.client.build()
			.getClientResources()
			.ifPresent((resources) -> resources.shutdown().syncUninterruptibly()));
	}

	/**
	 * ElastiCache Serverless shards keys behind one address. A script may use only one
	 * slot, including for the channel to which it publishes.
	 */
	@Test
	void locksWorkWhenScriptsAreRestrictedToOneSlot() throws Exception {
		RedisServer server = this.applications.closeAfterTest(RedisServer.startWithSlots("--rename-command", "PUBLISH",
				"", "--rename-command", "SPUBLISH", "PUBLISH"));
		this.client.clientResources(ClientResources.builder().nettyCustomizer(new NettyCustomizer() {

			@Override
			public void afterChannelInitialized(Channel channel) {
				channel.pipeline().addFirst(new StrictScripts());
			}

		}).build());
		assertLocks(new RedisStandaloneConfiguration(server.host(), server.port()));
	}

	/** Typical for a cluster in Docker or behind NAT. */
	@Test
	void locksWorkWhenNodesAnnounceUnreachableAddresses() throws Exception {
		RedisServer server = this.applications.closeAfterTest(
				RedisServer.startWithSlots("--cluster-announce-ip", "10.11.12.13", "--cluster-announce-port", "7000"));
		this.client.clientResources(ClientResources.builder()
			.socketAddressResolver(MappingSocketAddressResolver.create((name) -> new InetAddress[] { loopback(name) },
					(address) -> HostAndPort.of(address.getHostText(), server.port())))
			.build());
		assertLocks(new RedisClusterConfiguration(List.of("redis.internal:7000")));
	}

	private static InetAddress loopback(String name) {
		assertThat(name).isIn("redis.internal", "10.11.12.13");
		return InetAddress.getLoopbackAddress();
	}

	/** Envoy's error reply does not make Lettuce fall back to RESP2. */
	@Test
	void locksWorkWhenProxyRejectsResp3() throws Exception {
		RedisServer server = this.applications.closeAfterTest(RedisServer.start());
		server.cli("ACL", "SETUSER", "default", "-hello");
		this.client.clientOptions(ClientOptions.builder().protocolVersion(ProtocolVersion.RESP2).build());
		assertLocks(new RedisStandaloneConfiguration(server.host(), server.port()));
	}

	/** The application itself is unaffected, because it never subscribes. */
	@Test
	void proxyThatClosesOnSubscribeIsReported() {
		RedisServer server = this.applications.closeAfterTest(RedisServer.start());
		this.client.clientResources(ClientResources.builder().nettyCustomizer(new NettyCustomizer() {
			@Override
			public void afterChannelInitialized(Channel channel) {
				channel.pipeline().addFirst(new NoSubscribers());
			}
		}).build());
		this.applications.registerBean(new LettuceConnectionFactory(
				new RedisStandaloneConfiguration(server.host(), server.port()), this.client.build()));
		TestApplication application = this.applications.run();
		Awaitility.await()
			.untilAsserted(() -> assertThatThrownBy(() -> application.locks().holder("orders"))
				.hasMessageContainingAll("SUBSCRIBE", "proxy"));
	}

	/** Typical for IAM and Entra ID. */
	@ParameterizedTest
	@EnumSource
	void locksSurviveExpiringCredentials(ProtocolVersion protocol) throws Exception {
		this.client.clientOptions(ClientOptions.builder()
			.protocolVersion(protocol)
			.reauthenticateBehavior(ReauthenticateBehavior.ON_NEW_CREDENTIALS)
			.build());
		RedisServer server = this.applications.closeAfterTest(RedisServer.start());
		AtomicInteger password = new AtomicInteger();
		this.client.redisCredentialsProviderFactory(new RedisCredentialsProviderFactory() {

			@Override
			public RedisCredentialsProvider createCredentialsProvider(RedisConfiguration redis) {
				return RedisCredentialsProvider.from(() -> RedisCredentials.just("app", password.toString()));
			}

		});
		server.cli("ACL", "SETUSER", "app", "on", ">0", "~*", "&*", "+@all");
		TestApplication application = start(new RedisStandaloneConfiguration(server.host(), server.port()));
		Lease lease = application.lock("orders").acquire();
		for (int i = 1; i <= 3; i++) {
			server.cli("ACL", "SETUSER", "app", "resetpass", ">" + i);
			password.set(i);
			server.cli("CLIENT", "KILL", "USER", "app");
			application.lock("invoices").acquire().close();
		}
		TestApplications.awaitRenewal(lease);
		lease.close();
	}

	private TestApplication start(RedisConfiguration redis) {
		this.applications.registerBean(new LettuceConnectionFactory(redis, this.client.build()));
		return this.applications.run().awaitConnected();
	}

	private void assertLocks(RedisConfiguration redis) throws Exception {
		TestApplication one = start(redis);
		TestApplication two = this.applications.run();
		Lease lease = one.lock("orders").acquire();
		CompletableFuture<Lease> waiting = two.request("orders");
		two.events().await("Listening orders");
		lease.close();
		await(waiting).close();
	}

	private static final class NoSubscribers extends ChannelOutboundHandlerAdapter {

		@Override
		public void write(ChannelHandlerContext context, Object message, ChannelPromise written) throws Exception {
			ByteBuf commands = (ByteBuf) message;
			if (commands.toString(StandardCharsets.ISO_8859_1).contains("\r\nSUBSCRIBE\r\n")) {
				commands.release();
				written.setSuccess();
				super.close(context, context.newPromise());
				return;
			}
			super.write(context, message, written);
		}

	}

	/**
	 * Adds a shebang to each script, which makes Redis enforce slot restrictions.
	 */
	private static final class StrictScripts extends ChannelOutboundHandlerAdapter {

		private static final String FIRST_LINE = "#!lua\n";

		private static final Pattern SCRIPT = Pattern.compile("(\r\nEVAL\r\n\\$)(\\d+)\r\n");

		@Override
		public void write(ChannelHandlerContext context, Object message, ChannelPromise written) throws Exception {
			ByteBuf commands = (ByteBuf) message;
			String text = commands.toString(StandardCharsets.ISO_8859_1);
			commands.release();
			String strict = SCRIPT.matcher(text).replaceAll((script) -> {
				int length = Integer.parseInt(script.group(2)) + FIRST_LINE.length();
				return Matcher.quoteReplacement(script.group(1) + length + "\r\n" + FIRST_LINE);
			});
			super.write(context, Unpooled.copiedBuffer(strict, StandardCharsets.ISO_8859_1), written);
		}

	}

}
