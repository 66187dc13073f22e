package io.dlock.faults;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

import io.dlock.DistributedReadWriteLock;
import io.dlock.Lease;
import io.dlock.LockOptions;
import io.dlock.testing.RedisServer;
import io.dlock.testing.TcpProxy;
import io.dlock.testing.TcpProxy.SubscriptionFault;
import io.dlock.testing.Timing;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplications;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests for instances whose notifications stop arriving while their connections stay
 * open.
 */
@Tag("slow")
@ExtendWith(OutputCaptureExtension.class)
@EnabledIf(value = "io.dlock.testing.RedisServer#isInstalled", disabledReason = RedisServer.NOT_INSTALLED)
@Tag("isolated")
class NotificationFaultTests {

	private static final String UNAVAILABLE = "Lock notifications are unavailable";

	private static final String AVAILABLE = "Lock notifications are available again";

	private static final LockOptions LONG_TTL = LockOptions.defaults().withTtl(Duration.ofHours(1));

	@RegisterExtension
	final TestApplications applications = new TestApplications(Duration.ofSeconds(10), Duration.ofMillis(500));

	/** Without a fault of the proxy, the ACL denies {@code PUBLISH}. */
	@ParameterizedTest
	@CsvSource({ "standalone, FORGOTTEN, true", "standalone, , false", "sentinel, FORGOTTEN, false",
			"sentinel, MUTED, true", "cluster, MUTED, false", "cluster, , true" })
	void waiterKeepsItsTurnUntilNotificationsReturn(String topology, SubscriptionFault fault, boolean shared,
			CapturedOutput output) throws Exception {
		RedisServer server = this.applications
			.closeAfterTest(topology.equals("cluster") ? RedisServer.startWithSlots() : RedisServer.start());
		server.cli("ACL", "SETUSER", "waiter", "on", ">secret", "~*", "&*", "+@all");
		TcpProxy proxy = this.applications.proxy(server);
		TestApplication others = this.applications.run("dlock.port=" + server.port(), "dlock.ttl=1m").awaitConnected();
		TestApplication waiter = this.applications
			.run(address(topology, server, proxy), "dlock.username=waiter", "dlock.password=secret", "dlock.ttl=4s")
			.awaitConnected();
		Lease lease = others.locks().obtain("orders", LONG_TTL).acquire();
		DistributedReadWriteLock orders = waiter.locks().obtainReadWriteLock("orders", LONG_TTL);
		CompletableFuture<Lease> first = (shared ? orders.readLock() : orders.writeLock()).acquireAsync();
		waiter.events().await("Listening orders");

		if (fault != null) {
			proxy.breakSubscriptions(fault);
		}
		else {
			server.cli("ACL", "SETUSER", "waiter", "-publish");
		}
		await().atMost(Duration.ofSeconds(4)).until(() -> output.getOut().contains(UNAVAILABLE));
		assertThat(output.getOut()).contains((fault != null) ? "proxy or load balancer" : "+publish");
		await().until(() -> !server.cli("HVALS", "dlock:{orders}:waiting").matches("\\d+ 1.*"));
		CompletableFuture<Lease> second = others.locks().obtain("orders", LONG_TTL).acquireAsync();
		lease.close();
		assertThat(CompletableFuture.anyOf(first, second)).succeedsWithin(Duration.ofMinutes(1))
			.isSameAs(first.getNow(null));
		first.join().close();
		Timing.await(second).close();

		proxy.repairNewSubscriptions();
		server.cli("ACL", "SETUSER", "waiter", "+publish");
		await().until(() -> output.getOut().contains(AVAILABLE));
		assertThat(List.of(UNAVAILABLE, AVAILABLE)).allSatisfy(assertThat(output.getOut())::containsOnlyOnce);
		assertThat(output.getOut()).doesNotContain("is unavailable", "already closed");
		await().until(() -> server.cli("CLIENT", "LIST", "TYPE", "pubsub")
			.lines()
			.filter((client) -> client.contains("user=waiter"))
			.count() == 1);
	}

	private String address(String topology, RedisServer server, TcpProxy proxy) {
		if (topology.equals("sentinel")) {
			return "dlock.sentinel.nodes=" + this.applications
				.closeAfterTest(RedisServer.startSentinel("sentinel monitor mymaster 127.0.0.1 " + proxy.port() + " 1"))
				.address();
		}
		if (topology.equals("cluster")) {
			server.cli("CONFIG", "SET", "cluster-announce-port", Integer.toString(proxy.port()));
			await().until(() -> server.cli("CLUSTER", "NODES").contains(":" + proxy.port() + "@"));
			return "dlock.cluster.nodes=127.0.0.1:" + proxy.port();
		}
		return "dlock.port=" + proxy.port();
	}

}
