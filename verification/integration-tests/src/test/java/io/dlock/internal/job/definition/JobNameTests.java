package io.dlock.internal.job.definition;

import java.time.Duration;
import java.util.Map;
import java.util.Properties;

import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.WithLock;
import io.dlock.internal.job.JobTestContext;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.support.PropertySourcesPlaceholderConfigurer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatException;
import static org.assertj.core.api.Assertions.tuple;

/**
 * Tests for the IDs of jobs and their names in logs, metrics and the dashboard.
 */
@ExtendWith(OutputCaptureExtension.class)
class JobNameTests {

	private static final String MISSING = "spring.application.name is not set";

	private final JobTestContext context = new JobTestContext();

	@AfterEach
	void close() {
		this.context.close();
	}

	@Test
	void nameIsExplicitNameOrUniqueKeyOrMethod() {
		this.context.setProperty("spring.application.name", "shop");
		this.context.setProperty("report.lock", "daily-report");
		this.context.start(Jobs.class);
		assertThat(this.context.beans.getBean(JobCatalog.class).all()).extracting(JobDefinition::name)
			.containsExactlyInAnyOrder("invoices", "daily-report", "jobNameTests.Jobs.plain",
					"jobNameTests.Jobs.tenant(String)", "jobNameTests.Jobs.first", "jobNameTests.Jobs.second");
	}

	/** Changing these values would run jobs twice during a rolling upgrade. */
	@Test
	void defaultKeysAndIdsAreStableAcrossVersions() {
		this.context.setProperty("spring.application.name", "shop");
		this.context.start(Defaults.class);
		assertThat(this.context.beans.getBean(JobCatalog.class).all()).extracting(JobDefinition::id, JobDefinition::key)
			.containsExactlyInAnyOrder(tuple("both", "lock"), tuple("named", "named"),
					tuple("shop-report", "shop-report"), tuple("shop:jobNameTests.Defaults.key", "report"),
					tuple("shop:jobNameTests.Defaults.plain", "shop:jobNameTests.Defaults.plain"),
					tuple("shop:jobNameTests.Defaults.plain(String)", "shop:jobNameTests.Defaults.plain(String)"));
	}

	@Test
	void startupWhenNameHasExpressionFails() {
		assertThatException().isThrownBy(() -> this.context.start(NameWithExpression.class))
			.withStackTraceContaining("Move the expression to the key attribute");
	}

	@ParameterizedTest(name = "{index}")
	@ValueSource(strings = { "a\nb", "a\0b", "a\ud800b", "a\u2028b" })
	void startupWhenNameCannotBeStoredFails(String text) {
		this.context.setProperty("spring.application.name", text);
		this.context.setProperty("report.lock", "daily-report");
		assertThatException().isThrownBy(() -> this.context.start(Jobs.class)).withStackTraceContaining("name 'a?b");
	}

	@Test
	void placeholdersAreResolvedByCustomConfigurer() {
		Properties properties = new Properties();
		properties.putAll(Map.of("job.name", "invoices", "job.wait", "7s"));
		PropertySourcesPlaceholderConfigurer configurer = new PropertySourcesPlaceholderConfigurer();
		configurer.setProperties(properties);
		this.context.beans.registerBean(PropertySourcesPlaceholderConfigurer.class, () -> configurer);
		this.context.start(Placeholders.class);
		assertThat(this.context.beans.getBean(JobCatalog.class).all())
			.extracting(JobDefinition::name, JobDefinition::key, JobDefinition::waitTimeout)
			.containsExactly(tuple("invoices", "invoices", Duration.ofSeconds(7)));
	}

	/** A direct call is a common explanation for a job that ran twice. */
	@Test
	void directCallsAreLoggedUnlessFrequent(CapturedOutput output) {
		Invoices jobs = this.context.start(Invoices.class);
		for (int i = 0; i < 3; i++) {
			jobs.send();
			jobs.send("north");
		}
		assertThat(output).containsOnlyOnce("Job 'invoices' finished").containsOnlyOnce(". Direct call.");
	}

	/** Two unnamed applications would silently share their default keys. */
	@ParameterizedTest
	@ValueSource(classes = { DefaultName.class, DefaultLock.class })
	void startupWhenDefaultNeedsMissingApplicationNameLogsWarning(Class<?> jobs, CapturedOutput output) {
		this.context.start(jobs);
		assertThat(output).containsOnlyOnce(MISSING);
	}

	@Test
	void startupWhenNamesAndKeysAreExplicitNeedsNoApplicationName(CapturedOutput output) {
		this.context.start(Shared.class);
		assertThat(output).doesNotContain(MISSING);
	}

	static class Jobs {

		@SingletonJob(key = "lock", name = "invoices")
		void named() {
		}

		@SingletonJob(key = "${report.lock}")
		void key() {
		}

		@SingletonJob
		void plain() {
		}

		@SingletonJob(key = "tenant:#{#id}")
		void tenant(String id) {
		}

		@SingletonJob(key = "database")
		void first() {
		}

		@SingletonJob(key = "database")
		void second() {
		}

	}

	static class Defaults {

		@SingletonJob
		void plain() {
		}

		@SingletonJob
		void plain(String tenant) {
		}

		@SingletonJob(key = "report")
		void key() {
		}

		@SingletonJob(name = "named")
		void name() {
		}

		@SingletonJob("shop-report")
		void value() {
		}

		@SingletonJob(key = "lock", name = "both")
		void both() {
		}

	}

	static class Invoices {

		@SingletonJob(key = "invoices")
		void send() {
		}

		@SingletonJob(key = "invoices:#{#tenant}")
		void send(String tenant) {
		}

	}

	static class NameWithExpression {

		@SingletonJob("invoices:#{#tenant}")
		void send(String tenant) {
		}

	}

	static class Placeholders {

		@SingletonJob(name = "${job.name}", waitTimeout = "${job.wait}")
		void job() {
		}

	}

	static class DefaultName {

		@SingletonJob(key = "report")
		void job() {
		}

	}

	static class DefaultLock {

		@WithLock
		void change() {
		}

	}

	static class Shared {

		@SingletonJob(key = "report", name = "report")
		void job() {
		}

		@SingletonJob(name = "invoices")
		void named() {
		}

		@WithLock("report")
		void change() {
		}

	}

}
