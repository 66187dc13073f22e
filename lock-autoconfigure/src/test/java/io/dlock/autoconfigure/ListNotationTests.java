package io.dlock.autoconfigure;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

import com.jayway.jsonpath.JsonPath;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.core.io.Resource;
import org.springframework.core.io.support.PathMatchingResourcePatternResolver;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for lists in a notation that Spring Boot does not split.
 */
@Tag("slow")
class ListNotationTests {

	private static final List<String> UNSPLIT = List.of("=[a:1]", "=[a:1, b:2]", "=[]", "=[\"a:1\",\"b:2\"]",
			"=\"a:1,b:2\"", "='a:1'", "={a:1,b:2}", "=(a:1,b:2)", "=a:1;b:2", "=a:1|b:2", "=a:1 b:2", "=a:1\nb:2",
			"=- a:1", "=\u201Ca:1\u201D", "=a:1,b:2 c:3", "=a:1\uFF0Cb:2", "[0]=a:1,b:2", "=[[::1]:1,[::1]:2]",
			"=[::1]:1;[::1]:2");

	private final ApplicationContextRunner binding = new ApplicationContextRunner()
		.withUserConfiguration(DlockPropertiesTests.Binding.class);

	private final ApplicationContextRunner redis = new ApplicationContextRunner()
		.withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class))
		.withPropertyValues("dlock.store=redis");

	/** Reads the metadata, so that a new list property is covered too. */
	static List<String> listProperties() throws IOException {
		return propertiesOfType("java.util.(List|Set).*");
	}

	static List<String> propertiesOfType(String pattern) throws IOException {
		List<String> names = new ArrayList<>();
		for (Resource metadata : new PathMatchingResourcePatternResolver()
			.getResources("classpath*:META-INF/spring-configuration-metadata.json")) {
			names.addAll(JsonPath.read(metadata.getContentAsString(StandardCharsets.UTF_8),
					"$.properties[?(@.name =~ /dlock.*/ && @.type =~ /" + pattern + "/)].name"));
		}
		return names;
	}

	@ParameterizedTest
	@MethodSource("listProperties")
	void unsplitListFailsStartup(String property) {
		assertThat(UNSPLIT).allSatisfy((notation) -> assertRejected(this.binding, property, notation));
	}

	@ParameterizedTest
	@ValueSource(strings = { "spring.data.redis.sentinel.nodes", "spring.data.redis.cluster.nodes" })
	void unsplitNodesOfApplicationFailStartup(String property) {
		assertRejected(this.redis, property, "=[a:1, b:2]");
		assertRejected(this.redis, property, "=a:1;b:2");
		assertRejected(withLettuce(property), property, "=a:1;b:2");
	}

	@ParameterizedTest
	@ValueSource(strings = { "dlock.sentinel.nodes", "dlock.cluster.nodes", "spring.data.redis.sentinel.nodes",
			"spring.data.redis.cluster.nodes" })
	void emptyNodeFailsStartup(String property) {
		for (String nodes : List.of("a:1,b:2,", "a:1, ,b:2")) {
			this.redis.withPropertyValues(property + "=" + nodes)
				.run((context) -> DlockPropertiesTests.assertFailure(context, "'" + property + "'", "trailing comma"));
		}
	}

	@Test
	void nodesThatDlockDoesNotUseAreNotChecked() {
		this.redis.withPropertyValues("dlock.port=1", "spring.data.redis.cluster.nodes=a:1;b:2")
			.run((context) -> assertThat(context).hasNotFailed());
	}

	@ParameterizedTest
	@ValueSource(strings = { "dlock.sentinel.nodes", "dlock.cluster.nodes", "spring.data.redis.sentinel.nodes",
			"spring.data.redis.cluster.nodes" })
	void ipv6AddressesAndSpacesAfterCommasAreAccepted(String property) {
		withLettuce(property).withPropertyValues(property + "=[::1]:1, 127.0.0.1:1,\n[::1]:2")
			.run((context) -> assertThat(context).hasNotFailed());
	}

	@ParameterizedTest
	@ValueSource(strings = { "sentinel.nodes=[::1], [2001:DB8::1], [fe80::1%br-0], [::ffff:10.0.0.1], ::1:26379",
			"leader-election.keys={eu}:imports, [eu]imports, shard[0], shop:jobs.run()" })
	void bracketsThatBelongToElementAreAccepted(String setting) {
		this.binding.withPropertyValues("dlock." + setting).run((context) -> assertThat(context).hasNotFailed());
	}

	@Test
	void bracketedKeyThatResemblesIpv6AddressFailsStartup() {
		assertRejected(this.binding, "dlock.leader-election.keys", "=[db:1:leader]");
	}

	@Test
	void failureOmitsCredentials() {
		String setting = "dlock.cluster.nodes=redis://:secret@a:1;redis://:secret@b:2";
		this.binding.withPropertyValues(setting)
			.run((context) -> assertThat(
					DlockPropertiesTests.analyze(context.getStartupFailure(), setting).getDescription())
				.contains("dlock.cluster.nodes")
				.doesNotContain("secret"));
	}

	private ApplicationContextRunner withLettuce(String property) {
		ApplicationContextRunner runner = this.redis
			.withConfiguration(AutoConfigurations.of(DataRedisAutoConfiguration.class));
		return property.contains("sentinel") ? runner.withPropertyValues(property.replace("nodes", "master=main"))
				: runner;
	}

	private static void assertRejected(ApplicationContextRunner runner, String property, String notation) {
		runner.withPropertyValues(property + notation)
			.run((context) -> DlockPropertiesTests.assertFailure(context, "'" + property + "'", "with commas"));
	}

}
