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
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.DefaultClientResources;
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
 * Decorates a resolver group so that lookups fail after the connect timeout. If the
 * delegate is Netty's default group, as is usual with Spring Boot 3.5, lookups run on
 * separate threads, because the JDK's resolver would block the event loop and stall the
 * connections to other servers. This class is thread-safe.
 */
public final class NonBlockingResolverGroup extends AddressResolverGroup<SocketAddress> {

	private final AddressResolverGroup<?> delegate;

	private final Duration connectTimeout;

	/** A lookup cannot be interrupted, so later attempts join the pending one. */
	private final Map<String, CompletableFuture<InetAddress>> pendingLookups = new ConcurrentHashMap<>();

	public NonBlockingResolverGroup(AddressResolverGroup<?> delegate, Duration connectTimeout) {
		this.delegate = delegate;
		this.connectTimeout = connectTimeout;
	}

	/**
	 * Returns whether the resources use {@code DnsResolvers.JVM_DEFAULT} and no custom
	 * resolver. Lettuce 6 then performs a blocking lookup before it consults the group.
	 */
	public static boolean usesJvmDefault(ClientResources resources) {
		AddressResolverGroup<?> group = resources.addressResolverGroup();
		SocketAddressResolver resolver = resources.socketAddressResolver();
		boolean customGroup = group != DefaultAddressResolverGroup.INSTANCE
				&& group != DefaultClientResources.DEFAULT_ADDRESS_RESOLVER_GROUP;
		if (customGroup || resolver.getClass() != SocketAddressResolver.class) {
			return false;
		}
		DirectFieldAccessor fields = new DirectFieldAccessor(resolver);
		return fields.isReadableProperty("dnsResolver")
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
	 * Fails the result when the timeout expires or the event loop shuts down, which
	 * cancels the task. Netty would log an error if a lookup completed the result after
	 * the shutdown.
	 */
	private void failAfterTimeout(Promise<?> result, EventExecutor eventLoop) {
		long millis = this.connectTimeout.toMillis();
		eventLoop.schedule(() -> null, millis, TimeUnit.MILLISECONDS)
			.addListener((timeout) -> result.tryFailure(
					new UnknownHostException("the DNS lookup exceeded dlock.connect-timeout (" + millis + " ms)")));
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
