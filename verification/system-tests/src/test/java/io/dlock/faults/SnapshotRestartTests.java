package io.dlock.faults;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;

import io.dlock.Leadership;
import io.dlock.Lease;
import io.dlock.LockRegistry;
import io.dlock.Permit;
import io.dlock.annotation.SingletonJob;
import io.dlock.context.CurrentLock;
import io.dlock.history.HistoryEntry.EventType;
import io.dlock.testing.RedisServer;
import io.dlock.testing.SentinelSet;
import io.dlock.testing.Timing;
import io.dlock.testing.application.TestApplications;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

/**
 * Fault tests for a master that is killed, and restarts from a snapshot in which every
 * held lock has expired.
 */
@Tag("slow")
class SnapshotRestartTests {

	private static final Duration TTL = Duration.ofSeconds(10);

	private static final List<String> KEYS = List.of("order", "imports", "export", "api", "catalog");

	@RegisterExtension
	final TestApplications applications = new TestApplications(TTL, Duration.ofSeconds(2));

	private final Executions executions = this.applications
		.registerBean(new Executions(new CopyOnWriteArrayList<>(), new CountDownLatch(1)));

	@AfterEach
	void finishJob() {
		this.executions.mayFinish().countDown();
	}

	@Test
	void leasesSurviveWithHostAndPort() throws Exception {
		assumeTrue(RedisServer.isInstalled(), RedisServer.NOT_INSTALLED);
		RedisServer server = this.applications.redis();
		assertLeasesSurvive(server, this.applications.storeProperties(server));
	}

	@Test
	@Tag("weekly")
	void leasesSurviveWithSentinel() throws Exception {
		SentinelSet set = this.applications.sentinels();
		set.useRedisDefaults();
		assertLeasesSurvive(set.currentMaster(),
				TestApplications.storeProperties(set.masterName(), set.nodes().toArray(String[]::new)));
	}

	private void assertLeasesSurvive(RedisServer master, List<String> properties) throws Exception {
		LockRegistry one = this.applications.start("one", properties, ExportJob.class).awaitConnected().locks();
		LockRegistry two = this.applications.start("two", properties, ExportJob.class).awaitConnected().locks();
		Leadership leader = one.joinElection("imports");
		await("a leader and a running job").until(() -> leader.isLeader() && !this.executions.leases().isEmpty());
		Leadership candidate = two.joinElection("imports");
		List<Lease> leases = List.of(one.obtain("order").acquireAsync().join(),
				one.obtainReadWriteLock("catalog").readLock().acquireAsync().join(),
				two.obtainReadWriteLock("catalog").readLock().acquireAsync().join());
		List<Permit> permits = List.of(one.obtainSemaphore("api", 2).acquire(),
				two.obtainSemaphore("api", 2).acquire());
		List<CompletableFuture<? extends AutoCloseable>> waiters = List.of(two.obtain("order").acquireAsync(),
				two.obtainReadWriteLock("catalog").writeLock().acquireAsync(),
				two.obtainSemaphore("api", 2).acquireAsync());

		master.cli("SET", "marker", "saved");
		master.cli("SET", "timer", "running", "PX", Long.toString(TTL.toMillis() + 1000));
		master.cli("SAVE");
		await("the snapshot is older than the TTL").until(() -> master.cli("EXISTS", "timer").equals("0"));
		master.restart();
		assertThat(master.cli("GET", "marker")).isEqualTo("saved");

		// A lease can stay valid for a whole TTL only if it has been renewed.
		await().during(TTL)
			.atMost(TTL.multipliedBy(2))
			.untilAsserted(() -> assertThat(leases).allMatch(Lease::isValid));
		assertThat(KEYS).allMatch(master::hasLock)
			.allSatisfy((key) -> assertThat(this.applications.events(EventType.LOST, key)).isEmpty());
		assertThat(permits).allMatch(Permit::isValid);
		assertThat(leader.isLeader()).isTrue();
		assertThat(candidate.isLeader()).isFalse();
		assertThat(this.executions.leases()).singleElement().matches(Lease::isValid);
		assertThat(waiters).noneMatch(CompletableFuture::isDone);

		master.cli("DEL", "marker");
		leases.forEach(Lease::close);
		permits.forEach(Permit::close);
		for (CompletableFuture<? extends AutoCloseable> waiter : waiters) {
			Timing.await(waiter).close();
		}
	}

	record Executions(List<Lease> leases, CountDownLatch mayFinish) {
	}

	@EnableScheduling
	static class ExportJob {

		private final Executions executions;

		ExportJob(Executions executions) {
			this.executions = executions;
		}

		@SingletonJob("export")
		@Scheduled(cron = "* * * * * *", zone = "UTC")
		void export() throws InterruptedException {
			this.executions.leases().add(CurrentLock.lease());
			this.executions.mayFinish().await();
		}

	}

}
