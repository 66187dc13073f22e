package io.dlock.internal.store.redis.client;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

import io.dlock.internal.store.StoreTimer;
import io.lettuce.core.resource.SocketAddressResolver;
import io.netty.resolver.AbstractAddressResolver;
import io.netty.resolver.AddressResolver;
import io.netty.resolver.AddressResolverGroup;
import io.netty.resolver.DefaultAddressResolverGroup;
import io.netty.util.concurrent.EventExecutor;
import io.netty.util.concurrent.Promise;
import io.netty.util.concurrent.PromiseNotifier;

import org.springframework.beans.DirectFieldAccessor;

/**
 * Resolves names as another group does, but within the connect timeout. If that group
 * uses the JDK's blocking resolver, as it does by default on Spring Boot 3.5, the lookups
 * run on separate threads. On an event loop, a slow lookup would stall the connections to
 * other servers. This class is thread-safe.
 */
public final class NonBlockingResolverGroup extends AddressResolverGroup<SocketAddress> {

	private final AddressResolverGroup<?> delegate;

	private final Duration connectTimeout;

	/** A lookup cannot be interrupted, so later attempts share it and its thread. */
	private final Map<String, CompletableFuture<InetAddress>> pendingLookups = new ConcurrentHashMap<>();

	public NonBlockingResolverGroup(AddressResolverGroup<?> delegate, Duration connectTimeout) {
		this.delegate = delegate;
		this.connectTimeout = connectTimeout;
	}

	/**
	 * Returns whether a resolver does nothing but call the JDK. Lettuce 6 does so before
	 * it consults the group if the application selects {@code DnsResolvers.JVM_DEFAULT}.
	 */
	public static boolean isJdkResolver(SocketAddressResolver resolver) {
		DirectFieldAccessor fields = new DirectFieldAccessor(resolver);
		return resolver.getClass() == SocketAddressResolver.class && fields.isReadableProperty("dnsResolver")
				&& "JVM_DEFAULT".equals(String.valueOf(fields.getPropertyValue("dnsResolver")));
	}

	@Override
	protected AddressResolver<SocketAddress> newResolver(EventExecutor eventLoop) {
		AddressResolver<?> resolver = this.delegate.getResolver(eventLoop);
		return new AbstractAddressResolver<>(eventLoop, SocketAddress.class) {

			@Override
			protected boolean doIsResolved(SocketAddress address) {
				return !resolver.isSupported(address) || resolver.isResolved(address);
			}

			@Override
			protected void doResolve(SocketAddress address, Promise<SocketAddress> result) {
				failAfterTimeout(result, eventLoop);
				if (NonBlockingResolverGroup.this.delegate == DefaultAddressResolverGroup.INSTANCE) {
					resolveWithJdk((InetSocketAddress) address, result);
				}
				else {
					Future<?> unused = PromiseNotifier.cascade(false, resolver.resolve(address), result);
				}
			}

			@Override
			protected void doResolveAll(SocketAddress address, Promise<List<SocketAddress>> result) {
				throw new UnsupportedOperationException("A connection needs only one address");
			}

		};
	}

	/**
	 * The listener also runs if a shutdown cancels the task. Netty would log an error if
	 * a lookup completed the result after that.
	 */
	private void failAfterTimeout(Promise<?> result, EventExecutor eventLoop) {
		eventLoop.schedule(() -> null, this.connectTimeout.toMillis(), TimeUnit.MILLISECONDS)
			.addListener((timeout) -> result.tryFailure(new UnknownHostException(
					"the DNS lookup took longer than dlock.connect-timeout. Check the name server, or increase that timeout")));
	}

	private void resolveWithJdk(InetSocketAddress address, Promise<SocketAddress> result) {
		CompletableFuture<?> unused = joinOrStartLookup(address.getHostString())
			.handle((resolved, failure) -> (failure != null) ? result.tryFailure(failure)
					: result.trySuccess(new InetSocketAddress(resolved, address.getPort())));
	}

	private CompletableFuture<InetAddress> joinOrStartLookup(String host) {
		CompletableFuture<InetAddress> lookup = new CompletableFuture<>();
		CompletableFuture<InetAddress> pending = this.pendingLookups.putIfAbsent(host, lookup);
		if (pending != null) {
			return pending;
		}
		try {
			StoreTimer.newThread("dlock-dns", () -> lookUp(host, lookup)).start();
		}
		catch (OutOfMemoryError ex) {
			lookUp(host, lookup); // A reconnect must not depend on a new thread.
		}
		return lookup;
	}

	private void lookUp(String host, CompletableFuture<InetAddress> lookup) {
		try {
			lookup.complete(InetAddress.getByName(host));
		}
		catch (Throwable ex) {
			lookup.completeExceptionally(ex);
		}
		finally {
			this.pendingLookups.remove(host);
		}
	}

}
