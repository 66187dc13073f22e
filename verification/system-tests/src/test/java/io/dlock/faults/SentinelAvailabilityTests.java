package io.dlock.faults;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import java.util.stream.Stream;

import io.dlock.Lease;
import io.dlock.annotation.SingletonJob;
import io.dlock.context.CurrentJob;
import io.dlock.history.HistoryEntry;
import io.dlock.history.HistoryEntry.EventType;
import io.dlock.testing.RedisServer;
import io.dlock.testing.SentinelSet;
import io.dlock.testing.TcpProxy;
import io.dlock.testing.Timing;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplicationProcess;
import io.dlock.testing.application.TestApplications;
import io.dlock.testing.application.TestScheduling;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

import org.springframework.scheduling.annotation.Scheduled;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests that the confirmation of grants and renewals does not turn a routine fault into
 * an outage. The instances use the default TTL and command timeout.
 */
@Tag("slow")
class SentinelAvailabilityTests {

	private static final Duration TTL = Duration.ofSeconds(10);

	/** Extra time for a busy machine, and for the period of the job. */
	private static final Duration SLACK = Duration.ofSeconds(3);

	private static final int MANY_LOCKS = 3000;

	@RegisterExtension
	final TestApplications applications = new TestApplications(TTL, Duration.ofSeconds(2));

	@Test
	@Tag("weekly")
	void locksSurviveCrashOfMasterWithOneReplica() throws Exception {
		SentinelSet set = this.applications.use(SentinelSet.start(1));
		set.useRedisDefaults();
		assertLocksSurvive(set, () -> {
			RedisServer killed = set.killMaster();
			await("failover").until(() -> set.currentMaster() != killed);
		});
	}

	/** The Redis guide offers this setting to limit data loss. */
	@Test
	@Tag("weekly")
	void locksSurviveCrashOfMasterWithMinAcks() throws Exception {
		SentinelSet set = this.applications.sentinels();
		set.preventTiedElections();
		assertLocksSurvive(set, () -> {
			RedisServer killed = set.killMaster();
			await("failover").until(() -> set.currentMaster() != killed);
		}, "dlock.replicas.min-acks=1");
	}

	@Test
	void locksSurviveLossOfAllReplicas() throws Exception {
		SentinelSet set = this.applications.sentinels();
		set.useRedisDefaults();
		assertLocksSurvive(set, () -> set.replicas().forEach(RedisServer::kill));
	}

	@Test
	void locksSurviveLossOfAllSentinels() throws Exception {
		SentinelSet set = this.applications.sentinels();
		assertLocksSurvive(set, () -> set.sentinels().forEach(RedisServer::kill));
		set.sentinels().forEach(RedisServer::restart);
	}

	private void assertLocksSurvive(SentinelSet set, Runnable fault, String... properties) throws Exception {
		TestApplication holder = this.applications.start("holder", set, properties).awaitConnected();
		TestApplication waiter = this.applications.start("waiter", set, properties).awaitConnected();
		Lease lease = holder.lock("orders").acquire();
		CompletableFuture<Lease> waiting = waiter.request("orders");
		this.applications.awaitEvent("waiter", EventType.LISTENING, "orders");

		long faultAt = System.nanoTime();
		fault.run();
		await("a whole TTL").until(() -> !lease.isValid() || Timing.millisSince(faultAt) > TTL.toMillis());
		assertThat(lease.isValid()).as("the lock is held").isTrue();
		assertThat(waiting).isNotDone();
		waiter.lock("other").tryAcquire().orElseThrow().close();
		lease.close();
		Timing.await(waiting).close();
	}

	/** Each pause outlasts the command timeout, and makes every lock due for renewal. */
	@Test
	void thousandsOfLocksSurvivePausesOfTheirHolder() {
		SentinelSet set = this.applications.sentinels();
		TestApplicationProcess holder = this.applications.process("holder", List.of(),
				properties(set, set.nodes(), TestApplication.WITHOUT_SAMPLING));
		holder.call((node) -> {
			for (int i = 0; i < MANY_LOCKS; i++) {
				node.hold("order:" + i);
			}
			return null;
		});
		for (int i = 0; i < 3; i++) {
			holder.pause();
			Timing.sleep(Duration.ofSeconds(3));
			holder.resume();
			await("every lock is renewed or lost").until(() -> holder.call((node) -> manyLeases(node)
				.allMatch((lease) -> !lease.isValid() || lease.remaining().compareTo(Duration.ofSeconds(6)) > 0)));
			long held = holder.call((node) -> manyLeases(node).filter(Lease::isValid).count());
			assertThat(held).as("held locks").isEqualTo(MANY_LOCKS);
		}
		holder.call((node) -> {
			manyLeases(node).forEach(Lease::close);
			return null;
		});
	}

	private static Stream<Lease> manyLeases(TestApplication node) {
		return IntStream.range(0, MANY_LOCKS).mapToObj((i) -> node.held("order:" + i));
	}

	/**
	 * Without replicas, an instance that reaches only one sentinel can still write to the
	 * master. It holds one lock, is next in line for another, and triggers the job first.
	 */
	@Test
	void instanceThatCannotConfirmBlocksOthersForAtMostOneTtl() throws Exception {
		SentinelSet set = this.applications.sentinels();
		set.useRedisDefaults();
		List<TcpProxy> proxies = set.sentinels().stream().skip(1).map(this.applications::proxy).toList();
		List<String> proxied = Stream
			.concat(Stream.of(set.nodes().get(0)), proxies.stream().map((proxy) -> "127.0.0.1:" + proxy.port()))
			.toList();
		TestApplication impaired = this.applications
			.start("impaired", properties(set, proxied), TestScheduling.class, Job.class)
			.awaitConnected();
		TestApplication healthy = this.applications
			.start("healthy", properties(set, set.nodes(), "clock-ahead=-300ms"), TestScheduling.class, Job.class)
			.awaitConnected();
		TestApplication third = this.applications.start("third", set).awaitConnected();
		Lease held = impaired.lock("held").acquire();
		Lease handedOver = third.lock("handed-over").acquire();
		CompletableFuture<Lease> nextInLine = impaired.request("handed-over");
		this.applications.awaitEvent("impaired", EventType.LISTENING, "handed-over");
		List<CompletableFuture<Lease>> waiting = List.of(healthy.request("held"), healthy.request("handed-over"));
		this.applications.awaitEvent("healthy", EventType.LISTENING, "handed-over");

		set.replicas().forEach(RedisServer::kill);
		proxies.forEach(TcpProxy::pause);
		long faultAt = System.nanoTime();
		handedOver.close();
		assertThat(CompletableFuture.allOf(waiting.toArray(CompletableFuture<?>[]::new)))
			.succeedsWithin(TTL.plus(SLACK));
		assertThat(held.isValid()).isFalse();
		// Several executions show that the job is not blocked again.
		List<Instant> executions = healthy.bean(Job.class).executions();
		executions.clear();
		await("the job runs").atMost(SLACK).until(() -> !executions.isEmpty());
		await("further executions").until(() -> executions.size() >= 4);
		assertThat(executions.get(3)).isBeforeOrEqualTo(executions.get(0).plusSeconds(3).plus(SLACK));

		this.applications.write(new HistoryEntry.Fault("CANNOT_CONFIRM", "impaired", faultAt, System.nanoTime()));
		proxies.forEach(TcpProxy::resume);
		waiting.forEach((lease) -> lease.join().close());
		nextInLine.thenAccept(Lease::close).exceptionally((unavailable) -> null).join();
		held.close();
	}

	private static List<String> properties(SentinelSet set, List<String> sentinels, String... more) {
		List<String> address = TestApplications.storeProperties(set.masterName(), sentinels.toArray(String[]::new));
		return Stream.concat(address.stream(), Stream.of(more)).toList();
	}

	static class Job {

		private final List<Instant> executions = new CopyOnWriteArrayList<>();

		@SingletonJob(key = "job")
		@Scheduled(cron = "* * * * * *")
		void run() {
			this.executions.add(CurrentJob.scheduledTime());
		}

		List<Instant> executions() {
			return this.executions;
		}

	}

}
