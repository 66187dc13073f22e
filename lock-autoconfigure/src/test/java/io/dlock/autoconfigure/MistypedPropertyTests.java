package io.dlock.autoconfigure;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Properties;

import io.dlock.internal.diagnostics.DurationUnitValidator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.support.PropertySourcesPlaceholderConfigurer;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.SystemEnvironmentPropertySource;

import static io.dlock.autoconfigure.DlockPropertiesTests.assertFailure;
import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for stray characters and missing units in properties. The names come from the
 * configuration metadata, so that a new property is covered too.
 */
class MistypedPropertyTests {

	private final ApplicationContextRunner binding = new ApplicationContextRunner()
		.withUserConfiguration(DlockPropertiesTests.Binding.class)
		.withBean(DurationUnitValidator.class);

	static List<String> names() throws IOException {
		return ListNotationTests.propertiesOfType("(java.util.List<)?java.lang.String>?")
			.stream()
			.filter((name) -> !name.matches(".*(password|url)"))
			.toList();
	}

	static List<String> durations() throws IOException {
		return ListNotationTests.propertiesOfType("java.time.Duration");
	}

	@ParameterizedTest
	@MethodSource("names")
	void quotesAndInvisibleCharactersFailStartup(String property) {
		for (String value : List.of("\"a\"", "'a'", "a\"", "\u201Ca\u201D", "`a`", "a\u00A0", "\uFEFFa", "a\u200Bb")) {
			with(property, value).run((context) -> assertFailure(context, "'" + property + "'"));
		}
	}

	/** Running instances would use the untrimmed value. */
	@ParameterizedTest
	@ValueSource(strings = { "dlock.key-prefix", "dlock.leader-election.keys[0]", "dlock.jdbc.table-prefix" })
	void storedNameIsNeverTrimmed(String property) {
		for (String value : List.of("a ", " a", "a\t", "a\r")) {
			with(property, value).run((context) -> assertFailure(context, property.replace("[0]", "")));
		}
	}

	@Test
	void quotesFromPlaceholderInKeyPrefixFailStartup() {
		with("dlock.key-prefix", "${shop}:").withPropertyValues("shop=\"shop\"")
			.run((context) -> assertFailure(context, "must not contain quotes", "stop them before"));
	}

	@Test
	void unresolvedPlaceholderInKeyPrefixFailsStartup() {
		with("dlock.key-prefix", "${NO_SHOP}:").run((context) -> assertFailure(context, "unresolved placeholder"));
	}

	@Test
	void failureNamesInvisibleCharacter() {
		with("dlock.leader-election.keys", "imports\u200B").run((context) -> assertFailure(context, "U+200B"));
	}

	@Test
	void spacesAroundAddressAreIgnoredAndPasswordIsKept() {
		with("dlock.host", " redis ")
			.withInitializer((context) -> context.getEnvironment()
				.getPropertySources()
				.addFirst(new MapPropertySource("secret", Map.of("dlock.password", "\"a\" "))))
			.run((context) -> assertThat(context.getBean(DlockProperties.class))
				.extracting(DlockProperties::host, DlockProperties::password)
				.containsExactly("redis", "\"a\" "));
	}

	@ParameterizedTest
	@MethodSource("durations")
	void smallNumberWithoutUnitFailsStartup(String property) {
		with(property, 5).run((context) -> assertFailure(context, "'" + property + "'", "5s for seconds"));
	}

	@ParameterizedTest
	@ValueSource(strings = { "ttl=120", "ttl=900", "ttl=3600", "ttl=86400", "wait-timeout=+30", "command-timeout=300",
			"jdbc.connection-lifetime=1800" })
	void numberThatMayBeSecondsFailsStartup(String setting) {
		new ApplicationContextRunner().withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class))
			.withPropertyValues("dlock.store=memory", "dlock." + setting)
			.run((context) -> assertFailure(context, "without a unit"));
	}

	@ParameterizedTest
	@ValueSource(strings = { "wait-timeout=0", "wait-timeout=1500", "wait-timeout=30ms", "ttl=1000", "ttl=3000",
			"ttl=60000", "ttl=", "command-timeout=500", "connect-timeout=250", "replicas.ack-timeout=50",
			"jdbc.connection-lifetime=600000" })
	void zeroAndMillisecondsAreAccepted(String setting) {
		this.binding.withPropertyValues("dlock." + setting).run((context) -> assertThat(context).hasNotFailed());
	}

	@Test
	void durationObjectIsAccepted() {
		with("dlock.ttl", Duration.ofMillis(120)).run((context) -> assertThat(context).hasNotFailed());
	}

	@Test
	void numberInEnvironmentVariableFailsStartup() {
		this.binding
			.withInitializer((context) -> context.getEnvironment()
				.getPropertySources()
				.addFirst(new SystemEnvironmentPropertySource("test-systemEnvironment",
						Map.of("DLOCK_WAITTIMEOUT", "30"))))
			.run((context) -> assertFailure(context, "without a unit"));
	}

	@Test
	void numberFromPlaceholderConfigurerFailsStartup() {
		Properties own = new Properties();
		own.setProperty("legacy.ttl", "120");
		PropertySourcesPlaceholderConfigurer configurer = new PropertySourcesPlaceholderConfigurer();
		configurer.setProperties(own);
		with("dlock.ttl", "${legacy.ttl}").withBean(PropertySourcesPlaceholderConfigurer.class, () -> configurer)
			.run((context) -> assertFailure(context, "120s for seconds"));
	}

	/** Unlike {@code withPropertyValues}, keeps the whitespace around a value. */
	private ApplicationContextRunner with(String property, Object value) {
		return this.binding.withInitializer((context) -> context.getEnvironment()
			.getPropertySources()
			.addFirst(new MapPropertySource("file", Map.of(property, value))));
	}

}
