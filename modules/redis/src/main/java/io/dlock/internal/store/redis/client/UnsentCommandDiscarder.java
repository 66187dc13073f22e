package io.dlock.internal.store.redis.client;

import java.net.SocketAddress;
import java.util.Objects;

import io.lettuce.core.AbstractRedisClient;
import io.lettuce.core.RedisChannelHandler;
import io.lettuce.core.RedisConnectionStateListener;
import io.lettuce.core.protocol.CommandHandler;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOption;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import io.netty.channel.group.ChannelGroup;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import org.springframework.beans.DirectFieldAccessor;

/**
 * Resets a connection that is closed while a command awaits its response. The operating
 * system would otherwise keep retransmitting the command, and an acquisition that arrives
 * after its release blocks the lock for one TTL. Other connections are closed normally,
 * because proxies may log a reset as an error. A command that Redis or a proxy has
 * already received can still run late.
 * <p>
 * This is not a {@code NettyCustomizer}, which would be lost if the application replaced
 * the client resources or the connection factory.
 */
public final class UnsentCommandDiscarder {

	private static final Logger logger = LoggerFactory.getLogger(UnsentCommandDiscarder.class);

	/** Confined to the connector thread. */
	private boolean warned;

	/** Confined to the connector thread. */
	private Runnable listenerRemoval = () -> {
	};

	/**
	 * Covers the connections that the given client opens, instead of an earlier client.
	 */
	public void attachTo(AbstractRedisClient client) {
		detach();
		ChannelGroup channels = findChannels(client);
		if (channels == null) {
			return;
		}
		RedisConnectionStateListener listener = new RedisConnectionStateListener() {

			@Override
			public void onRedisConnected(RedisChannelHandler<?, ?> connection, SocketAddress address) {
				addHandlers(channels);
			}

		};
		client.addListener(listener);
		this.listenerRemoval = () -> client.removeListener(listener);
	}

	/** Lettuce exposes its channels only to subclasses. */
	private @Nullable ChannelGroup findChannels(AbstractRedisClient client) {
		try {
			return (ChannelGroup) Objects.requireNonNull(new DirectFieldAccessor(client).getPropertyValue("channels"));
		}
		catch (RuntimeException ex) {
			if (!this.warned) {
				this.warned = true;
				logger.warn("Cannot access the channels of this Lettuce version, so a free lock may be unavailable for"
						+ " one TTL after a network outage. Upgrade dlock, or use the Lettuce version that Spring Boot manages",
						ex);
			}
			return null;
		}
	}

	/** Stops covering new connections. */
	public void detach() {
		this.listenerRemoval.run();
	}

	/** Called on the event loop of a new channel, which Lettuce does not identify. */
	private static void addHandlers(ChannelGroup channels) {
		for (Channel channel : channels) {
			if (channel.eventLoop().inEventLoop() && channel.pipeline().get(ResetHandler.class) == null) {
				channel.pipeline().addLast(new ResetHandler());
			}
		}
	}

	private static final class ResetHandler extends ChannelOutboundHandlerAdapter {

		@Override
		public void close(ChannelHandlerContext context, ChannelPromise promise) throws Exception {
			// A command stays on the stack until its response, even if it has timed out.
			CommandHandler commands = context.pipeline().get(CommandHandler.class);
			if (context.channel().isActive() && commands != null && !commands.getStack().isEmpty()) {
				context.channel().config().setOption(ChannelOption.SO_LINGER, 0);
			}
			super.close(context, promise);
		}

	}

}
