package io.dlock.internal.store.redis;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

import io.dlock.Lease;
import io.dlock.testing.PortAllocator;
import io.dlock.testing.PrivateNetwork;
import io.dlock.testing.PrivateNetwork.Scenario;
import io.dlock.testing.RedisServer;
import io.dlock.testing.TestCertificate;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplications;
import io.lettuce.core.resource.ClientResources;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import org.springframework.context.annotation.Bean;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests for a network that drops packets. They depend on the version of Lettuce, so
 * unlike the other fault tests, they also run on the oldest Spring Boot.
 */
@Tag("slow")
@Tag("oldest")
class PacketLossTests {

	/** Long enough that no lock expires during a test. */
	private static final Duration TTL = Duration.ofHours(1);

	@Test
	void acquisitionOnAbandonedConnectionIsNotRetransmitted() throws Exception {
		PrivateNetwork.run(AbandonedAcquisition.class);
	}

	@Test
	void attemptToReachReplacedMasterDoesNotDelayFailover() throws Exception {
		PrivateNetwork.run(VanishedMaster.class);
	}

	private static RedisServer startSentinel(RedisServer master) {
		return RedisServer.startSentinel("sentinel monitor mymaster 127.0.0.1 " + master.port() + " 2");
	}

	/** Covers all kinds of connections in one JVM. Each uses its own name as the key. */
	static class AbandonedAcquisition implements Scenario {

		private final TestApplications applications = new TestApplications(TTL, Duration.ofSeconds(1));

		@Override
		public void run(PrivateNetwork network) throws Exception {
			int tlsPort = PortAllocator.freePort();
			try (TestCertificate certificate = TestCertificate.of("ip:127.0.0.1");
					RedisServer redis = RedisServer.startWith(certificate.redisConfiguration(tlsPort));
					RedisServer sentinel = startSentinel(redis);
					RedisServer cluster = RedisServer.startWithSlots("--cluster-announce-ip", "127.0.0.1")) {
				List<String> standalone = TestApplications.storeProperties(redis.port());
				lockDuringLoss(network, "standalone", redis.port(), standalone);
				lockDuringLoss(network, "resources", redis.port(), standalone, CustomResources.class);
				lockDuringLoss(network, "tls", tlsPort,
						TestApplications.storeProperties(tlsPort, "dlock.ssl.bundle=locks",
								"spring.ssl.bundle.pem.locks.truststore.certificate=" + certificate.pem().toUri()));
				lockDuringLoss(network, "sentinel", redis.port(),
						List.of("dlock.sentinel.nodes=" + sentinel.address()));
				lockDuringLoss(network, "cluster", cluster.port(), List.of("dlock.cluster.nodes=" + cluster.address()));
				List<String> held = new ArrayList<>();
				for (RedisServer server : List.of(redis, cluster)) {
					held.addAll(server.cli("KEYS", "dlock:{order:*}").lines().toList());
				}
				assertThat(held).as("locks that nobody uses").isEmpty();
			}
		}

		private void lockDuringLoss(PrivateNetwork network, String name, int port, List<String> properties,
				Class<?>... configurations) throws Exception {
			try (TestApplication application = this.applications.start(name, properties, configurations)) {
				application.awaitConnected();
				network.dropConnectionsTo(port);
				// The first request is lost, and the call succeeds on a new connection.
				application.lock("order:" + name).acquire().close();
				network.heal();
				await().until(() -> !network.isDrainingTo(port));
			}
		}

	}

	static class VanishedMaster implements Scenario {

		@Override
		public void run(PrivateNetwork network) throws Exception {
			try (RedisServer former = RedisServer.start();
					RedisServer promoted = RedisServer.start();
					RedisServer sentinel = startSentinel(former);
					TestApplication application = new TestApplications(TTL, Duration.ofSeconds(1)).start("a",
							List.of("dlock.sentinel.nodes=" + sentinel.address(), "dlock.connect-timeout=1h"));
					Lease lease = application.lock("orders").acquire()) {
				network.dropPacketsTo(former.port());
				await().until(() -> network.isConnectingTo(former.port()));
				// The hello message of another sentinel, which has led a failover.
				sentinel.cli("PUBLISH", "__sentinel__:hello", "127.0.0.1,%s,%s,1,mymaster,127.0.0.1,%s,1"
					.formatted(PortAllocator.freePort(), "a".repeat(40), promoted.port()));
				await("the lock is restored on the new master").until(() -> promoted.hasLock("orders"));
				assertThat(lease.isValid()).isTrue();
			}
		}

	}

	static class CustomResources {

		@Bean(autowireCandidate = false, destroyMethod = "shutdown")
		ClientResources dlockClientResources() {
			return ClientResources.create();
		}

	}

}
