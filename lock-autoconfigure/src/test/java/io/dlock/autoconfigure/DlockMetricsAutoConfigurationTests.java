package io.dlock.autoconfigure;

import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Pattern;
import java.util.stream.Stream;

import io.dlock.DistributedSemaphore;
import io.dlock.Lease;
import io.dlock.LockRegistry;
import io.dlock.Permit;
import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.SingletonWorker;
import io.dlock.annotation.WithLock;
import io.dlock.annotation.WithPermit;
import io.dlock.internal.actuate.LockMetrics;
import io.dlock.internal.job.operations.JobPoller;
import io.dlock.internal.testsupport.InMemoryLocks;
import io.dlock.internal.worker.WorkerSupervisor;
import io.dlock.testing.ProjectFiles;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.config.MeterFilter;
import io.micrometer.core.instrument.observation.DefaultMeterObservationHandler;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.micrometer.observation.ObservationRegistry;
import io.micrometer.observation.tck.TestObservationRegistry;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import org.junit.jupiter.api.Test;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

import org.springframework.boot.LazyInitializationBeanFactoryPostProcessor;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.context.LifecycleProperties;
import org.springframework.boot.micrometer.metrics.autoconfigure.CompositeMeterRegistryAutoConfiguration;
import org.springframework.boot.micrometer.metrics.autoconfigure.MetricsAutoConfiguration;
import org.springframework.boot.micrometer.metrics.autoconfigure.export.simple.SimpleMetricsExportAutoConfiguration;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;

import static io.micrometer.observation.tck.TestObservationRegistryAssert.assertThat;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests for {@link DlockMetricsAutoConfiguration}, with the meters of Spring Boot.
 */
class DlockMetricsAutoConfigurationTests {

	private final ApplicationContextRunner contextRunner = new ApplicationContextRunner()
		.withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class, DlockMetricsAutoConfiguration.class))
		.withPropertyValues("dlock.store=memory");

	private final ApplicationContextRunner metricsContextRunner = this.contextRunner
		.withConfiguration(AutoConfigurations.of(MetricsAutoConfiguration.class,
				SimpleMetricsExportAutoConfiguration.class, CompositeMeterRegistryAutoConfiguration.class));

	@Test
	void storeAvailableGaugeReportsOutage() {
		this.metricsContextRunner.withPropertyValues("dlock.store=memory").run((context) -> {
			Gauge available = context.getBean(MeterRegistry.class).get("dlock.store.available").gauge();
			context.getBean(LockRegistry.class).obtain("adm").lock();
			assertThat(available.value()).isOne();
			context.getBean(InMemoryLocks.class).setAvailable(false);
			assertThat(available.value()).isZero();
		});
	}

	// The handler has no builder in Spring Boot 4.0 and 4.1.
	@Test
	@SuppressWarnings("deprecation")
	void jobIsObservedWithKeyAsHighCardinalityValue() {
		TestObservationRegistry observations = TestObservationRegistry.create();
		PrometheusMeterRegistry prometheus = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
		observations.observationConfig().observationHandler(new DefaultMeterObservationHandler(prometheus));
		this.metricsContextRunner.withBean(ObservationRegistry.class, () -> observations)
			.withBean(PrometheusMeterRegistry.class, () -> prometheus)
			.withBean(Jobs.class)
			.run((context) -> {
				String timer = "dlock_job_run_seconds_count{error=\"none\",name=\"invoices\",outcome=\"success\"} ";
				context.getBean(Jobs.class).nightly();
				context.getBean(Jobs.class).locked();
				assertThat(prometheus.scrape()).contains(timer + "1", "dlock_lock_call_seconds_count{")
					.doesNotContain("invoices:7");
				assertThat(observations).hasObservationWithNameEqualTo("dlock.job.run")
					.that()
					.hasHighCardinalityKeyValue("dlock.key", "invoices")
					.hasBeenStopped();
			});
	}

	/** The filter is the one that {@code SECURITY.md} shows. */
	@Test
	void observationFilterRemovesKey() {
		TestObservationRegistry observations = TestObservationRegistry.create();
		observations.observationConfig()
			.observationFilter((context) -> context.removeHighCardinalityKeyValue("dlock.key"));
		this.metricsContextRunner.withBean(ObservationRegistry.class, () -> observations)
			.withBean(Jobs.class)
			.run((context) -> {
				context.getBean(Jobs.class).locked();
				assertThat(observations).hasObservationWithNameEqualTo("dlock.lock.call")
					.that()
					.doesNotHaveHighCardinalityKeyValueWithKey("dlock.key")
					.hasBeenStopped();
			});
	}

	@Test
	void scheduledJobHasMeters() {
		PrometheusMeterRegistry prometheus = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
		this.metricsContextRunner.withBean(PrometheusMeterRegistry.class, () -> prometheus)
			.withUserConfiguration(Scheduling.class)
			.run((context) -> {
				context.getBean(JobPoller.class).start();
				await().untilAsserted(() -> assertThat(prometheus.scrape()).containsPattern(
						"dlock_job_last_success_seconds\\{name=\"dlockMetricsAutoConfigurationTests.Scheduling.nightly\"} \\d")
					.contains("dlock_job_failing{name=\"dlockMetricsAutoConfigurationTests.Scheduling.nightly\"} 0.0",
							"dlock_job_skipped_total{name=\"dlockMetricsAutoConfigurationTests.Scheduling.nightly\"} 0.0"));
			});
	}

	@Test
	void workerGaugeReportsWhetherWorkerRunsOnThisInstance() {
		this.metricsContextRunner.withUserConfiguration(Scheduling.class).run((context) -> {
			Gauge running = context.getBean(MeterRegistry.class)
				.get("dlock.worker.running")
				.tag("name", "imports")
				.gauge();
			assertThat(running.value()).isZero();
			context.getBean(WorkerSupervisor.class).onApplicationReady();
			await().until(() -> running.value() == 1);
		});
	}

	@Test
	void permitGaugesAreTaggedWithMethodAndCoverAllItsKeys() {
		// The calls never complete, so the shutdown must not wait for them.
		LifecycleProperties lifecycle = new LifecycleProperties();
		lifecycle.setTimeoutPerShutdownPhase(Duration.ZERO);
		this.metricsContextRunner.withBean(LifecycleProperties.class, () -> lifecycle)
			.withBean("model", Model.class)
			.run((context) -> {
				MeterRegistry meters = context.getBean(MeterRegistry.class);
				Disposable calls = Flux.range(0, 100)
					.flatMap((i) -> context.getBean(Model.class).ask(i % 2))
					.subscribe();
				await().untilAsserted(
						() -> assertThat(permitGauges(meters)).containsExactlyInAnyOrder("active model.ask(int) 4",
								"waiters model.ask(int) 96", "active programmatic 0", "waiters programmatic 0"));
				calls.dispose();
			});
	}

	@Test
	void programmaticSemaphoresShareOneSeries() {
		this.metricsContextRunner.run((context) -> {
			MeterRegistry meters = context.getBean(MeterRegistry.class);
			LockRegistry locks = context.getBean(LockRegistry.class);
			DistributedSemaphore uploads = locks.obtainSemaphore("uploads", 1);
			CompletableFuture<Permit> waiter;
			CompletableFuture<Lease> writer;
			try (Permit first = uploads.acquire();
					Permit second = locks.obtainSemaphore("exports", 1).acquire();
					Lease reader = locks.obtainReadWriteLock("catalog").readLock().acquireAsync().join()) {
				waiter = uploads.acquireAsync();
				writer = locks.obtain("catalog").acquireAsync();
				assertThat(permitGauges(meters)).containsExactlyInAnyOrder("active programmatic 2",
						"waiters programmatic 1");
			}
			waiter.join().close();
			writer.join().close();
			assertThat(permitGauges(meters)).containsExactlyInAnyOrder("active programmatic 0",
					"waiters programmatic 0");
		});
	}

	private Stream<String> permitGauges(MeterRegistry meters) {
		return Stream.of("active", "waiters")
			.flatMap((meter) -> meters.find("dlock.permit." + meter)
				.gauges()
				.stream()
				.map((gauge) -> meter + " " + gauge.getId().getTag("name") + " " + (int) gauge.value()));
	}

	/** Prometheus reserves the labels {@code job} and {@code instance}. */
	@Test
	void documentedAlertsMatchMeters() throws IOException {
		List<String> alerts = Files.readAllLines(ProjectFiles.resolve("docs/operations/monitoring.md"))
			.stream()
			.filter((line) -> line.startsWith("    expr: "))
			.toList();
		PrometheusMeterRegistry prometheus = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
		this.metricsContextRunner.withBean(PrometheusMeterRegistry.class, () -> prometheus)
			.withUserConfiguration(Scheduling.class)
			.run((context) -> {
				List<String> samples = prometheus.scrape().lines().filter((line) -> line.startsWith("dlock_")).toList();
				assertThat(samples).noneMatch((sample) -> sample.matches(".*[{,](job|instance)=.*"));
				assertThat(alerts).hasSize(7).allSatisfy((alert) -> {
					String meter = alert.replaceFirst(".*(dlock_\\w+).*", "$1");
					List<String> labels = Pattern.compile("\\w+(?=!?=\")|(?<=by \\()[^)]*")
						.matcher(alert)
						.results()
						.flatMap((found) -> Stream.of(found.group().split(", ")))
						.filter((label) -> !List.of("job", "instance").contains(label))
						.toList();
					assertThat(samples).filteredOn((sample) -> sample.matches(meter + "[ {].*"))
						.isNotEmpty()
						.allSatisfy((sample) -> assertThat(labels)
							.allSatisfy((label) -> assertThat(sample).contains(label + "=\"")));
				});
			});
	}

	@Test
	void contextStartsWithAnyNumberOfMeterRegistries() {
		this.contextRunner.run((context) -> assertThat(context).doesNotHaveBean(LockMetrics.class));
		this.contextRunner.withClassLoader(new FilteredClassLoader(MeterRegistry.class))
			.run((context) -> assertThat(context).hasSingleBean(LockRegistry.class).doesNotHaveBean(LockMetrics.class));
		this.contextRunner.withBean("one", MeterRegistry.class, SimpleMeterRegistry::new)
			.withBean("other", MeterRegistry.class, SimpleMeterRegistry::new)
			.run((context) -> assertThat(context).hasNotFailed());
	}

	@Test
	void locksAreMeasuredWithLazyInitialization() {
		this.metricsContextRunner
			.withInitializer(
					(context) -> context.addBeanFactoryPostProcessor(new LazyInitializationBeanFactoryPostProcessor()))
			.run((context) -> {
				MeterRegistry meters = context.getBean(MeterRegistry.class);
				try (Lease lease = context.getBean(LockRegistry.class).obtain("adm").acquire()) {
					assertThat(lease.isValid()).isTrue();
					assertThat(meters.get("dlock.lock.active").tag("kind", "lock").gauge().value()).isOne();
				}
				assertThat(meters.get("dlock.lock.wait").tag("kind", "lock").timer().count()).isOne();
				assertThat(meters.get("dlock.lock.held").tag("kind", "lock").timer().count()).isOne();
			});
	}

	@Test
	void meterRegistryCanDependOnLockRegistry() {
		this.metricsContextRunner.withUserConfiguration(LockTagConfiguration.class)
			.run((context) -> assertThat(
					context.getBean(MeterRegistry.class).get("dlock.lock.active").tag("lock", "adm").gauge())
				.isNotNull());
	}

	@Configuration(proxyBeanMethods = false)
	static class LockTagConfiguration {

		@Bean
		MeterFilter lockTag(LockRegistry locks) {
			return MeterFilter.commonTags(Tags.of("lock", locks.obtain("adm").key()));
		}

	}

	@EnableScheduling
	static class Scheduling {

		@Scheduled(cron = "0 0 2 * * *")
		@SingletonJob
		public void nightly() {
		}

		@SingletonWorker("imports")
		public void work() {
		}

	}

	static class Model {

		@WithPermit(key = "model:#{#tenant}", permits = "2", waitTimeout = "1h", maxHold = "1h")
		public Mono<Void> ask(int tenant) {
			return Mono.never();
		}

	}

	static class Jobs {

		@SingletonJob("invoices")
		public void nightly() {
		}

		@WithLock("invoices:#{3 + 4}")
		public void locked() {
		}

	}

}
