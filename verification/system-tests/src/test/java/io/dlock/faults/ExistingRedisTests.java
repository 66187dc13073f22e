package io.dlock.faults;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.IntStream;

import io.dlock.Lease;
import io.dlock.history.HistoryEntry.EventType;
import io.dlock.testing.RedisServer;
import io.dlock.testing.SentinelSet;
import io.dlock.testing.Timing;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplications;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.RegisterExtension;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Fault tests for a Redis deployment that does not have the recommended settings. One
 * instance holds locks for which another instance waits.
 */
@Tag("slow")
@ExtendWith(OutputCaptureExtension.class)
@Tag("weekly")
class ExistingRedisTests {

	/** What {@code sentinel.md} recommends for a down-after time of 10 seconds. */
	private static final Duration TTL = Duration.ofSeconds(26);

	private static final List<String> KEYS = IntStream.range(0, 30).mapToObj((i) -> "order:" + i).toList();

	@RegisterExtension
	final TestApplications applications = new TestApplications(TTL, Duration.ofSeconds(2));

	@Test
	void locksSurviveEmptyRestartOfReplicatedMasterWithHostAndPort() throws Exception {
		RedisServer master = this.applications.redis("--min-replicas-to-write", "1", "--repl-diskless-sync-delay", "2");
		this.applications
			.closeAfterTest(RedisServer.start("--replicaof", master.host(), String.valueOf(master.port())));
		assertLocksSurvive((name) -> this.applications.start(name, master), () -> restartEmpty(master));
	}

	@Test
	void locksSurviveEmptyRestartWithRedisHaSettings() throws Exception {
		SentinelSet set = this.applications.use(SentinelSet.startLikeRedisHaChart());
		assertLocksSurvive((name) -> this.applications.start(name, set), () -> restartEmpty(set.currentMaster()));
	}

	@Test
	void locksSurviveFailedHostWithRedisHaSettingsAndSuggestedTtl(CapturedOutput output) throws Exception {
		SentinelSet set = this.applications.use(SentinelSet.startLikeRedisHaChart());
		set.delayDemotion();
		set.preventTiedElections();
		this.applications.run("dlock.sentinel.nodes=" + String.join(",", set.nodes())).awaitConnected().close();
		assertThat(output).contains("raise dlock.ttl to " + TTL.toSeconds() + "s");
		assertLocksSurvive((name) -> this.applications.start(name, set), () -> {
			RedisServer failed = set.currentMaster();
			failed.pause();
			await("failover").until(() -> set.currentMaster() != failed);
		});
		assertThat(output).containsOnlyOnce("raise dlock.ttl").doesNotContain("auth-pass", "quorum");
	}

	/** With this command timeout, the connections to the master stay open. */
	@Test
	void hangingMasterIsNotMistakenForMissingPassword(CapturedOutput output) {
		SentinelSet set = this.applications.use(SentinelSet.start(0));
		set.useRedisDefaults();
		TestApplication application = this.applications
			.run("dlock.sentinel.nodes=" + String.join(",", set.nodes()), "dlock.command-timeout=1m")
			.awaitConnected();
		set.currentMaster().pause();
		Timing.sleep(Duration.ofSeconds(16));
		set.currentMaster().resume();
		application.awaitConnected();
		set.awaitFailoverPossible();
		assertThat(output).doesNotContain("auth-pass");
	}

	private static void restartEmpty(RedisServer master) {
		master.restart();
		assertThat(master.cli("DBSIZE")).isEqualTo("0");
	}

	private void assertLocksSurvive(Function<String, TestApplication> launcher, Runnable fault) throws Exception {
		TestApplication holder = launcher.apply("holder").awaitConnected();
		TestApplication waiter = launcher.apply("waiter").awaitConnected();
		List<Lease> held = KEYS.stream().map((key) -> holder.request(key).join()).toList();
		List<CompletableFuture<Lease>> waiting = KEYS.stream().map(waiter::request).toList();
		KEYS.forEach((key) -> this.applications.awaitEvent("waiter", EventType.LISTENING, key));

		fault.run();
		long faultEndedAt = System.nanoTime();
		waiter.awaitConnected();
		await("every lock is renewed or lost")
			.until(() -> held.stream().allMatch((lease) -> !lease.isValid() || isRenewedSince(lease, faultEndedAt)));
		assertThat(waiting).noneMatch(CompletableFuture::isDone);
		assertThat(held).allMatch(Lease::isValid);
		held.forEach(Lease::close);
		for (CompletableFuture<Lease> next : waiting) {
			Timing.await(next).close();
		}
	}

	/** A renewal makes a lease valid for nine tenths of the TTL. */
	private static boolean isRenewedSince(Lease lease, long nanoTime) {
		return Timing.millisSince(nanoTime) + lease.remaining().toMillis() > TTL.toMillis() * 9 / 10;
	}

}
