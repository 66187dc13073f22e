package io.dlock.autoconfigure;

import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;

import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.SingletonWorker;
import io.dlock.annotation.WithLock;
import io.dlock.annotation.WithPermit;
import io.dlock.context.CurrentLock;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.core.env.MapPropertySource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for stray characters in the keys and names of annotations.
 */
class MistypedAttributeTests {

	@ParameterizedTest
	@ValueSource(classes = { Lock.class, Permit.class, JobKey.class, JobName.class, Worker.class })
	void strayCharactersInPlaceholderFailStartup(Class<?> bean) {
		for (String region : List.of("eu ", "\"eu\"", "e\u200Bu")) {
			assertRejected(bean, Map.of("region", region), "of ${region}");
		}
	}

	@Test
	void strayCharactersInNestedPlaceholderFailStartup() {
		assertRejected(Lock.class, Map.of("region", "${zone}-1", "zone", "eu "), "${zone} ends with a space");
		assertRejected(Lock.class, Map.of("region", "${regions.${zone}:all}", "zone", "eu "),
				"${zone} ends with a space");
	}

	@Test
	void strayCharactersInLiteralTextFailStartup() {
		assertRejected(TrailingSpace.class, Map.of(), "Key 'order:#{#p0} ' ends with a space");
		assertRejected(QuotedName.class, Map.of(), "name '\"report\"' starts or ends with a quote");
	}

	@Test
	void failureExplainsPropertiesFileInWrongEncoding() {
		String region = new String("\u041C\u0438\u0440".getBytes(StandardCharsets.UTF_8), StandardCharsets.ISO_8859_1);
		assertRejected(Lock.class, Map.of("region", region), "ISO-8859-1");
	}

	@Test
	void strayCharactersInDefaultOfPlaceholderFailStartup() {
		assertRejected(Lock.class, Map.of("region", "x-${zone: eu}"), "${zone: eu} starts with a space");
		assertRejected(Lock.class, Map.of("region", "x-${zone:'eu'}"), "Remove the quotes");
	}

	@Test
	void inlineCommentFailsStartup() {
		assertRejected(Lock.class, Map.of("region", "eu # Europe"), "contains a comment");
	}

	@Test
	void placeholderInExpressionMayContainQuotes() {
		runner(Lock.class, Map.of("region", "#{${code}}", "code", "'eu'\n"))
			.run((context) -> assertThat(context.getBean(Lock.class).run("7")).isEqualTo("eu:7"));
	}

	@Test
	void keyThatCannotBeStoredFailsStartup() {
		assertRejected(Lock.class, Map.of("region", "k".repeat(500)), "at most 500 characters");
	}

	@Test
	void applicationNameIsCheckedOnlyWhereItIsPartOfKey() {
		Map<String, Object> properties = Map.of("spring.application.name", "shop ", "region", "eu");
		assertRejected(DefaultKey.class, properties, "spring.application.name 'shop '");
		runner(Lock.class, properties).run((context) -> assertThat(context).hasNotFailed());
	}

	/** The name is stored without them. */
	@Test
	void spacesAroundJobNameAreIgnored() {
		runner(JobName.class, Map.of("region", " eu"))
			.run((context) -> assertThat(context.getBean(JobName.class).run()).isEqualTo("eu:sync"));
	}

	@ParameterizedTest
	@ValueSource(strings = { "north east", "o'hare", "citt\u00C3\u00A0", "Zo\u00C3\u00AB", "report 'daily'",
			"\u0645\u06CC\u200C\u0631\u0648\u0645" })
	void intendedTextAndArgumentsAreKept(String region) {
		runner(Lock.class, Map.of("region", region))
			.run((context) -> assertThat(context.getBean(Lock.class).run("\"7\" ")).isEqualTo(region + ":\"7\" "));
	}

	private static void assertRejected(Class<?> bean, Map<String, Object> properties, String message) {
		runner(bean, properties).run((context) -> assertThat(context).getFailure().hasStackTraceContaining(message));
	}

	private static ApplicationContextRunner runner(Class<?> bean, Map<String, Object> properties) {
		return new ApplicationContextRunner().withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class))
			.withPropertyValues("dlock.store=memory")
			.withInitializer((context) -> context.getEnvironment()
				.getPropertySources()
				.addFirst(new MapPropertySource("file", properties)))
			.withBean(bean);
	}

	static class Lock {

		@WithLock("${region}:#{'' +\n #p0}")
		String run(String id) {
			return CurrentLock.lease().key();
		}

	}

	static class Permit {

		@WithPermit(key = "${region}:sync", permits = "1")
		void run() {
		}

	}

	static class JobKey {

		@SingletonJob(key = "${region}:sync")
		void run() {
		}

	}

	static class JobName {

		@SingletonJob("${region}:sync")
		String run() {
			return CurrentLock.lease().key();
		}

	}

	static class Worker {

		@SingletonWorker("${region}:sync")
		void run() {
		}

	}

	static class TrailingSpace {

		@WithLock("order:#{#p0} ")
		void run(String id) {
		}

	}

	static class QuotedName {

		@SingletonJob(name = "\"report\"", key = "report")
		void run() {
		}

	}

	static class DefaultKey {

		@WithLock
		void run() {
		}

	}

}
