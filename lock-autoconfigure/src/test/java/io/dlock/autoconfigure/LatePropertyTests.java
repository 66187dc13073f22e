package io.dlock.autoconfigure;

import java.util.Map;

import io.dlock.LockRegistry;
import io.dlock.annotation.SingletonJob;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.PriorityOrdered;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.MapPropertySource;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for a value of {@code dlock.enabled} that arrives after Spring Boot has evaluated
 * the conditions, as it does with some configuration servers.
 */
@ExtendWith(OutputCaptureExtension.class)
class LatePropertyTests {

	@ParameterizedTest
	@ValueSource(strings = { "true", "", "maybe" })
	void dlockStaysDisabledAndWarns(String lateValue, CapturedOutput output) {
		try (ConfigurableApplicationContext context = run("false", lateValue, Locks.class)) {
			assertThat(context.getBeanNamesForType(LockRegistry.class)).isEmpty();
		}
		assertThat(output).contains("dlock is disabled", "later changes have no effect", "on every instance: Job.run");
	}

	@Test
	void dlockStaysEnabledAndWarns(CapturedOutput output) {
		try (ConfigurableApplicationContext context = run("true", "false", Locks.class)) {
			assertThat(context.getBean(LockRegistry.class).obtain("stock").tryCall(() -> true)).isPresent();
		}
		assertThat(output).contains("dlock remains enabled").doesNotContain("dlock is disabled");
	}

	/** For example, a test slice omits dlock. */
	@Test
	void contextWithoutAutoConfigurationDoesNotWarn(CapturedOutput output) {
		run("true", "true", Job.class).close();
		assertThat(output).doesNotContain("dlock is disabled");
	}

	private static ConfigurableApplicationContext run(String earlyValue, String lateValue, Class<?> configuration) {
		return new SpringApplicationBuilder(configuration, Job.class).web(WebApplicationType.NONE)
			.initializers(
					(context) -> context.getBeanFactory().registerSingleton("lateValue", new LateValue(lateValue)))
			.run("--dlock.store=memory", "--dlock.enabled=" + earlyValue);
	}

	@Configuration(proxyBeanMethods = false)
	@ImportAutoConfiguration(DlockAutoConfiguration.class)
	static class Locks {

	}

	static class Job {

		@SingletonJob("job")
		void run() {
		}

	}

	record LateValue(String value) implements BeanFactoryPostProcessor, PriorityOrdered {

		@Override
		public void postProcessBeanFactory(ConfigurableListableBeanFactory beanFactory) {
			beanFactory.getBean(ConfigurableEnvironment.class)
				.getPropertySources()
				.addFirst(new MapPropertySource("late", Map.of("dlock.enabled", this.value)));
		}

		@Override
		public int getOrder() {
			return 0;
		}

	}

}
