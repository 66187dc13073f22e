package io.dlock.internal.store.redis;

import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.Map;

import io.dlock.Lease;
import io.dlock.LockStoreUnavailableException;
import io.dlock.testing.PortAllocator;
import io.dlock.testing.RedisDocumentation;
import io.dlock.testing.RedisServer;
import io.dlock.testing.TestCertificate;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplications;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.RegisterExtension;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

/**
 * Tests failovers with the TLS configuration from {@code sentinel.md}, and a certificate
 * that contains no IP address. Only the test itself uses the servers' plaintext ports.
 * The applications list one sentinel, and discover the others.
 */
@Tag("slow")
@Tag("oldest")
@ExtendWith(OutputCaptureExtension.class)
class SentinelTlsTests {

	@RegisterExtension
	final TestApplications applications = new TestApplications();

	private final int masterPort = PortAllocator.freePort();

	/** The sentinels by their TLS addresses. */
	private final Map<String, RedisServer> sentinels = new LinkedHashMap<>();

	private TestCertificate certificate;

	@BeforeEach
	void createCertificate() throws Exception {
		assumeTrue(RedisServer.isInstalled(), RedisServer.NOT_INSTALLED);
		this.certificate = this.applications.closeAfterTest(TestCertificate.of("dns:localhost"));
	}

	@Test
	@Tag("weekly")
	void lockSurvivesFailoverWithDocumentedConfiguration() throws Exception {
		RedisServer master = startServers(documented("server names"), documented("sentinel names"));
		TestApplication holder = startApplication();
		TestApplication other = startApplication();
		try (Lease lease = holder.lock("orders").acquire()) {
			this.sentinels.values().iterator().next().kill();
			master.kill();
			holder.awaitConnected();
			other.awaitConnected();
			assertThat(lease.isValid()).isTrue();
			assertThat(other.lock("orders").tryLock()).isFalse();
		}
		other.lock("orders").acquire().close();
	}

	@Test
	void addressesThatCertificateLacksAreReportedWithRemedies(CapturedOutput output) throws Exception {
		RedisServer master = startServers("", documented("sentinel names").replaceAll("sentinel announce-ip.*", ""));
		TestApplication application = startApplication();
		await().untilAsserted(() -> assertThat(output).containsOnlyOnce("'sentinel announce-ip'"));
		application.lock("imports").acquire().close();
		master.kill();
		await().untilAsserted(() -> assertThatExceptionOfType(LockStoreUnavailableException.class)
			.isThrownBy(() -> application.lock("orders").tryLock())
			.withMessageContainingAll("No subject alternative names", "replica-announce-ip")
			.withMessageNotContaining("dlock.ssl.bundle"));
	}

	/** Starts a master, which it returns, two replicas and three sentinels. */
	private RedisServer startServers(String serverNames, String sentinelNames) throws Exception {
		String settings = documented("replication") + serverNames;
		RedisServer master = this.applications.closeAfterTest(RedisServer.startWith(tls(this.masterPort) + settings));
		for (int i = 0; i < 2; i++) {
			RedisServer replica = this.applications.closeAfterTest(RedisServer
				.startWith(tls(PortAllocator.freePort()) + settings + "replicaof localhost " + this.masterPort));
			await().until(() -> replica.cli("INFO", "replication").contains("master_link_status:up"));
		}
		String timeouts = documented("sentinel").replaceFirst("sentinel monitor .*", "");
		for (int i = 0; i < 3; i++) {
			int port = PortAllocator.freePort();
			RedisServer sentinel = RedisServer.startSentinel(tls(port), sentinelNames, timeouts);
			this.sentinels.put("localhost:" + port, this.applications.closeAfterTest(sentinel));
		}
		await().untilAsserted(() -> assertThat(this.sentinels.values())
			.allMatch((sentinel) -> sentinel.cli("INFO", "sentinel").contains("slaves=2,sentinels=3")));
		return master;
	}

	private String tls(int port) {
		// On some machines, localhost resolves to ::1 first.
		return this.certificate.redisConfiguration(port) + "tls-replication yes\nbind 127.0.0.1 -::1\n";
	}

	private String documented(String name) throws IOException {
		return String.join("\n", RedisDocumentation.block("<!-- conf: " + name + " -->"))
			.replace("redis-1.example.com", "localhost")
			.replace(" 6380 ", " " + this.masterPort + " ") + "\n";
	}

	/** The long TTL allows for a slow failover on a busy machine. */
	private TestApplication startApplication() {
		return this.applications
			.run("dlock.sentinel.nodes=" + this.sentinels.keySet().iterator().next(), "dlock.ttl=1m",
					"dlock.ssl.bundle=locks",
					"spring.ssl.bundle.pem.locks.truststore.certificate=" + this.certificate.pem().toUri())
			.awaitConnected();
	}

}
