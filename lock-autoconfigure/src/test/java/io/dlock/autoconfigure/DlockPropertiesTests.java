package io.dlock.autoconfigure;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;

import com.jayway.jsonpath.JsonPath;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.diagnostics.FailureAnalysis;
import org.springframework.boot.diagnostics.FailureAnalyzer;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.assertj.AssertableApplicationContext;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.core.env.Environment;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.core.io.UrlResource;
import org.springframework.core.io.support.SpringFactoriesLoader;
import org.springframework.jdbc.core.JdbcTemplate;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link DlockProperties}.
 */
@ExtendWith(OutputCaptureExtension.class)
class DlockPropertiesTests {

	private final ApplicationContextRunner contexts = new ApplicationContextRunner()
		.withUserConfiguration(Binding.class);

	@Test
	void emptyStringIsTreatedAsUnset() {
		bind((properties) -> {
			assertThat(properties.hasAddress()).isFalse();
			assertThat(properties.database()).isZero();
			assertThat(properties.username()).isNull();
			assertThat(properties.instanceId()).isNull();
			assertThat(properties.ssl().isEnabled()).isFalse();
		}, "dlock.host=${NO_SUCH_HOST:}", "dlock.database=", "dlock.username=", "dlock.instance-id=",
				"dlock.ssl.bundle=", "dlock.sentinel.master=", "dlock.sentinel.nodes=${NO_SUCH_SENTINELS:}",
				"dlock.sentinel.username=");
	}

	@ParameterizedTest
	@ValueSource(strings = { "dlock.sentinel.nodes=b:1", "dlock.cluster.nodes=b:1", "dlock.url=redis://b" })
	void emptyValuesOverrideDefaultAddress(String address) {
		ApplicationContextRunner profile = this.contexts.withPropertyValues(address)
			.withInitializer((context) -> context.getEnvironment()
				.getPropertySources()
				.addLast(new MapPropertySource("defaults", Map.of("dlock.host", "a", "dlock.port", "1"))));
		profile.run((context) -> assertThat(context).getFailure().hasStackTraceContaining("an empty value"));
		profile.withPropertyValues("dlock.host=", "dlock.port=").run((context) -> assertThat(context).hasNotFailed());
	}

	@Test
	void fenceTableRequiresJdbcButNoSpecificPool() {
		ApplicationContextRunner fenced = this.contexts.withPropertyValues("dlock.fence.table=tokens");
		fenced.withClassLoader(new FilteredClassLoader("com.zaxxer.hikari"))
			.run((context) -> assertThat(context).hasNotFailed());
		fenced.withClassLoader(new FilteredClassLoader(JdbcTemplate.class))
			.run((context) -> assertFailure(context, "'dlock.fence.table'",
					"Add the dependency spring-boot-starter-jdbc"));
	}

	@ParameterizedTest
	@CsvSource(delimiter = '|', quoteCharacter = '"',
			textBlock = """
					dlock.host=a dlock.sentinel.nodes=b:26379 | dlock.host | a | This property cannot be combined with dlock.sentinel.*. Remove one of them, or override it with an empty value.
					dlock.port=1 dlock.sentinel.nodes=b:26379 | dlock.port | 1 | This property cannot be combined with dlock.sentinel.*. Remove one of them, or override it with an empty value.
					dlock.host=a dlock.cluster.nodes=b:1 | dlock.host | a | This property cannot be combined with dlock.cluster.nodes. Remove one of them, or override it with an empty value.
					dlock.sentinel.nodes=a:1 dlock.cluster.nodes=b:1 | dlock.cluster.nodes | b:1 | This property cannot be combined with dlock.sentinel.*. Remove one of them, or override it with an empty value.
					dlock.cluster.nodes=a:1 dlock.database=1 | dlock.database | 1 | Redis Cluster supports only database 0. Remove this property or dlock.cluster.nodes.
					dlock.sentinel.master=mymaster | dlock.sentinel.nodes | "" | At least one sentinel node is required when dlock.sentinel.master is set.
					dlock.host=a:6379 | dlock.host | a:6379 | The value must be a host name or an IP address. Use dlock.port to set the port.
					dlock.host=redis://a | dlock.host | redis://a | The value must be a host name or an IP address. Use dlock.url for a URL.
					dlock.port=0 | dlock.port | 0 | The port must be between 1 and 65535.
					dlock.port=65536 | dlock.port | 65536 | The port must be between 1 and 65535.
					dlock.connect-timeout=0 | dlock.connect-timeout | 0 | The timeout must be at least 1ms.
					dlock.command-timeout=-1s | dlock.command-timeout | -1s | The timeout must be at least 1ms.
					dlock.connect-timeout=25d | dlock.connect-timeout | 25d | The timeout must not exceed 24d.
					dlock.command-timeout=30d | dlock.command-timeout | 30d | The timeout must not exceed 24d.
					dlock.replicas.ack-timeout=9223372036854775807s | dlock.replicas.ack-timeout | 9223372036854775807s | The timeout must not exceed 24d.
					dlock.database=-1 | dlock.database | -1 | The index must not be negative.
					dlock.host=a,b | dlock.host | a,b | The value must be a host name or an IP address. Use dlock.port to set the port.
					dlock.wait-timeout=-1s | dlock.wait-timeout | -1s | The timeout must not be negative.
					dlock.ttl=99ms | dlock.ttl | 99ms | The TTL must be at least 100ms so that a lock survives a short GC pause.
					dlock.ttl=366d | dlock.ttl | 366d | The TTL must not exceed 365d. Held locks are renewed automatically.
					dlock.replicas.min-acks=-1 | dlock.replicas.min-acks | -1 | The number of replicas must not be negative.
					dlock.replicas.ack-timeout=0ms | dlock.replicas.ack-timeout | 0ms | The timeout must be at least 1ms.
					dlock.replicas.min-acks=1 dlock.replicas.ack-timeout=2s | dlock.replicas.ack-timeout | 2s | The timeout must be less than both dlock.command-timeout and half of dlock.ttl.
					dlock.replicas.min-acks=1 dlock.ttl=900ms | dlock.replicas.ack-timeout | 500ms | The timeout must be less than both dlock.command-timeout and half of dlock.ttl.
					dlock.key-prefix=a{b}: | dlock.key-prefix | a{b}: | The prefix must not be empty or contain braces, whitespace or control characters. Use a value such as 'dlock:'.
					dlock.key-prefix=a\u0085b | dlock.key-prefix | a\u0085b | The prefix must not be empty or contain braces, whitespace or control characters. Use a value such as 'dlock:'.
					dlock.key-prefix= | dlock.key-prefix | "" | The prefix must not be empty or contain braces, whitespace or control characters. Use a value such as 'dlock:'.
					dlock.leader-election.keys[0]=a dlock.leader-election.keys[1]= | dlock.leader-election.keys | "" | A key must not be blank or start with '}'.
					dlock.leader-election.keys[0]=}a | dlock.leader-election.keys | }a | A key must not be blank or start with '}'.
					dlock.leader-election.keys=a-${NO_REGION} | dlock.leader-election.keys | a-${NO_REGION} | Define the property or environment variable that it refers to.
					dlock.instance-id=a\tb | dlock.instance-id | a\tb | The instance ID must not contain whitespace.
					""")
	void invalidValueFailsStartup(String settings, String property, String value, String reason) {
		this.contexts.withPropertyValues(settings.split(" "))
			.run((context) -> assertThat(analyze(context.getStartupFailure(), settings.split(" ")).getDescription())
				.startsWith("Invalid value '" + value + "' for configuration property '" + property + "'")
				.endsWith(reason));
	}

	@Test
	void everyPropertyHasDescription() throws IOException {
		String metadata = new UrlResource(DlockProperties.class.getProtectionDomain().getCodeSource().getLocation())
			.createRelative("META-INF/spring-configuration-metadata.json")
			.getContentAsString(StandardCharsets.UTF_8);
		List<Map<String, Object>> properties = JsonPath.read(metadata, "$.properties[*]");
		assertThat(properties).hasSizeGreaterThan(20)
			.allSatisfy((property) -> assertThat(property.get("description")).asString()
				.as("%s", property.get("name"))
				.endsWith("."));
	}

	/**
	 * Asserts that startup failed and that the failure analysis contains the given
	 * strings.
	 */
	static void assertFailure(AssertableApplicationContext context, String... texts) {
		assertThat(context).hasFailed();
		assertThat(analyze(context.getStartupFailure()).getDescription()).contains(texts);
	}

	/** Runs the failure analyzers in the same order as Spring Boot. */
	static FailureAnalysis analyze(Throwable failure, String... settings) {
		StandardEnvironment environment = new StandardEnvironment();
		TestPropertyValues.of(settings).applyTo(environment);
		ConfigurationPropertySources.attach(environment);
		return SpringFactoriesLoader.forDefaultResourceLocation()
			.load(FailureAnalyzer.class, SpringFactoriesLoader.ArgumentResolver.of(Environment.class, environment),
					SpringFactoriesLoader.FailureHandler.handleMessage((message, ex) -> {
					}))
			.stream()
			.map((analyzer) -> analyzer.analyze(failure))
			.filter(Objects::nonNull)
			.findFirst()
			.orElseThrow(() -> new AssertionError("No analyzer explains the failure", failure));
	}

	private void bind(Consumer<DlockProperties> expectations, String... settings) {
		this.contexts.withPropertyValues(settings)
			.run((context) -> expectations.accept(context.getBean(DlockProperties.class)));
	}

	@EnableConfigurationProperties(DlockProperties.class)
	static class Binding {

	}

}
