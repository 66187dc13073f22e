package io.dlock.internal.diagnostics;

import java.time.Clock;

import io.dlock.autoconfigure.DlockAutoConfiguration;
import jakarta.annotation.Resource;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.beans.factory.UnsatisfiedDependencyException;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.data.redis.connection.ReactiveRedisConnectionFactory;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/**
 * Tests for {@link MissingConnectionFactoryFailureAnalyzer}.
 */
@ExtendWith(OutputCaptureExtension.class)
class MissingConnectionFactoryFailureAnalyzerTests {

	@ParameterizedTest
	@ValueSource(classes = { NeedsFactory.class, NeedsLettuceFactory.class, NeedsReactiveFactory.class,
			QualifiedField.class })
	void failedInjectionIsExplained(Class<?> bean, CapturedOutput output) {
		failToStart(bean, "redis");
		assertThat(output).contains("APPLICATION FAILED TO START", "@Resource(name = \"dlockRedisConnectionFactory\")");
	}

	@Test
	void recommendedInjectionSucceeds() {
		try (ConfigurableApplicationContext context = start(ResourceField.class, "redis")) {
			assertThat(context.getBean(ResourceField.class).factory)
				.isSameAs(context.getBean("dlockRedisConnectionFactory"));
		}
	}

	@Test
	void otherMissingBeansAreLeftToSpringBoot(CapturedOutput output) {
		failToStart(NeedsClock.class, "redis");
		failToStart(NeedsFactory.class, "memory");
		assertThat(output).contains("Consider defining a bean").doesNotContain("@Resource");
	}

	private static void failToStart(Class<?> bean, String store) {
		assertThatExceptionOfType(UnsatisfiedDependencyException.class).isThrownBy(() -> start(bean, store));
	}

	private static ConfigurableApplicationContext start(Class<?> bean, String store) {
		return new SpringApplicationBuilder(bean, DlockAutoConfiguration.class).web(WebApplicationType.NONE)
			.run("--dlock.store=" + store, "--dlock.port=1");
	}

	record NeedsFactory(RedisConnectionFactory factory) {
	}

	record NeedsLettuceFactory(LettuceConnectionFactory factory) {
	}

	record NeedsReactiveFactory(ReactiveRedisConnectionFactory factory) {
	}

	record NeedsClock(Clock clock) {
	}

	static class QualifiedField {

		@Autowired
		@Qualifier("dlockRedisConnectionFactory")
		RedisConnectionFactory factory;

	}

	static class ResourceField {

		@Resource(name = "dlockRedisConnectionFactory")
		RedisConnectionFactory factory;

	}

}
