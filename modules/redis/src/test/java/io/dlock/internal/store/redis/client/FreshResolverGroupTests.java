package io.dlock.internal.store.redis.client;

import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;

import io.lettuce.core.resource.DefaultEventLoopGroupProvider;
import io.lettuce.core.resource.Transports;
import io.netty.channel.EventLoopGroup;
import io.netty.resolver.ResolvedAddressTypes;
import io.netty.resolver.dns.DnsNameResolverBuilder;
import io.netty.resolver.dns.SingletonDnsServerAddressStreamProvider;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.awaitility.Awaitility.await;

/**
 * Tests for {@link FreshResolverGroup}, with a DNS server whose records last an hour.
 */
@Tag("oldest")
@Tag("slow")
class FreshResolverGroupTests {

	private static final int SILENT = 0;

	private static final int DELETED = -3;

	private final EventLoopGroup eventLoops = new DefaultEventLoopGroupProvider(1)
		.allocate(Transports.eventLoopGroupClass());

	private DatagramSocket server;

	private FreshResolverGroup resolvers;

	/** The last byte of the address, or else the negated error code of the response. */
	private volatile int answer = 1;

	@BeforeEach
	void start() throws Exception {
		this.server = new DatagramSocket(0, InetAddress.getLoopbackAddress());
		Thread.ofPlatform().daemon().start(this::serve);
		this.resolvers = new FreshResolverGroup(new DnsNameResolverBuilder()
			.nameServerProvider(new SingletonDnsServerAddressStreamProvider(
					(InetSocketAddress) this.server.getLocalSocketAddress()))
			.resolvedAddressTypes(ResolvedAddressTypes.IPV4_ONLY)
			.searchDomains(List.of("first.test", "last.test"))
			.ndots(5)
			.queryTimeoutMillis(1000));
		assertThat(resolve()).isEqualTo("127.0.0.1");
	}

	@AfterEach
	void stop() {
		this.server.close();
		var _ = this.eventLoops.shutdownGracefully();
	}

	@Test
	void newAddressIsFoundDespiteTtlOfRecord() {
		this.answer = 2;
		await().until(this::resolve, "127.0.0.2"::equals);
	}

	@Test
	void previousAddressIsUsedWhileServerIsSilent() {
		this.answer = SILENT;
		await().during(Duration.ofSeconds(3)).until(this::resolve, "127.0.0.1"::equals);
	}

	/** The codes are SERVFAIL and REFUSED. The other search domains yield NXDOMAIN. */
	@ParameterizedTest
	@ValueSource(ints = { 2, 5 })
	void previousAddressIsUsedWhileServerFails(int code) {
		this.answer = -code;
		await().during(Duration.ofMillis(1500)).until(this::resolve, "127.0.0.1"::equals);
	}

	@Test
	void addressOfDeletedNameIsForgotten() {
		this.answer = DELETED;
		await().until(() -> catchThrowable(this::resolve) instanceof UnknownHostException);
		this.answer = SILENT;
		assertThat(catchThrowable(this::resolve)).isInstanceOf(UnknownHostException.class);
	}

	private String resolve() throws InterruptedException {
		return this.resolvers.getResolver(this.eventLoops.next())
			.resolve(InetSocketAddress.createUnresolved("redis.test", 1))
			.sync()
			.getNow()
			.getAddress()
			.getHostAddress();
	}

	private void serve() {
		try {
			while (true) {
				DatagramPacket packet = new DatagramPacket(new byte[512], 512);
				this.server.receive(packet);
				int last = this.answer;
				if (last != SILENT) {
					packet.setLength(toResponse(packet.getData(), last));
					this.server.send(packet);
				}
			}
		}
		catch (IOException _) {
			// The test has closed the socket.
		}
	}

	/** Turns the query into a response, as in RFC 1035, and returns its length. */
	private static int toResponse(byte[] query, int answer) {
		ByteBuffer message = ByteBuffer.wrap(query);
		String name = new String(query, 12, 64, StandardCharsets.ISO_8859_1).split("\0", 2)[0];
		int last = name.contains("first") ? answer : DELETED;
		message.putShort(2, (short) (0x8180 | Math.max(0, -last)));
		message.putShort(6, (short) ((last < 0) ? 0 : 1)).putShort(10, (short) 0).position(12 + name.length() + 1 + 4);
		if (last > 0) {
			message.putShort((short) 0xC00C).putShort((short) 1).putShort((short) 1).putInt(3600);
			message.putShort((short) 4).putInt(0x7F000000 + last);
		}
		return message.position();
	}

}
