package io.dlock.autoconfigure;

import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;

import io.dlock.LockHolder;
import io.dlock.LockRegistry;
import io.dlock.LockRegistryClosedException;
import io.dlock.LockStoreUnavailableException;
import io.dlock.annotation.SingletonJob;
import io.dlock.internal.core.DefaultLockRegistry;
import io.dlock.internal.job.operations.JobOperations;
import io.dlock.internal.testsupport.InMemoryLocks;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock.InterceptMode;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.task.TaskSchedulingAutoConfiguration;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.core.annotation.AliasFor;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatNoException;
import static org.awaitility.Awaitility.await;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.verifyNoInteractions;

/**
 * Tests for {@link DlockShedLockAutoConfiguration}.
 */
@ExtendWith(OutputCaptureExtension.class)
class DlockShedLockAutoConfigurationTests {

	private final ApplicationContextRunner contexts = new ApplicationContextRunner()
		.withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class, DlockShedLockAutoConfiguration.class,
				TaskSchedulingAutoConfiguration.class))
		.withPropertyValues("dlock.store=memory");

	@Test
	void schedulerLockUsesDlock() {
		this.contexts.withUserConfiguration(ShedLockApplication.class).run((context) -> {
			Report report = context.getBean(Report.class);
			InMemoryLocks locks = context.getBean(InMemoryLocks.class);
			locks.holdElsewhere("report");
			report.write();
			assertThat(report.holders()).as("skipped").isEmpty();
			locks.releaseElsewhere("report");
			report.write();
			assertThat(report.holders()).containsExactly(locks.registry().instanceId());
			assertThat(locks.registry().holder("report")).isEmpty();
			assertThat(context.getBean(JobOperations.class).unprotectedTasks()).isEmpty();
		});
	}

	@Test
	void lockOutlastsOutageUntilLockAtMostFor() {
		this.contexts.run((context) -> {
			InMemoryLocks locks = context.getBean(InMemoryLocks.class);
			SimpleLock lock = context.getBean(LockProvider.class)
				.lock(new LockConfiguration(Instant.now(), "report", Duration.ofHours(1), Duration.ZERO))
				.orElseThrow();
			locks.setAvailable(false);
			locks.advance(Duration.ofMinutes(50));
			locks.setAvailable(true);
			assertThat(locks.registry().holder("report")).isPresent();
			lock.unlock();
		});
	}

	@Test
	void lockIsFreedAfterLockAtMostFor() {
		this.contexts.withPropertyValues("dlock.ttl=1h").run(this::assertLockIsFreedAfterLockAtMostFor);
	}

	@Test
	void transactionCommitsAfterLockAtMostFor() {
		DataSourceTransactionManager manager = new DataSourceTransactionManager(
				new DriverManagerDataSource("jdbc:h2:mem:shedlock"));
		this.contexts.withPropertyValues("dlock.ttl=1h")
			.withBean(DataSourceTransactionManager.class, () -> manager)
			.run((context) -> assertThatNoException().isThrownBy(() -> new TransactionTemplate(manager)
				.executeWithoutResult((status) -> assertLockIsFreedAfterLockAtMostFor(context))));
	}

	/** The remaining time is how long a crash would block the lock. */
	@ParameterizedTest
	@CsvSource({ "30, 24", "3, 2" })
	void renewalsDoNotExtendLockAtMostFor(int atMost, int elapsed) {
		this.contexts.run((context) -> {
			InMemoryLocks locks = context.getBean(InMemoryLocks.class);
			LockConfiguration lock = new LockConfiguration(Instant.now(), "report", Duration.ofSeconds(atMost),
					Duration.ZERO);
			assertThat(context.getBean(LockProvider.class).lock(lock)).isPresent();
			locks.advance(Duration.ofSeconds(elapsed));
			assertThat(locks.registry().holder("report").orElseThrow().remaining())
				.isLessThan(Duration.ofSeconds(atMost - elapsed + 2));
		});
	}

	private void assertLockIsFreedAfterLockAtMostFor(ApplicationContext context) {
		InMemoryLocks locks = context.getBean(InMemoryLocks.class);
		SimpleLock lock = context.getBean(LockProvider.class)
			.lock(new LockConfiguration(Instant.now(), "report", Duration.ofMinutes(2), Duration.ZERO))
			.orElseThrow();
		locks.advance(Duration.ofMinutes(1));
		assertThat(locks.registry().holder("report")).isPresent();
		locks.advance(Duration.ofMinutes(1));
		await().until(() -> locks.registry().holder("report").isEmpty());
		locks.holdElsewhere("report");
		lock.unlock();
		assertThat(locks.registry().holder("report")).as("the next holder").isPresent();
	}

	@Test
	void taskWhenContextIsStoppedThrowsException() {
		this.contexts.withUserConfiguration(ShedLockApplication.class).run((context) -> {
			context.getSourceApplicationContext().stop();
			assertThatExceptionOfType(LockRegistryClosedException.class)
				.isThrownBy(context.getBean(Report.class)::write);
		});
	}

	@Test
	void taskWhenStoreIsUnavailableThrowsException() {
		this.contexts.withUserConfiguration(ShedLockApplication.class)
			.withPropertyValues("dlock.command-timeout=100ms")
			.run((context) -> {
				context.getBean(InMemoryLocks.class).setAvailable(false);
				assertThatExceptionOfType(LockStoreUnavailableException.class)
					.isThrownBy(context.getBean(Report.class)::write);
				context.getBean(InMemoryLocks.class).setAvailable(true);
			});
	}

	@Test
	void taskRunsDuringGracefulShutdown() {
		this.contexts.withUserConfiguration(ShedLockApplication.class).run((context) -> {
			context.getBean(DefaultLockRegistry.class).drain();
			Report report = context.getBean(Report.class);
			report.write();
			assertThat(report.holders()).hasSize(1);
		});
	}

	/** In this mode, ShedLock inspects the tasks that are passed to the scheduler. */
	@Test
	void proxySchedulerModeIsSupported() {
		this.contexts.withUserConfiguration(InterceptedScheduler.class).run((context) -> {
			FrequentReport report = context.getBean(FrequentReport.class);
			await().until(() -> report.holders.keySet().containsAll(List.of("frequent", "own")));
			assertThat(report.holders.values()).doesNotContain("none");
			assertThat(context.getBean(JobOperations.class).unprotectedTasks()).isEmpty();
		});
	}

	/** During a deployment, older instances rely on ShedLock alone. */
	@Test
	void singletonJobCanBeCombinedWithSchedulerLock() {
		AtomicBoolean isHeld = new AtomicBoolean(true);
		LockProvider provider = (lock) -> (isHeld.get() && lock.getName().equals("shared")) ? Optional.empty()
				: Optional.of(() -> {
				});
		this.contexts.withBean(LockProvider.class, () -> provider)
			.withUserConfiguration(ShedLockApplication.class, SharedJob.class)
			.run((context) -> {
				JobOperations jobs = context.getBean(JobOperations.class);
				await().until(() -> !jobs.describe().get(0).executions().isEmpty());
				assertThat(jobs.describe().get(0).schedule()).isEqualTo("every PT0.1S");
				SharedJob job = context.getBean(SharedJob.class);
				assertThat(job.runs()).as("an older instance runs it").isZero();
				isHeld.set(false);
				await().until(() -> job.runs() > 0);
			});
	}

	/** The migration guide therefore says to remove this mode. */
	@Test
	void proxySchedulerModeDoesNotInterceptSingletonJob() {
		Set<String> requested = ConcurrentHashMap.newKeySet();
		LockProvider heldElsewhere = (lock) -> {
			requested.add(lock.getName());
			return Optional.empty();
		};
		this.contexts.withBean(LockProvider.class, () -> heldElsewhere)
			.withUserConfiguration(InterceptedScheduler.class, SharedJob.class)
			.run((context) -> {
				await().until(() -> context.getBean(SharedJob.class).runs() > 1 && requested.contains("frequent"));
				assertThat(requested).doesNotContain("shared");
			});
	}

	@Test
	void shortLockAtLeastForLogsMigrationWarning(CapturedOutput output) {
		this.contexts.withBean(LockProvider.class, () -> mock())
			.withPropertyValues("pause=999ms")
			.withUserConfiguration(DefaultLockAtLeastFor.class, MigratingJobs.class)
			.run((context) -> assertThat(output).contains("MigratingJobs.tooShort' may run twice", "PT0.999S")
				.doesNotContain("MigratingJobs.withDefault' may run twice"));
	}

	@Test
	void applicationSchedulerKeepsItsType() {
		this.contexts.withUserConfiguration(ShedLockApplication.class)
			.run((context) -> assertThat(context.getBean(TaskScheduler.class))
				.hasSameClassAs(new ThreadPoolTaskScheduler()));
	}

	@Test
	void customLockProviderIsKept() {
		this.contexts.withBean("mine", LockProvider.class, () -> mock())
			.run((context) -> assertThat(context).hasSingleBean(LockProvider.class)
				.doesNotHaveBean("dlockLockProvider"));
	}

	@Test
	void backsOffWithoutShedLock() {
		this.contexts.withClassLoader(new FilteredClassLoader("net.javacrumbs.shedlock"))
			.run((context) -> assertThat(context).hasNotFailed()
				.hasSingleBean(LockRegistry.class)
				.doesNotHaveBean("dlockLockProvider"));
	}

	@Test
	void usesEngineDespiteCustomLockRegistry() {
		this.contexts.withBean("mine", LockRegistry.class, () -> mock()).run((context) -> {
			LockConfiguration lock = new LockConfiguration(Instant.now(), "report", Duration.ofMinutes(1),
					Duration.ZERO);
			context.getBean(LockProvider.class).lock(lock).orElseThrow().unlock();
			verifyNoInteractions(context.getBean("mine"));
		});
	}

	@Configuration(proxyBeanMethods = false)
	@EnableSchedulerLock(defaultLockAtMostFor = "1m")
	@EnableScheduling
	static class ShedLockApplication {

		@Bean
		Report report(LockRegistry locks) {
			return new Report(locks);
		}

	}

	/** A composed annotation, as is common in large code bases. */
	@Retention(RetentionPolicy.RUNTIME)
	@Scheduled(fixedRate = 100)
	@SchedulerLock(name = "")
	@SingletonJob
	@interface FrequentJob {

		@AliasFor(annotation = SchedulerLock.class)
		String name();

	}

	static class SharedJob {

		private final AtomicInteger runs = new AtomicInteger();

		@FrequentJob(name = "shared")
		public void write() {
			this.runs.incrementAndGet();
		}

		int runs() {
			return this.runs.get();
		}

	}

	@Configuration(proxyBeanMethods = false)
	@EnableSchedulerLock(defaultLockAtMostFor = "1m", defaultLockAtLeastFor = "1s")
	static class DefaultLockAtLeastFor {

	}

	static class MigratingJobs {

		@SingletonJob
		@SchedulerLock(name = "short", lockAtLeastFor = "${pause}")
		public void tooShort() {
		}

		@SingletonJob
		@SchedulerLock(name = "default")
		public void withDefault() {
		}

		@SingletonJob
		@SchedulerLock(name = "broken", lockAtLeastFor = "${missing}")
		public void broken() {
		}

	}

	@SuppressWarnings("removal") // Applications still use it.
	@Configuration(proxyBeanMethods = false)
	@EnableSchedulerLock(interceptMode = InterceptMode.PROXY_SCHEDULER, defaultLockAtMostFor = "1m")
	@EnableScheduling
	@Import(FrequentReport.class)
	static class InterceptedScheduler {

	}

	@Retention(RetentionPolicy.RUNTIME)
	@Scheduled(fixedRate = 100)
	@Scheduled(fixedDelay = 130)
	@SchedulerLock(name = "own")
	@interface OwnAnnotation {

	}

	static class FrequentReport {

		/** The observed holders, by lock name. */
		private final Map<String, String> holders = new ConcurrentHashMap<>();

		private final LockRegistry locks;

		FrequentReport(LockRegistry locks) {
			this.locks = locks;
		}

		@Scheduled(fixedRate = 100)
		@SchedulerLock(name = "frequent")
		public void write() {
			write("frequent");
		}

		@OwnAnnotation
		public void own() {
			write("own");
		}

		private void write(String lock) {
			this.holders.merge(lock, this.locks.holder(lock).map(LockHolder::instanceId).orElse("none"),
					(one, other) -> one.equals("none") ? one : other);
		}

	}

	static class Report {

		private final List<String> holders = new ArrayList<>();

		private final LockRegistry locks;

		Report(LockRegistry locks) {
			this.locks = locks;
		}

		@Scheduled(cron = "@yearly")
		@SchedulerLock(name = "report")
		public void write() {
			this.holders.add(this.locks.holder("report").orElseThrow().instanceId());
		}

		List<String> holders() {
			return this.holders;
		}

	}

}
