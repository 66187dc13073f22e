package io.dlock.autoconfigure;

import java.sql.Connection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;

import javax.sql.DataSource;

import com.zaxxer.hikari.HikariDataSource;
import com.zaxxer.hikari.util.Credentials;
import io.dlock.DistributedLock;
import io.dlock.FailureReason;
import io.dlock.Lease;
import io.dlock.LockKind;
import io.dlock.LockRegistry;
import io.dlock.annotation.SingletonJob;
import io.dlock.event.EventRecorder;
import io.dlock.event.LockAcquiredEvent;
import io.dlock.event.LockEvent;
import io.dlock.event.LockFailedEvent;
import io.dlock.internal.job.operations.JobPoller;
import io.dlock.internal.job.scheduling.JobSchedulingConfigurer;
import io.dlock.internal.store.LockStore;
import io.dlock.internal.store.jdbc.JdbcLockStore;
import io.dlock.internal.store.memory.InMemoryLockStore;
import io.dlock.internal.store.redis.RedisLockStore;
import io.dlock.internal.testsupport.InMemoryLocks;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

import org.springframework.aop.support.AopUtils;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.aop.AopAutoConfiguration;
import org.springframework.boot.jdbc.DataSourceBuilder;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationListener;
import org.springframework.context.annotation.Bean;
import org.springframework.core.env.MapPropertySource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.lookup.AbstractRoutingDataSource;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.annotation.SchedulingConfigurer;
import org.springframework.scheduling.concurrent.SimpleAsyncTaskScheduler;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.atIndex;
import static org.mockito.Mockito.mock;

/**
 * Tests for {@link DlockAutoConfiguration}, using the in-memory store.
 */
@ExtendWith(OutputCaptureExtension.class)
@Tag("valkey")
@Tag("database")
class DlockAutoConfigurationTests {

	private final ApplicationContextRunner contexts = new ApplicationContextRunner()
		.withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class));

	private final ApplicationContextRunner local = this.contexts.withPropertyValues("dlock.store=memory",
			"spring.application.name=my orders");

	@Test
	void instanceIdDefaultsToApplicationHostAndPid() {
		this.local.run((context) -> assertThat(context.getBean(LockRegistry.class).instanceId())
			.matches("my-orders@\\S+:" + ProcessHandle.current().pid() + "-\\w+"));
		this.local.withPropertyValues("dlock.instance-id=green")
			.run((context) -> assertThat(context.getBean(LockRegistry.class).instanceId()).startsWith("green-"));
	}

	@Test
	void listenerCanDependOnBeanThatStartsTransaction() {
		this.local
			.withBean(DataSourceTransactionManager.class,
					() -> new DataSourceTransactionManager(new DriverManagerDataSource("jdbc:h2:mem:audit")))
			.withBean(Audit.class)
			.withBean(AuditListener.class)
			.run((context) -> assertThat(context).hasNotFailed());
	}

	@Test
	void memoryStoreRequiresNeitherRedisNorSpringTest(CapturedOutput output) {
		this.local
			.withClassLoader(new FilteredClassLoader("io.lettuce", "org.springframework.data.redis", "io.netty",
					"org.springframework.test"))
			.run((context) -> {
				assertThat(context.getBean(InMemoryLocks.class).registry())
					.isSameAs(context.getBean(LockRegistry.class));
				assertThat(context.getBean(LockRegistry.class).obtain("adm").tryLock()).isTrue();
			});
		assertThat(output).containsOnlyOnce("dlock.store is memory: other processes do not see the locks");
	}

	@Test
	void memoryStoreWithoutTestModuleIsPlain(CapturedOutput output) {
		this.local.withClassLoader(new FilteredClassLoader("io.dlock.test", "io.dlock.internal.testsupport"))
			.run((context) -> {
				assertThat(context).doesNotHaveBean(InMemoryLocks.class);
				assertThat(context.getBean(LockStore.class)).isExactlyInstanceOf(InMemoryLockStore.class);
				assertThat(context.getBean(LockRegistry.class).obtain("adm").tryLock()).isTrue();
			});
		assertThat(output).containsOnlyOnce("dlock.store is memory: other processes do not see the locks");
	}

	@Test
	void startupWithoutStarterNamesBothStarters() {
		withoutModules(RedisLockStore.class, JdbcLockStore.class).run((context) -> DlockPropertiesTests
			.assertFailure(context, "'dlock.store'", "dlock-spring-boot-starter ", "dlock-spring-boot-starter-jdbc"));
	}

	@Test
	void startupWhenModuleOfSelectedStoreIsMissingNamesStarter() {
		withoutModules(RedisLockStore.class).withPropertyValues("dlock.store=redis")
			.run((context) -> DlockPropertiesTests.assertFailure(context, "'dlock.store'",
					"Add dlock-spring-boot-starter."));
		withoutModules(JdbcLockStore.class).withPropertyValues("dlock.store=jdbc")
			.run((context) -> DlockPropertiesTests.assertFailure(context, "'dlock.store'",
					"Add dlock-spring-boot-starter-jdbc."));
	}

	@Test
	void startupWithJdbcStoreWhenHikariIsMissingNamesIt() {
		ApplicationContextRunner runner = withoutModules(RedisLockStore.class, HikariDataSource.class);
		for (ApplicationContextRunner variant : List.of(runner, runner.withPropertyValues("dlock.store=jdbc"))) {
			variant.run((context) -> DlockPropertiesTests.assertFailure(context, "HikariCP", "spring.datasource.type"));
		}
	}

	@Test
	void storePropertySelectsStore() {
		for (String store : List.of("memory", "MEMORY")) {
			withStore(store).run((context) -> assertThat(context).hasSingleBean(InMemoryLocks.class)
				.doesNotHaveBean(RedisConnectionConfiguration.CONNECTION_FACTORY));
		}
		for (String store : List.of("redis", "REDIS ", "", "${NO_SUCH_STORE:}")) {
			withStore(store).withClassLoader(new FilteredClassLoader(JdbcLockStore.class))
				.run((context) -> assertThat(context).hasSingleBean(RedisLockStore.class));
		}
		withStore("disk").run((context) -> DlockPropertiesTests.assertFailure(context, "dlock.store", "disk"));
	}

	/**
	 * Both stores' libraries are on the classpath, so only dlock's modules decide.
	 */
	@Test
	void starterSelectsStore() {
		withoutModules(RedisLockStore.class).run((context) -> assertThat(context).hasSingleBean(JdbcLockStore.class)
			.hasSingleBean(TransactionConfiguration.TransactionFences.class)
			.hasSingleBean(DataSource.class));
		withoutModules(JdbcLockStore.class).run((context) -> assertThat(context).hasSingleBean(RedisLockStore.class));
		withoutModules().run((context) -> DlockPropertiesTests.assertFailure(context, "dlock.store",
				"Both the Redis and the JDBC starter", "redis or jdbc"));
		withoutModules().withPropertyValues("dlock.store=redis")
			.run((context) -> assertThat(context).hasSingleBean(RedisLockStore.class));
	}

	@Test
	void jdbcStoreRequiresUniqueDataSource() {
		ApplicationContextRunner jdbc = this.contexts.withPropertyValues("dlock.store=jdbc");
		AbstractRoutingDataSource tenants = new AbstractRoutingDataSource() {

			@Override
			protected Object determineCurrentLookupKey() {
				return "a";
			}

		};
		tenants.setTargetDataSources(Map.of("a", database()));
		tenants.afterPropertiesSet();
		ApplicationContextRunner several = jdbc.withBean("orders", DataSource.class, () -> tenants)
			.withBean("archive", DataSource.class, DlockAutoConfigurationTests::database);
		jdbc.run((context) -> DlockPropertiesTests.assertFailure(context, "dlock.jdbc.data-source", "no DataSource"));
		several.run((context) -> DlockPropertiesTests.assertFailure(context, "dlock.jdbc.data-source", "several"));
		for (ApplicationContextRunner routing : List.of(jdbc.withBean(DataSource.class, () -> tenants),
				several.withPropertyValues("dlock.jdbc.data-source=orders"))) {
			routing.run((context) -> DlockPropertiesTests.assertFailure(context, "dlock.jdbc.data-source",
					tenants.getClass().getName()));
		}
		several.withPropertyValues("dlock.jdbc.data-source=archives")
			.run((context) -> DlockPropertiesTests.assertFailure(context, "dlock.jdbc.data-source", "No bean"));
		several.withPropertyValues("dlock.jdbc.data-source=archive")
			.run((context) -> assertThat(context.getBean(LockRegistry.class).obtain("stock").tryLock()).isTrue());
		jdbc.withBean(DataSource.class, DlockAutoConfigurationTests::database)
			.withPropertyValues("dlock.key-prefix=orders:")
			.run((context) -> DlockPropertiesTests.assertFailure(context, "dlock.key-prefix",
					"dlock.jdbc.table-prefix"));
	}

	/** HikariCP obtains credentials, such as an expiring token, for each connection. */
	@Test
	void jdbcStoreUsesDynamicPoolCredentials() {
		this.contexts.withPropertyValues("dlock.store=jdbc").withBean(DataSource.class, () -> {
			HikariDataSource pool = new HikariDataSource() {

				@Override
				public Credentials getCredentials() {
					return Credentials.of("shop", "secret");
				}

			};
			pool.setJdbcUrl("jdbc:h2:mem:token");
			return pool;
		})
			.run((context) -> assertThat(new JdbcTemplate(context.getBean(DataSource.class))
				.execute((Connection connection) -> context.getBean(LockRegistry.class).obtain("stock").tryLock()))
				.isTrue());
	}

	private static DataSource database() {
		return DataSourceBuilder.create().url("jdbc:h2:mem:" + UUID.randomUUID()).build();
	}

	private ApplicationContextRunner withoutModules(Class<?>... stores) {
		return this.contexts.withBean(DataSource.class, DlockAutoConfigurationTests::database)
			.withClassLoader(new FilteredClassLoader(stores));
	}

	private ApplicationContextRunner withStore(String store) {
		return this.contexts.withInitializer((context) -> context.getEnvironment()
			.getPropertySources()
			.addFirst(new MapPropertySource("store", Map.of("dlock.store", store))));
	}

	@Test
	void eventsArePublishedToContext() {
		this.local.withBean(EventRecorder.class).run((context) -> {
			LockRegistry registry = context.getBean(LockRegistry.class);
			DistributedLock lock = registry.obtain("adm");
			Lease lease = lock.acquire();
			assertThat(lock.tryAcquire()).isEmpty();
			lease.close();
			EventRecorder recorder = context.getBean(EventRecorder.class);
			Awaitility.await()
				.untilAsserted(() -> assertThat(recorder.descriptions()).containsExactly("Acquired adm", "Failed adm",
						"Released adm"));
			assertThat(recorder.events()).allSatisfy((event) -> {
				assertThat(event.getSource()).isSameAs(registry);
				assertThat(event.getInstanceId()).isEqualTo(registry.instanceId());
				assertThat(event.getKind()).isEqualTo(LockKind.LOCK);
			});
			assertThat(((LockAcquiredEvent) recorder.events().get(0)).getFencingToken())
				.isEqualTo(lease.fencingToken());
			assertThat(((LockFailedEvent) recorder.events().get(1)).getReason()).isEqualTo(FailureReason.HELD);
		});
	}

	@Test
	void jobRunsWithAndWithoutAutoProxyCreator() {
		ApplicationContextRunner jobs = this.local.withBean(Job.class).withBean(EventRecorder.class);
		jobs.run(DlockAutoConfigurationTests::assertJobRunsAndIsSkipped);
		jobs.withConfiguration(AutoConfigurations.of(AopAutoConfiguration.class))
			.run(DlockAutoConfigurationTests::assertJobRunsAndIsSkipped);
		jobs.withConfiguration(AutoConfigurations.of(AopAutoConfiguration.class))
			.withPropertyValues("spring.aop.auto=false")
			.run(DlockAutoConfigurationTests::assertJobRunsAndIsSkipped);
	}

	private static void assertJobRunsAndIsSkipped(ApplicationContext context) throws InterruptedException {
		Job job = context.getBean(Job.class);
		assertThat(AopUtils.isAopProxy(job)).isTrue();
		assertThat(job.run()).contains("done");
		try (Lease lease = context.getBean(LockRegistry.class).obtain("nightly").acquire()) {
			assertThat(job.run()).isEmpty();
		}
		assertThat(context.getBean(EventRecorder.class).events()).filteredOn((event) -> event.getKind() == LockKind.JOB)
			.extracting((event) -> event.getClass().getSimpleName())
			.containsExactly("LockAcquiredEvent", "LockReleasedEvent", "LockFailedEvent");
	}

	@Test
	void schedulerFromLaterAutoConfigurationIsWrapped() {
		this.local.withConfiguration(AutoConfigurations.of(LaterAutoConfiguration.class))
			.run((context) -> assertThat(context.getBeanProvider(SchedulingConfigurer.class).orderedStream().toList())
				.hasSize(3)
				.satisfies((first) -> assertThat(first).isInstanceOf(JobSchedulingConfigurer.class), atIndex(0))
				.satisfies((last) -> assertThat(last.toString()).contains("LockAnnotationConfiguration"), atIndex(2)));
	}

	/**
	 * Applications mock the scheduler to suppress jobs. The mock returns null futures.
	 */
	@Test
	void mockSchedulerIsSupported() {
		this.local.withUserConfiguration(Scheduling.class)
			.withBean(TaskScheduler.class, () -> mock(TaskScheduler.class))
			.withBean(FrequentJob.class)
			.run((context) -> assertThat(context).hasNotFailed());
	}

	@Test
	void customStoreBeanIsUsed() {
		withoutModules(JdbcLockStore.class)
			.withBean(InMemoryLockStore.class, () -> new InMemoryLockStore(System::nanoTime))
			.run((context) -> {
				assertThat(context).hasSingleBean(LockStore.class)
					.doesNotHaveBean(RedisConnectionConfiguration.CONNECTION_FACTORY);
				assertThat(context.getBean(LockRegistry.class).obtain("adm").tryLock()).isTrue();
			});
	}

	@Test
	void missingEnableSchedulingIsLogged(CapturedOutput output) {
		this.local.withBean(NightlyJob.class).run((context) -> context.getBean(JobPoller.class).start());
		assertThat(output).contains("@EnableScheduling is missing")
			.contains("not scheduled on this instance")
			.contains("NightlyJob.run");
	}

	static class Job {

		@SingletonJob("nightly")
		public Optional<String> run() {
			return Optional.of("done");
		}

	}

	static class NightlyJob {

		@SingletonJob
		@Scheduled(cron = "0 0 2 * * *")
		void run() {
		}

	}

	@EnableScheduling
	static class Scheduling {

	}

	static class FrequentJob {

		@Scheduled(fixedRate = 1000)
		void run() {
		}

	}

	/** Sorts alphabetically after dlock's auto-configuration. */
	@AutoConfiguration
	static class LaterAutoConfiguration {

		@Bean
		SchedulingConfigurer schedulerConfigurer() {
			return (registrar) -> registrar.setTaskScheduler(new SimpleAsyncTaskScheduler());
		}

	}

	static class Audit {

		Audit(PlatformTransactionManager transactions) {
			new TransactionTemplate(transactions).executeWithoutResult((status) -> {
			});
		}

	}

	record AuditListener(Audit audit) implements ApplicationListener<LockEvent> {

		@Override
		public void onApplicationEvent(LockEvent event) {
		}

	}

}
