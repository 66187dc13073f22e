package io.dlock.internal.job.history;

import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;

import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.SingletonWorker;
import io.dlock.internal.core.InternalRegistry;
import io.dlock.internal.job.history.ExecutionRecord.State;
import io.dlock.internal.job.operations.JobOperations;
import io.dlock.internal.job.operations.JobReport;
import io.dlock.internal.store.GrantId;
import io.dlock.internal.store.LockStore.AcquireRequest;
import io.dlock.internal.store.LockStore.LockStatus;
import io.dlock.internal.store.LockStore.Metadata;
import io.dlock.internal.store.SerializedLock;
import io.dlock.internal.store.StoredLock;
import io.dlock.internal.worker.WorkerSupervisor;
import io.dlock.testing.RedisServer;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplications;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

import org.springframework.beans.factory.ObjectProvider;
import org.springframework.context.annotation.Import;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.annotation.SchedulingConfigurer;
import org.springframework.scheduling.config.ScheduledTaskRegistrar;
import org.springframework.scheduling.support.ScheduledMethodRunnable;
import org.springframework.util.ReflectionUtils;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Pins version 1 of the metadata entries of jobs and workers, which are the same in all
 * stores. <strong>Do not change the expectations:</strong> other versions of dlock share
 * this data. A new fact needs a new entry.
 */
class JobFormatTests {

	private static final Instant NIGHT = Instant.parse("2024-02-29T02:00:00Z");

	private static final String HISTORY = """
			1709172000000 1709172000012 60000 SUCCEEDED 0 0 app:web-2 Started by ann
			1709085600000 1709085600009 5 FAILED 2 3 app:web-1 java.io.IOException: 5 € are 100%
			1708999200000 1708999200001 - FAILED 1 0 app:web-1\s""";

	@RegisterExtension
	final TestApplications applications = new TestApplications();

	@Test
	void jobIsRead() {
		RedisServer redis = this.applications.redis();
		redis.cli("HSET", "dlock:{report}:job", "report runs", "1709172000012000 " + HISTORY, "report outcomes",
				"1 1708999200000 1708999200001 7 SUCCEEDED 1 0 app:web-1 late", "report paused",
				"1709172100000 paused by user 'ann'", "report since cron 0 0 2 29 2 * UTC", "1708000000000 ",
				"report added by a later version", "1 {}");
		JobReport report = start(redis, LeapDayJob.class).bean(JobOperations.class).describe().get(0);
		assertThat(report.since()).isEqualTo(Instant.ofEpochMilli(1708000000000L));
		assertThat(report.pause()).isEqualTo(new JobPause(true, NIGHT.plusSeconds(100), "user 'ann'"));
		Instant oneDayAgo = NIGHT.minus(Duration.ofDays(1));
		Instant twoDaysAgo = NIGHT.minus(Duration.ofDays(2));
		assertThat(report.executions()).containsExactly(
				new ExecutionRecord(NIGHT, NIGHT.plusMillis(12), Duration.ofMinutes(1), "app:web-2", State.SUCCEEDED, 0,
						0, "Started by ann"),
				new ExecutionRecord(oneDayAgo, oneDayAgo.plusMillis(9), Duration.ofMillis(5), "app:web-1", State.FAILED,
						2, 3, "java.io.IOException: 5 € are 100%"),
				new ExecutionRecord(twoDaysAgo, twoDaysAgo.plusMillis(1), Duration.ofMillis(7), "app:web-1",
						State.SUCCEEDED, 1, 0, "late"));
	}

	@Test
	void jobIsWritten() {
		RedisServer redis = this.applications.redis();
		redis.cli("HSET", "dlock:{report}:job", "report runs", "1709172000012000 " + HISTORY);
		TestApplication application = start(redis, LeapDayJob.class);
		JobOperations operations = application.bean(JobOperations.class);
		String runId = redis.cli("INFO", "server").replaceFirst("(?s).*run_id:(\\w+).*", "$1");

		operations.start("report", "bob");
		await().untilAsserted(() -> assertThat(entries(redis, "report")).containsOnlyKeys("report runs",
				"report logged", "report coverage", "report since cron 0 0 2 29 2 * UTC"));
		await().untilAsserted(() -> assertThat(entries(redis, "report").get("report runs")).endsWith("\n" + HISTORY)
			.matches("(?s)\\d{16} \\d{13} \\d{13} \\d+ SUCCEEDED 0 0 \\Q%s\\E Started by bob\n.*"
				.formatted(application.locks().instanceId())));
		Map<String, String> entries = entries(redis, "report");
		assertThat(entries).containsEntry("report logged", "1708999200001 ");
		assertThat(entries.get("report since cron 0 0 2 29 2 * UTC")).matches("\\d{13} ");
		assertThat(entries.get("report coverage")).matches("\\d{13} " + runId + "\ncron 0 0 2 29 2 \\* UTC");

		operations.setPaused("report", true, "user 'ann'");
		assertThat(entries(redis, "report").get("report paused")).matches("\\d{13} paused by user 'ann'");
		operations.setPaused("report", false, "bob");
		assertThat(entries(redis, "report").get("report paused")).matches("\\d{13} resumed by bob");
	}

	@Test
	void lateOutcomeIsWritten() {
		RedisServer redis = this.applications.redis();
		JobOperations operations = start(redis, LeapDayJob.class).bean(JobOperations.class);
		operations.start("report", "bob");
		String history = await().until(() -> entries(redis, "report").getOrDefault("report runs", ""),
				(stored) -> stored.contains("SUCCEEDED"));
		String[] tokenAndLine = history.split(" ", 2);
		// Another instance has presumed a crash, and has run the job again.
		long token = Long.parseLong(tokenAndLine[0]) + 1000;
		redis.cli("HSET", "dlock:{report}:job", "report runs", "%1$s %2$s %2$s 5 SUCCEEDED 0 0 app:web-1 \n%3$s"
			.formatted(token, token / 1000, tokenAndLine[1].replaceFirst("\\d+ SUCCEEDED", "- FAILED")));
		await().untilAsserted(() -> {
			operations.describe();
			assertThat(entries(redis, "report")).containsEntry("report outcomes", "1 " + tokenAndLine[1]);
		});
	}

	@Test
	void schedulesAreWritten() {
		RedisServer redis = this.applications.redis();
		start(redis, SchedulesConfiguration.class);
		await().untilAsserted(() -> assertThat(entries(redis, "sync")).containsOnlyKeys("sync runs", "sync coverage",
				"sync since its start", "sync since cron 0 0 3 29 2 * " + ZoneId.systemDefault(),
				"sync since cron 0 0 4 29 FEB ? Europe/Berlin",
				"sync since io.dlock.internal.job.history.JobFormatTests$SchedulesConfiguration"));
		assertThat(entries(redis, "sync").get("sync coverage")).endsWith("""

				cron 0 0 3 29 2 *
				cron 0 0 4 29 FEB ? Europe/Berlin
				io.dlock.internal.job.history.JobFormatTests$SchedulesConfiguration""");
		assertThat(entries(redis, "sync").get("sync runs")).matches("\\d{16} \\d{13} \\d{13} \\S+ \\w+ 1 0 \\S+ ");
	}

	@Test
	void workerFailureIsWrittenAndRead() {
		RedisServer redis = this.applications.redis();
		redis.cli("HSET", "dlock:{idle}:job", "worker",
				"1709172000000000 1709172000000 1709172000000 5 FAILED 1 0 app:web-1 java.io.IOException: full");
		TestApplication application = start(redis, Workers.class);
		assertThat(application.bean(WorkerSupervisor.class).describe(application.bean(InternalRegistry.class)))
			.filteredOn((worker) -> worker.key().equals("idle"))
			.flatMap(WorkerSupervisor.WorkerReport::failures)
			.containsExactly(new ExecutionRecord(NIGHT, NIGHT, Duration.ofMillis(5), "app:web-1", State.FAILED, 1, 0,
					"java.io.IOException: full"));
		await().until(() -> !entries(redis, "broken").isEmpty());
		assertThat(entries(redis, "broken").get("worker"))
			.matches("\\d{16} (\\d{13}) \\1 \\d+ FAILED 1 0 \\Q%s\\E java.lang.IllegalStateException: full"
				.formatted(application.locks().instanceId()));
	}

	@ParameterizedTest
	@CsvSource({ "RUNNING, - RUNNING", "UNKNOWN, - UNKNOWN", "SUCCEEDED, 5 SUCCEEDED", "FAILED, 5 FAILED",
			"FAILED, - FAILED", "ABANDONED, 5 ABANDONED", "INTERRUPTED, 5 INTERRUPTED", "LOST, - CANCELLING",
			"CANCELLING, 5 CANCELLING", "CANCELLED, 5 CANCELLED" })
	void stateIsWrittenAndRead(State state, String durationAndState) {
		String line = "1709172000000 1709172000012 " + durationAndState + " 1 2 app:web-2 ";
		ExecutionRecord execution = new ExecutionRecord(NIGHT, NIGHT.plusMillis(12),
				durationAndState.startsWith("-") ? null : Duration.ofMillis(5), "app:web-2", state, 1, 2, "");
		assertThat(execution.format()).isEqualTo(line);
		assertThat(ExecutionRecord.parse(line)).containsExactly(execution);
	}

	@Test
	void resumptionIsRead() {
		assertThat(JobPause.parse("1709172000000 resumed by bob")).isEqualTo(new JobPause(false, NIGHT, "bob"));
	}

	@Test
	void coverageIsRead() {
		assertThat(HistoryCoverage.parse("1709172000000 5e1f\ncron 0 0 2 * * *\ncron 0 0 9 * * * UTC"))
			.isEqualTo(new HistoryCoverage(NIGHT, "5e1f", List.of("cron 0 0 2 * * *", "cron 0 0 9 * * * UTC")));
		assertThat(HistoryCoverage.parse("0 ")).isEqualTo(new HistoryCoverage(Instant.EPOCH, "", List.of()));
	}

	/** The endpoint revokes a lock without knowing which job holds it. */
	@Test
	void cancellationIsWritten() {
		LockStatus lock = new LockStatus(new GrantId("report", "app:web-2", 7).holder(17, Duration.ofSeconds(5)),
				List.of(), Map.of("report runs", "17 1709172000000 1709172000000 - RUNNING 1 0 app:web-2 "),
				NIGHT.plusMillis(5));
		Metadata cancellation = JobCancellation.createMetadata(lock, "ann");
		assertThat(cancellation.name()).isEqualTo("report runs");
		assertThat(cancellation.value()).startsWith("1709172000000 1709172000000 5 CANCELLING 1 0 app:web-2 ");
	}

	/** An unknown state is mapped to one that is never retried. */
	@Test
	void linesAndStatesOfLaterVersionAreTolerated() {
		assertThat(ExecutionRecord.parse("""
				progress 1709172000000 80 %
				1709172000000 1709172000012 - SUSPENDED 1 0 app:web-2\s
				1709085600000 1709085600009 7 POSTPONED 1 0 app:web-1 until tomorrow
				{}""")).map(ExecutionRecord::state).containsExactly(State.RUNNING, State.CANCELLED);
	}

	/** The metadata has been edited manually. */
	@Test
	void metadataWithoutTokenIsIgnoredAndReplaced() {
		StoredLock lock = new StoredLock("report",
				new SerializedLock(null, 0, null, false, "", "report runs\n {}", null));
		assertThat(JobHistory.parse(lock.describe(NIGHT).metadata().get("report runs"))).isEqualTo(JobHistory.EMPTY);
		lock.acquire(new AcquireRequest(new GrantId("report", "app:web-2", 7), Duration.ofSeconds(10), 0, null,
				new Metadata("report runs", 0, HISTORY, Duration.ofDays(1))), NIGHT);
		assertThat(JobHistory.parse(lock.describe(NIGHT).metadata().get("report runs")).executions()).hasSize(3);
	}

	private TestApplication start(RedisServer redis, Class<?> configuration) {
		return this.applications.start("app", redis, configuration).awaitConnected();
	}

	private static Map<String, String> entries(RedisServer redis, String key) {
		String hash = "dlock:{" + key + "}:job";
		Map<String, String> entries = new HashMap<>();
		redis.cli("HKEYS", hash).lines().forEach((name) -> entries.put(name, redis.cli("HGET", hash, name)));
		return entries;
	}

	@EnableScheduling
	static class LeapDayJob {

		@SingletonJob("report")
		@Scheduled(cron = "0 0 2 29 2 *", zone = "UTC")
		void report() {
		}

	}

	@EnableScheduling
	@Import(SyncJob.class)
	static class SchedulesConfiguration implements SchedulingConfigurer {

		private final ObjectProvider<SyncJob> job;

		SchedulesConfiguration(ObjectProvider<SyncJob> job) {
			this.job = job;
		}

		@Override
		public void configureTasks(ScheduledTaskRegistrar tasks) {
			tasks.addTriggerTask(
					new ScheduledMethodRunnable(this.job.getObject(),
							ReflectionUtils.findMethod(SyncJob.class, "sync")),
					(context) -> Instant.parse("2100-01-01T00:00:00Z"));
		}

	}

	static class SyncJob {

		@SingletonJob("sync")
		@Scheduled(cron = "0 0 4 29 FEB ?", zone = "Europe/Berlin")
		@Scheduled(cron = "0 0 3 29 2 *")
		@Scheduled(fixedRateString = "P1D")
		void sync() {
		}

	}

	static class Workers {

		@SingletonWorker("idle")
		void idle() throws InterruptedException {
			new CountDownLatch(1).await();
		}

		@SingletonWorker("broken")
		void fail() {
			throw new IllegalStateException("full");
		}

	}

}
