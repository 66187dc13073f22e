package io.dlock.autoconfigure;

import java.nio.file.Path;
import java.util.List;

import io.dlock.LockRegistry;
import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.WithLock;
import io.dlock.autoconfigure.EarlyInitializationApplication.UntypedFactory;
import io.dlock.internal.job.definition.JobCatalog;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration;
import org.springframework.boot.jdbc.autoconfigure.DataSourceTransactionManagerAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.transaction.autoconfigure.TransactionAutoConfiguration;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.config.ScheduledTaskHolder;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionSynchronizationManager;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that dlock creates no application bean before all post-processors are registered.
 * Such a bean would silently lose its proxies and schedules.
 */
class EarlyInitializationTests {

	@ParameterizedTest
	@ValueSource(strings = { "redis", "jdbc", "memory" })
	void sameBeansAreCreatedEarlyWithAndWithoutDlock(String store) {
		List<String> withoutDlock = earlyBeans("--dlock.enabled=false");
		assertThat(withoutDlock).doesNotContain("users");
		assertThat(earlyBeans("--dlock.store=" + store)).contains("dlockAnnotationBeanPostProcessor")
			.filteredOn((name) -> !name.matches("dlock.*|io\\.dlock\\..*Configuration"))
			.containsExactlyInAnyOrderElementsOf(withoutDlock);
	}

	private static List<String> earlyBeans(String argument) {
		try (ConfigurableApplicationContext context = EarlyInitializationApplication.start(argument)) {
			if (context.containsBean("dlockRegistry")) {
				assertThat(context.getBeanDefinitionNames()).contains("dlockEndpoint", "dlockHealthIndicator",
						"dlockMetrics");
			}
			return EarlyInitializationApplication.earlyBeans(context);
		}
	}

	@Tag("slow")
	@Tag("oldest")
	@ParameterizedTest
	@ValueSource(strings = { "redis", "jdbc", "memory" })
	void applicationBeanIsNotCreatedEarlyAfterAheadOfTimeProcessing(String store, @TempDir Path folder)
			throws Exception {
		String argument = "--dlock.store=" + store;
		assertThat(ProcessedApplication.of(EarlyInitializationApplication.class, folder, argument).run(argument))
			.contains("early: dlockAnnotationBeanPostProcessor")
			.doesNotContain("early: users");
	}

	@Test
	void dependencyOfUnorderedPostProcessorKeepsItsAnnotations() {
		new ApplicationContextRunner()
			.withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class, DataSourceAutoConfiguration.class,
					DataSourceTransactionManagerAutoConfiguration.class, TransactionAutoConfiguration.class))
			.withPropertyValues("dlock.store=memory")
			.withUserConfiguration(Sessions.class, FilterFactory.class)
			.run((context) -> {
				Sessions sessions = context.getBean(Sessions.class);
				assertThat(sessions.isInTransaction()).isTrue();
				assertThat(sessions.isLocked(context.getBean(LockRegistry.class))).isTrue();
				assertThat(context.getBean(ScheduledTaskHolder.class).getScheduledTasks()).hasSize(1);
				assertThat(context.getBean(JobCatalog.class).all()).hasSize(1);
			});
	}

	@EnableScheduling
	static class Sessions {

		@Transactional
		boolean isInTransaction() {
			return TransactionSynchronizationManager.isActualTransactionActive();
		}

		@WithLock("sessions")
		boolean isLocked(LockRegistry locks) {
			return locks.holder("sessions").isPresent();
		}

		@SingletonJob("expiry")
		@Scheduled(cron = "@yearly")
		void expire() {
		}

	}

	/** Resembles the factory of Apache Shiro's filter. */
	static class FilterFactory extends UntypedFactory implements BeanPostProcessor {

		FilterFactory(Sessions sessions) {
		}

	}

}
