package io.dlock.internal.store.redis;

import java.util.Set;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;

import io.dlock.internal.store.RecordingListener;
import io.dlock.testing.TestConnectionFactories;
import io.lettuce.core.protocol.RedisHandshakeHandler;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.NettyCustomizer;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests for a handshake that fails before Lettuce has asked for its result.
 */
@Tag("valkey")
class LostHandshakeErrorTests extends RedisTestSupport {

	private static final AtomicInteger errorsToLose = new AtomicInteger();

	private static final ClientResources resources = ClientResources.builder()
		.nettyCustomizer(new HandshakeRemover())
		.build();

	@AfterAll
	static void shutDownResources() {
		resources.shutdown().syncUninterruptibly();
	}

	@Test
	void missingPasswordOfServerIsReported() {
		this.server.cli("CONFIG", "SET", "requirepass", "secret");
		errorsToLose.set(1);
		assertThat(firstFailure(new RedisStandaloneConfiguration(this.server.host(), this.server.port())))
			.hasMessageContainingAll("NOAUTH", "dlock.password");
	}

	/** The handshake fails before it matters that the server is not a sentinel. */
	@Test
	void missingPasswordOfSentinelIsReported() {
		this.server.cli("CONFIG", "SET", "requirepass", "secret");
		errorsToLose.set(1);
		assertThat(firstFailure(new RedisSentinelConfiguration("mymaster", Set.of(this.server.address()))))
			.hasMessageContainingAll("NOAUTH", "dlock.sentinel.password");
	}

	@Test
	void closedConnectionIsReportedWhenEveryErrorIsLost() {
		errorsToLose.set(Integer.MAX_VALUE);
		assertThat(firstFailure(new RedisStandaloneConfiguration(this.server.host(), this.server.port())))
			.hasMessageContaining("Connection closed prematurely");
	}

	private Throwable firstFailure(RedisConfiguration address) {
		RecordingListener listener = new RecordingListener();
		store(closeAfterTest(TestConnectionFactories.to(address, resources))).start("app:one", listener);
		await().until(() -> !listener.causes().isEmpty());
		return listener.causes().get(0);
	}

	/** Leaves a channel as a failed handshake does: closed, and without its handler. */
	private static final class HandshakeRemover implements NettyCustomizer {

		@Override
		public void afterChannelInitialized(Channel channel) {
			if (errorsToLose.getAndDecrement() <= 0) {
				return;
			}
			channel.pipeline().replace(RedisHandshakeHandler.class, "closer", new ChannelInboundHandlerAdapter() {

				@Override
				public void channelActive(ChannelHandlerContext context) {
					Future<?> unused = context.close();
				}

			});
		}

	}

}
