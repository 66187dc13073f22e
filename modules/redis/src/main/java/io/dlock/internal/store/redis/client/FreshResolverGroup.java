package io.dlock.internal.store.redis.client;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

import io.lettuce.core.resource.Transports;
import io.netty.channel.socket.SocketChannel;
import io.netty.handler.codec.dns.DnsResponseCode;
import io.netty.resolver.AddressResolver;
import io.netty.resolver.dns.DnsAddressResolverGroup;
import io.netty.resolver.dns.DnsErrorCauseException;
import io.netty.resolver.dns.DnsNameResolverBuilder;
import io.netty.util.concurrent.EventExecutor;
import io.netty.util.concurrent.Future;
import io.netty.util.concurrent.Promise;
import org.jspecify.annotations.Nullable;

/**
 * Replaces Lettuce's DNS resolver, which caches an address for as long as its record
 * allows. A lookup mostly follows the loss of a server, which may return at another
 * address, so this group asks again. If the answer is late or the DNS server fails, the
 * connection tries the previous address meanwhile. This class is thread-safe.
 */
public final class FreshResolverGroup extends SingleAddressResolverGroup {

	/** Lets the connections to one server share a lookup. */
	private static final int CACHE_SECONDS = 1;

	private static final long PATIENCE_MILLIS = 200;

	private final DnsAddressResolverGroup dns;

	private final Map<String, InetSocketAddress> previousAddresses = new ConcurrentHashMap<>();

	public FreshResolverGroup() {
		this(new DnsNameResolverBuilder());
	}

	FreshResolverGroup(DnsNameResolverBuilder builder) {
		this.dns = new DnsAddressResolverGroup(builder.datagramChannelType(Transports.datagramChannelClass())
			.socketChannelType(Transports.socketChannelClass().asSubclass(SocketChannel.class))
			.ttl(0, CACHE_SECONDS));
	}

	@Override
	@SuppressWarnings("FutureReturnValueIgnored") // Every outcome completes the result.
	void lookUp(String host, EventExecutor eventLoop, Promise<InetAddress> result) {
		InetSocketAddress previous = this.previousAddresses.get(host);
		AddressResolver<InetSocketAddress> resolver = this.dns.getResolver(eventLoop);
		Future<InetSocketAddress> lookup = resolver.resolve(InetSocketAddress.createUnresolved(host, 0));
		lookup.addListener((_) -> {
			if (lookup.isSuccess()) {
				this.previousAddresses.put(host, lookup.getNow());
				result.trySuccess(lookup.getNow().getAddress());
			}
			else if (previous == null) {
				result.tryFailure(lookup.cause());
			}
			else if (isUnknownName(lookup.cause())) {
				// The failure may concern another search domain, so check the full name.
				String fullName = previous.getHostString().replaceFirst("\\.?$", ".");
				resolver.resolve(InetSocketAddress.createUnresolved(fullName, 0)).addListener((check) -> {
					// The address of a deleted name may soon belong to another server.
					if (isUnknownName(check.cause())) {
						this.previousAddresses.remove(host, previous);
						result.tryFailure(lookup.cause());
					}
				});
			}
		});
		if (previous != null && !result.isDone()) {
			eventLoop.schedule(() -> result.trySuccess(previous.getAddress()), PATIENCE_MILLIS, TimeUnit.MILLISECONDS);
		}
	}

	private static boolean isUnknownName(@Nullable Throwable failure) {
		return failure != null && failure.getCause() instanceof DnsErrorCauseException error
				&& DnsResponseCode.NXDOMAIN.equals(error.getCode());
	}

}
