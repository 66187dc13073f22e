package io.dlock.internal.job;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

import io.dlock.annotation.SingletonJob;
import io.dlock.internal.core.InternalRegistry;
import io.dlock.internal.job.operations.JobOperations;
import io.dlock.internal.job.operations.JobPoller;
import io.dlock.internal.job.operations.JobReport;
import io.dlock.internal.job.scheduling.JobSchedulingConfigurer;
import io.dlock.internal.job.scheduling.JobTask;
import io.dlock.internal.store.StoreEpoch;
import io.dlock.testing.RedisCluster;
import io.dlock.testing.RedisServer;
import io.dlock.testing.SentinelSet;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplications;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

/**
 * Fault tests in which Redis loses a job's history and pause, which only an instance that
 * has read them can restore. That instance does not poll, so it must notice the loss.
 */
@Tag("slow")
class JobRestorationTests {

	private static final String KEY = "invoices";

	private static final String METADATA = "dlock:{invoices}:job";

	@RegisterExtension
	final TestApplications applications = new TestApplications(Duration.ofSeconds(10), Duration.ofSeconds(2));

	private final Executions executions = this.applications.registerBean(new Executions(new CopyOnWriteArrayList<>()));

	@BeforeEach
	void requireLocalRedis() {
		assumeTrue(RedisServer.isInstalled(), RedisServer.NOT_INSTALLED);
	}

	@Test
	void jobIsRestoredAfterRestart() {
		RedisServer server = this.applications.redis();
		assertRestored(this.applications.storeProperties(server), server::restart);
	}

	@Test
	void jobIsRestoredAfterRestartOfClusterNode() {
		RedisCluster cluster = this.applications.use(RedisCluster.start(Duration.ofSeconds(15)));
		assertRestored(TestApplications.storeProperties(cluster), cluster.masterOf(METADATA)::restart);
	}

	@Test
	void jobIsRestoredAfterSentinelFailover() {
		SentinelSet set = this.applications.sentinels();
		assertRestored(TestApplications.storeProperties(set.masterName(), set.nodes().toArray(String[]::new)), () -> {
			for (RedisServer replica : set.replicas()) {
				await().until(() -> replica.cli("HEXISTS", METADATA, "invoices paused").equals("1"));
				replica.cli("CONFIG", "SET", "replica-read-only", "no");
				assertThat(replica.cli("DEL", METADATA)).isEqualTo("1");
			}
			set.killMaster();
		});
	}

	private void assertRestored(List<String> properties, Runnable fault) {
		TestApplication runner = start("runner", properties);
		await().until(() -> !this.executions.starts().isEmpty());
		runner.bean(JobOperations.class).setPaused(KEY, true, "ann");
		runner.close();
		TestApplication observer = start("observer", properties);
		observer.bean(JobPoller.class).close();
		observer.bean(JobSchedulingConfigurer.class).cancelChecks();
		assertThat(describe(observer).executions()).hasSize(1);
		TestApplication reader = this.applications.start("reader", properties).awaitConnected();
		StoreEpoch before = reader.bean(InternalRegistry.class).describe(KEY).epoch();

		fault.run();

		await().ignoreExceptions()
			.untilAsserted(() -> assertThat(reader.bean(InternalRegistry.class).describe(KEY)).satisfies((lock) -> {
				assertThat(lock.epoch().runId()).isNotEqualTo(before.runId());
				assertThat(lock.epoch().datasetId()).isNotNull().isNotEqualTo(before.datasetId());
				assertThat(lock.metadata()).containsKeys("invoices runs", "invoices paused");
			}));
		TestApplication added = start("added", properties);
		added.bean(JobSchedulingConfigurer.class).tasks().forEach(JobTask::run);
		assertThat(describe(added).pause().active()).isTrue();
		assertThat(describe(added).executions()).hasSize(1);
		assertThat(this.executions.starts()).hasSize(1);
	}

	@Test
	void epochSurvivesReconnectAndDatasetSurvivesRestartWithAof() {
		RedisServer server = this.applications.redis("--appendonly", "yes");
		InternalRegistry registry = this.applications.start("reader", server)
			.awaitConnected()
			.bean(InternalRegistry.class);
		StoreEpoch first = registry.describe(KEY).epoch();
		server.cli("CLIENT", "KILL", "TYPE", "normal");
		assertThat(registry.describe(KEY).epoch()).isEqualTo(first);
		server.restart();
		StoreEpoch second = await().ignoreExceptions().until(() -> registry.describe(KEY).epoch(), (epoch) -> true);
		assertThat(second.runId()).isNotEqualTo(first.runId());
		assertThat(second.datasetId()).isEmpty();
	}

	@Test
	void datasetFollowsPersistenceThatIsEnabledAtRuntime() {
		RedisServer server = this.applications.redis("--appendonly", "no");
		InternalRegistry registry = this.applications.start("reader", server)
			.awaitConnected()
			.bean(InternalRegistry.class);
		StoreEpoch first = registry.describe(KEY).epoch();
		assertThat(first.datasetId()).isEqualTo(first.runId());
		server.cli("CONFIG", "SET", "appendonly", "yes");
		await().until(() -> registry.describe(KEY).epoch().equals(new StoreEpoch(first.runId(), "")));
	}

	private TestApplication start(String name, List<String> properties) {
		return this.applications.start(name, properties, InvoiceJob.class).awaitConnected();
	}

	private static JobReport describe(TestApplication instance) {
		return instance.bean(JobOperations.class).describe().get(0);
	}

	record Executions(List<Instant> starts) {
	}

	@EnableScheduling
	static class InvoiceJob {

		private final Executions executions;

		InvoiceJob(Executions executions) {
			this.executions = executions;
		}

		@SingletonJob(KEY)
		@Scheduled(fixedRateString = "P1D")
		void send() {
			this.executions.starts().add(Instant.now());
		}

	}

}
