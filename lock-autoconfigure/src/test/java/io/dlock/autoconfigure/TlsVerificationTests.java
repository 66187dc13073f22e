package io.dlock.autoconfigure;

import java.net.InetAddress;

import io.dlock.Lease;
import io.dlock.LockRegistry;
import io.dlock.testing.RedisServer;
import io.dlock.testing.TcpProxy;
import io.dlock.testing.TestCertificate;
import io.lettuce.core.SslVerifyMode;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.ssl.SslAutoConfiguration;
import org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration;
import org.springframework.boot.data.redis.autoconfigure.LettuceClientConfigurationBuilderCustomizer;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests the advice for a self-signed certificate that was issued for another name.
 */
@Tag("slow")
class TlsVerificationTests {

	@ParameterizedTest
	@CsvSource({ "CA, spring.data.redis.ssl.bundle=redis", "NONE, spring.data.redis.ssl.enabled=true" })
	void verifyModeOfApplicationIsUsed(SslVerifyMode mode, String trust) throws Exception {
		try (TestCertificate certificate = TestCertificate.of("dns:other");
				RedisServer redis = RedisServer.start();
				TcpProxy front = new TcpProxy(redis,
						certificate.context(certificate)
							.getServerSocketFactory()
							.createServerSocket(0, 50, InetAddress.getLoopbackAddress()))) {
			new ApplicationContextRunner()
				.withConfiguration(AutoConfigurations.of(SslAutoConfiguration.class, DataRedisAutoConfiguration.class,
						DlockAutoConfiguration.class))
				.withBean(LettuceClientConfigurationBuilderCustomizer.class,
						() -> (builder) -> builder.useSsl().verifyPeer(mode))
				.withPropertyValues("dlock.store=redis", "spring.data.redis.url=rediss://127.0.0.1:" + front.port(),
						trust, "spring.ssl.bundle.pem.redis.truststore.certificate=" + certificate.pem().toUri())
				.run((context) -> {
					Lease lease = context.getBean(LockRegistry.class).obtain("adm").acquire();
					assertThat(redis.hasLock("adm")).isTrue();
					lease.close();
				});
		}
	}

}
