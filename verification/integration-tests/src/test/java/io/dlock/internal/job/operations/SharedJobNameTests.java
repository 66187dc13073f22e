package io.dlock.internal.job.operations;

import io.dlock.annotation.SingletonJob;
import io.dlock.autoconfigure.DlockAutoConfiguration;
import io.dlock.testing.RedisServer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.ApplicationContext;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests the warning about a job name that two applications use in one store.
 */
@Tag("slow")
@ExtendWith(OutputCaptureExtension.class)
class SharedJobNameTests {

	@ParameterizedTest
	@CsvSource({ "billing, '', 1", "shop, '', 0", "shop, blue@web-2, 0" })
	void pollWarnsOnceIfAnotherApplicationHasRunJob(String application, String instanceId, int warnings,
			CapturedOutput output) {
		try (RedisServer server = RedisServer.start()) {
			ApplicationContextRunner runner = new ApplicationContextRunner()
				.withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class))
				.withPropertyValues("dlock.store=redis", "dlock.host=127.0.0.1", "dlock.port=" + server.port())
				.withUserConfiguration(Invoices.class);
			runner.withPropertyValues("spring.application.name=" + application, "dlock.instance-id=" + instanceId)
				.run(SharedJobNameTests::awaitExecution);
			runner.withPropertyValues("spring.application.name=shop").run((context) -> {
				awaitExecution(context);
				context.getBean(JobPoller.class).poll();
			});
		}
		assertThat(output.toString().lines()).filteredOn((line) -> line.contains("another application"))
			.hasSize(warnings)
			.allSatisfy((line) -> assertThat(line).contains("WARN", "Job 'invoices'", "'billing'", "'shop-invoices'"));
	}

	private static void awaitExecution(ApplicationContext context) {
		JobOperations jobs = context.getBean(JobOperations.class);
		await().untilAsserted(() -> assertThat(jobs.poll().get(0).executions()).isNotEmpty());
	}

	@EnableScheduling
	static class Invoices {

		@SingletonJob("invoices")
		@Scheduled(fixedRateString = "1d")
		void send() {
		}

	}

}
