package io.dlock.internal.store.redis;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

import io.dlock.Lease;
import io.dlock.LockStoreUnavailableException;
import io.dlock.Permit;
import io.dlock.internal.core.DefaultLockRegistry;
import io.dlock.testing.RedisServer;
import io.dlock.testing.Timing;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplications;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.extension.RegisterExtension;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;

/**
 * Tests for {@code dlock.replicas.min-acks}, which {@link StandaloneBarrier} enforces.
 */
@EnabledIf(value = "io.dlock.testing.RedisServer#isInstalled", disabledReason = RedisServer.NOT_INSTALLED)
@Tag("valkey")
class ReplicaAcksTests {

	@RegisterExtension
	final TestApplications applications = new TestApplications(Duration.ofSeconds(3), Duration.ofSeconds(2));

	private final RedisServer master = this.applications.redis("--repl-diskless-sync-delay", "0");

	private final RedisServer replica = this.applications
		.closeAfterTest(RedisServer.start("--replicaof", this.master.host(), String.valueOf(this.master.port())));

	private final TestApplication here = start("here");

	private final TestApplication elsewhere = start("elsewhere");

	private TestApplication start(String name) {
		return this.applications
			.start(name, this.master, "dlock.replicas.min-acks=1", "dlock.replicas.ack-timeout=300ms")
			.awaitConnected();
	}

	@Test
	void leaseStartsAfterReplication() throws Exception {
		Lease first = this.here.lock("a").acquire();
		assertReplicated(first);
		CompletableFuture<Lease> second = this.elsewhere.request("a");
		await().until(() -> this.master.cli("EXISTS", "dlock:{a}:queue").equals("1"));
		first.close();
		Lease next = Timing.await(second);
		assertReplicated(next);
		next.close();
	}

	@Test
	void permitStartsAfterReplication() throws Exception {
		try (Permit first = this.here.locks().obtainSemaphore("a", 2).acquire();
				Permit second = this.elsewhere.locks().obtainSemaphore("a", 2).acquire()) {
			assertThat(this.replica.cli("ZCARD", "dlock:{a}:members")).isEqualTo("2");
		}
	}

	@Test
	@Tag("slow")
	void permitWithoutReplicaFailsAndLeavesGroup() throws Exception {
		try (Permit held = this.elsewhere.locks().obtainSemaphore("a", 2).acquire()) {
			this.replica.pause();
			assertThatExceptionOfType(LockStoreUnavailableException.class)
				.isThrownBy(() -> this.here.locks().obtainSemaphore("a", 2).tryAcquire(Duration.ofSeconds(1)))
				.withMessageContaining("dlock.replicas.min-acks");
			await().until(() -> this.master.cli("ZCARD", "dlock:{a}:members").equals("1"));
			assertThat(held.isValid()).isTrue();
			this.replica.resume();
		}
	}

	private void assertReplicated(Lease lease) {
		assertThat(this.replica.cli("GET", "dlock:{a}")).contains(" " + lease.fencingToken());
	}

	@Test
	@Tag("slow")
	void acquireWithoutReplicaFailsAndReleasesGrant() {
		this.replica.pause();
		assertThatExceptionOfType(LockStoreUnavailableException.class)
			.isThrownBy(() -> this.here.lock("a").tryAcquire(Duration.ofSeconds(1)))
			.withMessageContaining("dlock.replicas.min-acks");
		await().until(() -> this.master.cli("EXISTS", "dlock:{a}").equals("0"));
		this.replica.resume();
		this.here.awaitConnected();
	}

	/**
	 * The availability probe is granted by the master but never acknowledged. The
	 * instances use different keys, because a lock that appears held is not replicated.
	 */
	@Test
	@Tag("slow")
	void outageLastsUntilReplicaReturns() {
		this.replica.pause();
		assertThatExceptionOfType(LockStoreUnavailableException.class)
			.isThrownBy(() -> this.here.lock("a").tryAcquire());
		assertThatExceptionOfType(LockStoreUnavailableException.class)
			.isThrownBy(() -> this.elsewhere.lock("b").tryAcquire());
		await().during(Duration.ofSeconds(2)).until(() -> !isAvailable(this.here) && !isAvailable(this.elsewhere));
		this.replica.resume();
		await().until(() -> isAvailable(this.here) && isAvailable(this.elsewhere));
	}

	/** The replica may have been promoted, and would then let the lock expire. */
	@Test
	@Tag("slow")
	void heldLockExpiresWhileAcquisitionsWaitForReplica() throws Exception {
		Lease held = this.here.lock("held").acquire();
		this.replica.pause();
		List<CompletableFuture<Optional<Lease>>> waiting = Stream.of("a", "b", "c")
			.map((key) -> this.here.lock(key, Duration.ofSeconds(10)).tryAcquireAsync(Duration.ofSeconds(30)))
			.toList();
		await().until(() -> !held.isValid());
		assertThat(waiting).noneMatch(CompletableFuture::isDone);
		this.replica.resume();
		for (CompletableFuture<Optional<Lease>> each : waiting) {
			Timing.await(each).orElseThrow().close();
		}
		held.close();
	}

	@Test
	@Tag("slow")
	void idleTimeoutClosesNoConnection() {
		this.master.cli("CONFIG", "SET", "timeout", "2");
		List<String> connections = dlockConnections();
		assertThat(connections).as("three for each instance").hasSize(6);
		await().during(Duration.ofSeconds(4))
			.atMost(Duration.ofSeconds(20))
			.untilAsserted(() -> assertThat(dlockConnections()).isEqualTo(connections));
	}

	private List<String> dlockConnections() {
		return this.master.cli("CLIENT", "LIST")
			.lines()
			.filter((client) -> !client.contains("flags=S") && !client.contains("cmd=client"))
			.map((client) -> client.substring(0, client.indexOf(' ')))
			.sorted()
			.toList();
	}

	private static boolean isAvailable(TestApplication node) {
		return node.bean(DefaultLockRegistry.class).isAvailable();
	}

}
