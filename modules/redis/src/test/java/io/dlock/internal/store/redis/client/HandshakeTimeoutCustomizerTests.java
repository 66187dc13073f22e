package io.dlock.internal.store.redis.client;

import java.net.ConnectException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

import io.dlock.testing.PortAllocator;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisConnectionException;
import io.lettuce.core.RedisURI;
import io.lettuce.core.SslOptions;
import io.lettuce.core.resource.ClientResources;
import io.netty.util.concurrent.DefaultThreadFactory;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.catchThrowable;

/**
 * Tests for {@link HandshakeTimeoutCustomizer}.
 */
@ExtendWith(OutputCaptureExtension.class)
@Tag("valkey")
@Tag("oldest")
class HandshakeTimeoutCustomizerTests {

	@Test
	@Tag("slow")
	void timeoutOfRefusedConnectionLogsNoErrorAfterShutdown(CapturedOutput output) throws Exception {
		ClientResources resources = ClientResources.builder()
			.nettyCustomizer(new HandshakeTimeoutCustomizer())
			.threadFactoryProvider((name) -> new DefaultThreadFactory("refused-" + name, true))
			.build();
		try {
			RedisURI uri = RedisURI.create("127.0.0.1", PortAllocator.freePort());
			uri.setTimeout(Duration.ofSeconds(1));
			try (RedisClient client = RedisClient.create(resources, uri)) {
				assertThatExceptionOfType(RedisConnectionException.class).isThrownBy(client::connect)
					.havingRootCause()
					.isExactlyInstanceOf(ConnectException.class);
			}
			CountDownLatch timeoutPassed = new CountDownLatch(1);
			resources.timer().newTimeout((timeout) -> timeoutPassed.countDown(), 1500, TimeUnit.MILLISECONDS);
			timeoutPassed.await();
		}
		finally {
			resources.shutdown().get();
		}
		// The clients of earlier tests can log the same error on their own threads.
		assertThat(output).doesNotContainPattern("\\[refused-.*Failed to submit a listener notification task");
	}

	/** Like Redis, this server does not respond to a request for TLS. */
	@Tag("slow")
	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void eitherTimeoutNamesMissingTls(boolean lettuceFirst) throws Exception {
		Duration brief = Duration.ofSeconds(2);
		ClientResources resources = ClientResources.builder().nettyCustomizer(new HandshakeTimeoutCustomizer()).build();
		try (ServerSocket silent = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
			RedisURI uri = RedisURI.builder()
				.withHost(silent.getInetAddress().getHostAddress())
				.withPort(silent.getLocalPort())
				.withSsl(true)
				.withTimeout(lettuceFirst ? brief : Duration.ofHours(1))
				.build();
			try (RedisClient client = RedisClient.create(resources, uri)) {
				client.setOptions(ClientOptions.builder()
					.sslOptions(
							SslOptions.builder().handshakeTimeout(lettuceFirst ? Duration.ofHours(1) : brief).build())
					.build());
				assertThat(RedisErrorTranslator.translateConnectFailure(catchThrowable(client::connect), ""))
					.hasMessageContaining("does not use TLS");
			}
		}
		finally {
			resources.shutdown(0, 1, TimeUnit.SECONDS).get();
		}
	}

}
