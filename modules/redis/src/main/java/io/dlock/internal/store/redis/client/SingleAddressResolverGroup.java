package io.dlock.internal.store.redis.client;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;

import io.netty.resolver.AddressResolver;
import io.netty.resolver.AddressResolverGroup;
import io.netty.resolver.InetNameResolver;
import io.netty.util.concurrent.EventExecutor;
import io.netty.util.concurrent.Promise;

/**
 * Adapts an asynchronous lookup of one address to Netty's resolver interfaces.
 */
abstract class SingleAddressResolverGroup extends AddressResolverGroup<InetSocketAddress> {

	@Override
	protected AddressResolver<InetSocketAddress> newResolver(EventExecutor eventLoop) {
		return new InetNameResolver(eventLoop) {

			@Override
			protected void doResolve(String host, Promise<InetAddress> result) {
				lookUp(host, eventLoop, result);
			}

			@Override
			protected void doResolveAll(String host, Promise<List<InetAddress>> result) {
				throw new UnsupportedOperationException("A connection needs only one address");
			}

		}.asAddressResolver();
	}

	/** Starts a lookup that completes the result. It must not block the event loop. */
	abstract void lookUp(String host, EventExecutor eventLoop, Promise<InetAddress> result);

}
