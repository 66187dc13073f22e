package io.dlock.faults;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;

import io.dlock.annotation.MisfirePolicy;
import io.dlock.annotation.SingletonJob;
import io.dlock.context.CurrentJob;
import io.dlock.context.CurrentLock;
import io.dlock.history.HistoryEntry;
import io.dlock.testing.RedisServer;
import io.dlock.testing.Timing;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplicationProcess;
import io.dlock.testing.application.TestApplications;
import io.dlock.testing.application.TestScheduling;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

import org.springframework.scheduling.annotation.Scheduled;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for jobs in three processes that are killed, paused and shut down, while Redis
 * restarts with and without its data.
 */
@Tag("slow")
@Timeout(value = 1, unit = TimeUnit.DAYS)
class JobFaultsTests {

	private static final Duration DURATION = Duration.parse(System.getProperty("soak", "PT10S")).multipliedBy(3);

	private static final long SEED = Long.getLong("soak.seed", new Random().nextInt(1_000_000));

	/** A job period, in milliseconds, that always leaves enough time for a retry. */
	private static final long PERIOD = 10_000;

	@RegisterExtension
	final TestApplications applications = new TestApplications(Duration.ofSeconds(1), Duration.ofMillis(500));

	private final RedisServer redis = this.applications.redis("--appendonly", "yes", "--appendfsync", "always");

	private final List<TestApplicationProcess> processes = new ArrayList<>();

	private final Random random = new Random(SEED);

	private int started;

	@Test
	@Tag("weekly")
	void eachScheduledTimeRunsOnceUnlessRedisLosesData() throws Exception {
		startAll();
		injectFaults();
		assertEachTimeIsRecorded();
		this.redis.restart();
		injectFaults();
		assertEachTimeIsRecorded();
		assertEachTimeRanOnce(runs("once"));
		int forgotten = runs("once").size();
		this.redis.cli("FLUSHALL");
		this.redis.restart();
		injectFaults();
		List<Long> all = runs("once");
		assertEachTimeRanOnce(all.subList(forgotten, all.size()));
		int done = runs("done").size();
		Awaitility.await("runs after the faults").until(() -> runs("done").size() > done + 2);
		assertEachTimeIsRecorded();
		this.applications.finish(); // Other tests check the history for these faults.
	}

	@Test
	void nextExecutionRunsElsewhereWhenProcessIsKilled() {
		startAll();
		for (int i = 0; i < Math.max(3, DURATION.toSeconds() / 9); i++) {
			int known = ran("once").size();
			String runner = Awaitility.await("a run")
				.until(() -> ran("once"), (all) -> all.size() > known)
				.get(known)
				.node();
			this.processes.stream().filter((process) -> process.name().equals(runner)).toList().forEach(this::replace);
			Awaitility.await("a run elsewhere").until(() -> ran("once").size() > known + 1);
		}
		assertEachTimeRanOnce(runs("once"));
	}

	private static void assertEachTimeRanOnce(List<Long> times) {
		assertThat(times).as("seed " + SEED).isNotEmpty().doesNotHaveDuplicates();
	}

	/** At least one instance was running at all times, so nothing may be missed. */
	private void assertEachTimeIsRecorded() {
		List<Long> known = new ArrayList<>(runs("rare"));
		long last = known.stream().max(Long::compare).orElse(0L);
		for (long time = known.stream().min(Long::compare).orElse(0L); time < last; time += PERIOD) {
			assertThat(known).as("seed " + SEED).contains(time);
		}
	}

	private List<HistoryEntry.JobStarted> ran(String job) {
		return this.applications.entries(HistoryEntry.JobStarted.class)
			.stream()
			.filter((run) -> run.job().equals(job))
			.toList();
	}

	private List<Long> runs(String job) {
		return ran(job).stream().map(HistoryEntry.JobStarted::scheduledTime).toList();
	}

	private void startAll() {
		for (int i = 0; i < 3; i++) {
			start();
		}
		this.processes.forEach((process) -> process.call((node) -> null));
	}

	/** Starts a process with a clock skew of up to 800 milliseconds. */
	private void start() {
		int clockAhead = 400 * (this.started % 3 - 1);
		this.processes.add(this.applications.process(
				"node" + ++this.started, List.of(), TestApplications.storeProperties(this.redis.port(),
						"clock-ahead=" + clockAhead + "ms", "spring.lifecycle.timeout-per-shutdown-phase=100ms"),
				TestScheduling.class, Jobs.class));
	}

	/** Waits for the replacement, or a busy machine could end up with no live process. */
	private void replace(TestApplicationProcess victim) {
		this.processes.remove(victim);
		victim.kill();
		start();
		this.processes.get(2).call((node) -> null);
	}

	private void injectFaults() {
		long end = System.nanoTime() + DURATION.dividedBy(3).toNanos();
		while (System.nanoTime() < end) {
			Timing.sleep(Duration.ofMillis(this.random.nextInt(2000)));
			TestApplicationProcess victim = this.processes.get(this.random.nextInt(3));
			int fault = this.random.nextInt(4);
			if (fault > 1) {
				victim.pause();
				Timing.sleep(Duration.ofMillis(500 + this.random.nextInt(2500)));
				victim.resume();
				continue;
			}
			if (fault == 0) {
				victim.call((node) -> {
					node.close();
					return null;
				});
			}
			replace(victim);
		}
	}

	static class Jobs {

		private final TestApplication node;

		Jobs(TestApplication node) {
			this.node = node;
		}

		@SingletonJob("once")
		@Scheduled(cron = "* * * * * *")
		void once() {
			write("once");
			work();
		}

		@SingletonJob(key = "repeated", maxRetries = 3, misfire = MisfirePolicy.RUN_ONCE)
		@Scheduled(cron = "*/2 * * * * *")
		void repeated() {
			write("repeated");
			work();
			CurrentLock.assertHeld();
			write("done");
		}

		@SingletonJob(key = "rare", maxRetries = 3, misfire = MisfirePolicy.RUN_ONCE)
		@Scheduled(cron = "*/10 * * * * *")
		void rare() {
			work();
			CurrentLock.assertHeld();
			write("rare");
		}

		private void write(String what) {
			this.node.journal()
				.accept(new HistoryEntry.JobStarted(this.node.name(), what, CurrentJob.scheduledTime().toEpochMilli()));
		}

		/** Occasionally takes longer than the period. */
		private static void work() {
			Timing.sleep(Duration.ofMillis(ThreadLocalRandom.current().nextInt(1500)));
		}

	}

}
