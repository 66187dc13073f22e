package io.dlock.autoconfigure;

import java.util.List;
import java.util.Map;
import java.util.UUID;

import javax.sql.DataSource;

import io.dlock.LockKind;
import io.dlock.LockRegistry;
import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.SingletonWorker;
import io.dlock.annotation.WithLock;
import io.dlock.event.EventRecorder;
import io.dlock.event.LockAcquiredEvent;
import io.dlock.internal.actuate.DlockEndpoint;
import io.dlock.internal.actuate.LockMetrics;
import io.dlock.internal.testsupport.InMemoryLocks;
import io.dlock.internal.worker.WorkerSupervisor;
import io.dlock.testing.application.TestApplication;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.boot.jdbc.DataSourceBuilder;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationListener;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Lazy;
import org.springframework.context.event.EventListener;
import org.springframework.core.env.SystemEnvironmentPropertySource;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.annotation.SchedulingConfigurer;
import org.springframework.scheduling.config.ScheduledTaskRegistrar;
import org.springframework.stereotype.Component;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.Mockito.mock;

/**
 * Tests that configuration mistakes are reported and that dlock stays out of the way
 * where it is not needed.
 */
@Tag("slow")
@ExtendWith(OutputCaptureExtension.class)
class StarterConventionsTests {

	private static final String NOTHING_TO_LOCK = "nothing appears to acquire a lock";

	private static final String EVERY_INSTANCE = "have no @SingletonJob, so they run on every instance";

	private final ApplicationContextRunner runner = new ApplicationContextRunner()
		.withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class))
		.withPropertyValues("dlock.store=memory");

	@ParameterizedTest
	@CsvSource({ "dlock.sentinel.host, dlock.sentinel.nodes", "dlock.key, dlock.leader-election.keys",
			"dlock.fence.tabel, dlock.fence.table", "dlock.lead, dlock.leader-election.keys",
			"dlock.lead[0], dlock.leader-election.keys", "dlock.redis.host, dlock.host", "dlock.enable, dlock.enabled",
			"dlock.ssl, dlock.ssl.enabled", "dlock.hosts, dlock.host", "dlock.timeout, dlock.command-timeout",
			"dlock.redis.pasword, dlock.password", "dlock.lease-time, dlock.ttl",
			"dlock.sentinel.nodes[0].host, dlock.sentinel.nodes" })
	void unknownPropertyFailsStartupWithSuggestion(String name, String suggestion) {
		this.runner.withPropertyValues(name + "=secret")
			.run((context) -> assertThat(DlockPropertiesTests.analyze(context.getStartupFailure()).getDescription())
				.contains("'" + name + "'", "Did you mean", "'" + suggestion + "'")
				.doesNotContain("secret"));
	}

	@ParameterizedTest
	@ValueSource(strings = { "dlock.renewTTL", "dlock.renew-ttl" })
	void renewTtlFailsStartupWithSuggestionOfTtl(String name) {
		this.runner.withPropertyValues(name + "=5000")
			.run((context) -> assertThat(DlockPropertiesTests.analyze(context.getStartupFailure()).getDescription())
				.contains("Did you mean 'dlock.ttl'?"));
	}

	@Test
	void unknownPropertyWithoutAliasFailsStartup() {
		this.runner.withPropertyValues("dlock.wait-for=1s")
			.run((context) -> DlockPropertiesTests.assertFailure(context, "'dlock.wait-for'"));
	}

	@Test
	void emptySectionIsNotUnknown() {
		this.runner.withPropertyValues("dlock.sentinel=").run((context) -> assertThat(context).hasNotFailed());
	}

	@Test
	void relaxedNamesAreAccepted() {
		this.runner
			.withPropertyValues("dlock.commandTimeout=1s", "dlock.instance_id=a", "dlock.leaderElection.keys[0]=a",
					"dlock.enabled=", "dlockother.name=a")
			.run((context) -> assertThat(context).hasSingleBean(LockRegistry.class));
	}

	/** Config trees and secret stores name list elements this way. */
	@Test
	void listIndexWithoutBracketsIsAccepted() {
		this.runner.withPropertyValues("dlock.leader-election.keys.0=a", "dlock.leader-election.keys.1=b")
			.run((context) -> assertThat(context.getBean(DlockProperties.class).leaderElection().keys())
				.containsExactly("a", "b"));
	}

	@Test
	void unknownEnvironmentVariablesAreIgnored() {
		this.runner
			.withInitializer((context) -> context.getEnvironment()
				.getPropertySources()
				.addFirst(new SystemEnvironmentPropertySource("test-systemEnvironment",
						Map.of("DLOCK_SERVICE_HOST", "10.0.0.1"))))
			.run((context) -> assertThat(context).hasNotFailed());
	}

	@Test
	void redisPropertiesWithJdbcStoreAreReported(CapturedOutput output) {
		this.runner
			.withPropertyValues("dlock.store=jdbc", "dlock.sentinel.nodes[0]=a:1", "dlock.password=secret",
					"dlock.username=")
			.withBean(DataSource.class,
					() -> DataSourceBuilder.create().url("jdbc:h2:mem:" + UUID.randomUUID()).build())
			.run((context) -> assertThat(output)
				.contains("stored in the database: dlock.password, dlock.sentinel.nodes")
				.doesNotContain("secret"));
	}

	@Test
	void jdbcPropertiesWithRedisStoreAreReported(CapturedOutput output) {
		this.runner.withPropertyValues("dlock.store=redis", "dlock.port=1", "dlock.jdbc.table-prefix=shop_")
			.run((_) -> assertThat(output).contains("stored in Redis: dlock.jdbc.table-prefix"));
	}

	@ParameterizedTest
	@ValueSource(classes = { MethodListener.class, LambdaListener.class })
	void listenerWithNothingToLockGetsHint(Class<?> listener, CapturedOutput output) {
		run(List.of(listener, Job.class));
		run(List.of(listener, RegistryUser.class));
		run(List.of(listener), "dlock.leader-election.keys=leader");
		run(List.of());
		assertThat(output).doesNotContain(NOTHING_TO_LOCK);
		run(List.of(listener));
		assertThat(output).containsOnlyOnce(NOTHING_TO_LOCK);
	}

	@Test
	void scheduledMethodWithLockGetsHint(CapturedOutput output) {
		run(List.of(Scheduling.class, ScheduledLock.class));
		assertThat(output).containsOnlyOnce(EVERY_INSTANCE)
			.contains(ScheduledLock.class.getName() + ".sendDigest")
			.doesNotContain("evictCache");
	}

	@Test
	void scheduledMethodWithLockGetsOneHintIfApplicationHasJob(CapturedOutput output) {
		run(List.of(Scheduling.class, ScheduledLock.class, Job.class));
		assertThat(output).containsOnlyOnce(EVERY_INSTANCE);
	}

	@Test
	void disabledScheduleGetsNoHint(CapturedOutput output) {
		run(List.of(ScheduledLock.class));
		run(List.of(Scheduling.class, ScheduledLock.class), "digest.cron=-");
		assertThat(output).doesNotContain(EVERY_INSTANCE);
	}

	@Test
	void disabledDefinesNoBeansAndWarnsOnce(CapturedOutput output) {
		try (ConfigurableApplicationContext context = TestApplication.builder(AllAutoConfigurations.class, Job.class)
			.run("--dlock.enabled=false")) {
			assertThat(context.getBeanDefinitionNames())
				.noneMatch((name) -> name.startsWith("dlock") || name.startsWith("io.dlock.autoconfigure.Dlock"));
			assertThat(context.getBean(Job.class).getClass()).isEqualTo(Job.class);
		}
		assertThat(output).containsOnlyOnce("These methods run without a lock, on every instance: Job.run");
	}

	@Test
	void disabledWithoutAnnotatedMethodsDoesNotWarn(CapturedOutput output) {
		run(List.of(), "dlock.enabled=false");
		assertThat(output).doesNotContain("dlock is disabled");
	}

	@Test
	void disabledWarnsAboutApplicationBeanWhoseNameStartsWithDlock(CapturedOutput output) {
		run(List.of(DlockJobs.class), "dlock.enabled=false");
		assertThat(output).contains("on every instance: DlockJobs.run");
	}

	@Test
	void misspelledEnabledValueFailsStartup() {
		this.runner.withPropertyValues("dlock.enabled=ture")
			.run((context) -> assertThat(context).getFailure().hasStackTraceContaining("dlock.enabled"));
	}

	@Test
	void schedulerIsWrappedOnlyIfApplicationMayHaveJobs() {
		this.runner.run((context) -> assertThat(wrapsScheduler(context)).isFalse());
		this.runner.withBean(Job.class).run((context) -> assertThat(wrapsScheduler(context)).isTrue());
		this.runner.withUserConfiguration(LazyJob.class).run((context) -> assertThat(wrapsScheduler(context)).isTrue());
	}

	private static boolean wrapsScheduler(ApplicationContext context) {
		TaskScheduler scheduler = mock();
		ScheduledTaskRegistrar registrar = new ScheduledTaskRegistrar();
		registrar.setTaskScheduler(scheduler);
		context.getBeanProvider(SchedulingConfigurer.class)
			.orderedStream()
			.forEach((configurer) -> configurer.configureTasks(registrar));
		return !scheduler.equals(registrar.getScheduler());
	}

	@Test
	void proxiedRegistrySupportsJobs() {
		this.runner.withUserConfiguration(RegistryLifecycleTests.Proxies.class)
			.withBean(Job.class)
			.withBean(EventRecorder.class)
			.run((context) -> {
				context.getBean(Runnable.class).run();
				assertThat(context.getBean(EventRecorder.class).events()).isNotEmpty()
					.allMatch((event) -> event.getKind() == LockKind.JOB);
			});
	}

	@Test
	void proxiedRegistrySupportsWorkers() {
		this.runner.withUserConfiguration(RegistryLifecycleTests.Proxies.class)
			.withBean(Importer.class)
			.withBean(EventRecorder.class)
			.run((context) -> {
				context.getBean(WorkerSupervisor.class).onApplicationReady();
				EventRecorder recorder = context.getBean(EventRecorder.class);
				recorder.await("Acquired import");
				assertThat(recorder.events()).allMatch((event) -> event.getKind() == LockKind.LEADERSHIP);
			});
	}

	@Test
	void proxiedRegistrySupportsActuator() {
		try (ConfigurableApplicationContext context = TestApplication
			.builder(AllAutoConfigurations.class, RegistryLifecycleTests.Proxies.class)
			.run("--dlock.store=memory", "--spring.jmx.enabled=true",
					"--management.endpoints.jmx.exposure.include=dlock")) {
			context.getBean(LockRegistry.class).obtain("a").run(() -> {
				assertThat(context.getBean(DlockEndpoint.class).instance().heldLocks()).hasSize(1);
			});
			context.getBean(InMemoryLocks.class).setAvailable(false);
			assertThat(context.getBean("dlockHealthIndicator", HealthIndicator.class).health().getStatus().getCode())
				.isEqualTo("DOWN");
			MeterRegistry meters = new SimpleMeterRegistry();
			context.getBean(LockMetrics.class).bindTo(meters);
			assertThat(meters.get("dlock.store.available").gauge().value()).isZero();
		}
	}

	private static void run(List<Class<?>> sources, String... properties) {
		TestApplication.builder(TestApplication.Application.class)
			.sources(sources.toArray(Class<?>[]::new))
			.properties("dlock.store=memory")
			.properties(properties)
			.run()
			.close();
	}

	@Configuration(proxyBeanMethods = false)
	@ImportAutoConfiguration({ DlockAutoConfiguration.class, DlockEndpointAutoConfiguration.class,
			DlockHealthAutoConfiguration.class, DlockMetricsAutoConfiguration.class,
			DlockShedLockAutoConfiguration.class })
	static class AllAutoConfigurations {

		@Bean
		SimpleMeterRegistry meterRegistry() {
			return new SimpleMeterRegistry();
		}

	}

	static class Job implements Runnable {

		@Override
		@SingletonJob("job")
		public void run() {
		}

	}

	static class Importer {

		@SingletonWorker("import")
		public void run() {
		}

	}

	@Component("dlockJobs")
	static class DlockJobs extends Job {

	}

	@Configuration(proxyBeanMethods = false)
	static class LazyJob {

		@Bean
		@Lazy
		Runnable job() {
			return new Job();
		}

	}

	static class MethodListener {

		@EventListener
		void onAcquired(LockAcquiredEvent event) {
		}

	}

	@Configuration(proxyBeanMethods = false)
	static class LambdaListener {

		@Bean
		ApplicationListener<LockAcquiredEvent> listener() {
			return (event) -> {
			};
		}

	}

	record RegistryUser(ObjectProvider<LockRegistry> locks) {
	}

	@EnableScheduling
	static class Scheduling {

	}

	static class ScheduledLock {

		@WithLock("digest")
		@Scheduled(cron = "${digest.cron:@yearly}")
		@Scheduled(cron = "-")
		void sendDigest() {
		}

		@Scheduled(cron = "@yearly")
		void evictCache() {
		}

		@WithLock("#{#region}")
		void evictCache(String region) {
		}

	}

}
