package io.dlock.faults;

import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

import io.dlock.Leadership;
import io.dlock.Lease;
import io.dlock.LockStoreUnavailableException;
import io.dlock.history.HistoryEntry.EventType;
import io.dlock.testing.PortAllocator;
import io.dlock.testing.RedisServer;
import io.dlock.testing.SentinelSet;
import io.dlock.testing.TcpProxy;
import io.dlock.testing.ThreadPerTask;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplications;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests for failing sentinels, and for failovers from dead, hanging and healthy masters.
 */
@Tag("slow")
class SentinelFaultTests {

	private static final Duration TTL = Duration.ofSeconds(15);

	@RegisterExtension
	final TestApplications applications = new TestApplications(TTL, Duration.ofMillis(500));

	@Test
	@Tag("isolated")
	void locksSurviveFailoverWhenMasterIsKilled() throws Exception {
		SentinelSet set = this.applications.sentinels();
		TestApplication holder = this.applications.start("holder", set).awaitConnected();
		TestApplication waiter = this.applications.start("waiter", set).awaitConnected();
		Leadership leadership = holder.locks().joinElection("adm");
		await("leadership").until(leadership::isLeader);
		Lease lease = holder.lock("orders").acquire();
		CompletableFuture<Lease> waiting = waiter.request("orders");
		this.applications.awaitEvent("waiter", EventType.LISTENING, "orders");
		await("replicated")
			.until(() -> set.replicas().stream().allMatch((replica) -> replica.waiters("orders").startsWith("waiter")));

		RedisServer killed = set.killMaster();
		await("failover").until(() -> set.currentMaster() != killed);
		await("a lock is available").atMost(Duration.ofSeconds(5)).until(() -> canAcquire(holder));
		TestApplications.awaitRenewal(lease);
		assertThat(set.currentMaster().lock("orders")).contains(" " + lease.fencingToken());
		assertThat(leadership.lease()).hasValueSatisfying((leader) -> assertThat(leader.isValid()).isTrue());
		String channel = "dlock:grants:" + waiter.locks().instanceId();
		await("waiter is subscribed").until(() -> set.currentMaster().cli("PUBSUB", "NUMSUB", channel).endsWith("\n1"));
		assertThat(waiting).isNotDone();
		lease.close();
		assertThat(waiting).as("notified").succeedsWithin(Duration.ofSeconds(3)).satisfies(Lease::close);
		leadership.close();
		assertThat(this.applications.events(EventType.LOST, "adm")).isEmpty();
	}

	private static boolean canAcquire(TestApplication node) {
		try {
			node.lock("other").tryAcquire().orElseThrow().close();
			return true;
		}
		catch (LockStoreUnavailableException ex) {
			return false;
		}
	}

	@Test
	void failoverIsFollowedDespiteDeadAndHangingSentinels() throws Exception {
		SentinelSet set = this.applications.sentinels();
		TcpProxy hanging = this.applications.proxy(set.sentinels().get(0));
		String dead = "127.0.0.1:" + PortAllocator.freePort();
		TestApplication node = this.applications
			.start("node",
					TestApplications.storeProperties(set.masterName(), dead, "127.0.0.1:" + hanging.port(),
							set.nodes().get(1), set.nodes().get(2)))
			.awaitConnected();
		hanging.pause();
		RedisServer killed = set.killMaster();
		await("failover").until(() -> set.currentMaster() != killed);
		try (Lease lease = node.lock("orders").acquire()) {
			assertThat(set.currentMaster().lock("orders")).contains(" " + lease.fencingToken());
		}
	}

	@Test
	void failoverIsFollowedWhenMasterHangs() throws Exception {
		SentinelSet set = this.applications.sentinels();
		TestApplication node = this.applications.start("node", set).awaitConnected();
		RedisServer former = set.currentMaster();
		former.pause();
		try {
			await("failover").until(() -> set.currentMaster() != former);
			Lease lease = node.lock("orders").tryAcquire(TTL).orElseThrow();
			assertThat(set.currentMaster().lock("orders")).contains(" " + lease.fencingToken());
			lease.close();
		}
		finally {
			former.resume();
		}
	}

	/** Until the former master has become a replica, it accepts writes that are lost. */
	@Test
	void acquisitionsSucceedThroughoutPlannedFailover() throws Exception {
		SentinelSet set = this.applications.sentinels();
		TestApplication node = this.applications.start("node", set).awaitConnected();
		Duration ttl = Duration.ofSeconds(8);
		Lease lease = node.lock("held", ttl).acquire();
		RedisServer former = set.currentMaster();
		CompletableFuture<RedisServer> replaced = CompletableFuture.supplyAsync(set::replaceMaster,
				ThreadPerTask.EXECUTOR);
		while (!replaced.isDone() || (!replaced.isCompletedExceptionally() && isMaster(former))) {
			node.lock("orders", ttl).tryAcquire(TTL).orElseThrow().close();
		}
		assertThat(replaced).isCompleted();
		RedisServer master = set.currentMaster();
		assertThat(master).isNotSameAs(former);
		try (Lease later = node.lock("later", ttl).acquire()) {
			assertThat(master.lock("later")).contains(" " + later.fencingToken());
		}
		TestApplications.awaitRenewal(lease);
		lease.close();
	}

	/**
	 * The former master accepts the write, but the promoted replica never confirms it.
	 */
	@Test
	void instanceThatMissesPlannedFailoverAcquiresNothing() throws Exception {
		SentinelSet set = this.applications.sentinels();
		set.delayDemotion();
		List<TcpProxy> proxies = set.sentinels().stream().map(this.applications::proxy).toList();
		String[] addresses = proxies.stream().map((proxy) -> "127.0.0.1:" + proxy.port()).toArray(String[]::new);
		TestApplication node = this.applications
			.start("node", TestApplications.storeProperties(set.masterName(), addresses))
			.awaitConnected();
		await().until(() -> canAcquire(node));
		proxies.forEach(TcpProxy::pause);
		RedisServer former = set.replaceMaster();
		assertThat(former.cli("DEL", "unused")).as("a write to the former master").isEqualTo("0");
		assertThat(canAcquire(node)).isFalse();
		proxies.forEach(TcpProxy::resume);
		await().until(() -> canAcquire(node));
	}

	private static boolean isMaster(RedisServer server) {
		try {
			return server.cli("ROLE").startsWith("master");
		}
		catch (UncheckedIOException ex) {
			return true; // The demotion closes all connections, so retry.
		}
	}

}
