package io.dlock.internal.store.redis.client;

import java.net.ConnectException;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

import io.dlock.testing.PortAllocator;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisConnectionException;
import io.lettuce.core.RedisURI;
import io.lettuce.core.resource.ClientResources;
import io.netty.util.concurrent.DefaultThreadFactory;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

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

}
