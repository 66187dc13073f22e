package io.dlock.starter;

import feign.QueryMapEncoder;
import feign.codec.Encoder;
import io.dlock.autoconfigure.DlockFeignAutoConfiguration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.cloud.openfeign.EnableFeignClients;
import org.springframework.cloud.openfeign.FeignClient;
import org.springframework.cloud.openfeign.FeignClientFactory;
import org.springframework.cloud.openfeign.FeignClientsConfiguration;
import org.springframework.cloud.openfeign.support.SpringEncoder;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link DlockFeignAutoConfiguration}.
 */
@Tag("starters")
class OpenFeignTests {

	private static final Encoder CUSTOM_ENCODER = (body, type, request) -> request.body("custom");

	private final ApplicationContextRunner runner = new ApplicationContextRunner()
		.withUserConfiguration(Application.class)
		.withPropertyValues("dlock.store=memory");

	/** Once this fails, OpenFeign has been fixed and the workaround can be retired. */
	@Test
	void startupWithoutWorkaroundFails() {
		this.runner.withPropertyValues("spring.autoconfigure.exclude=" + DlockFeignAutoConfiguration.class.getName())
			.run((context) -> assertThat(context).getFailure().hasStackTraceContaining("feign.codec.Encoder"));
	}

	@ParameterizedTest
	@ValueSource(booleans = { true, false })
	void clientGetsDefaultEncoders(boolean enabled) {
		this.runner.withPropertyValues("dlock.enabled=" + enabled).run((context) -> {
			assertThat(context).doesNotHaveBean(Encoder.class);
			assertThat(beanOf(context, "plain", Encoder.class)).isInstanceOf(SpringEncoder.class);
			assertThat(beanOf(context, "plain", QueryMapEncoder.class)).isNotNull();
		});
	}

	@Test
	void encoderOfClientIsKept() {
		this.runner.run((context) -> assertThat(beanOf(context, "custom", Encoder.class)).isSameAs(CUSTOM_ENCODER));
	}

	@ParameterizedTest
	@ValueSource(strings = { "applicationEncoder", "feignEncoder" })
	void encoderOfApplicationIsKept(String name) {
		this.runner.withBean(name, Encoder.class, () -> CUSTOM_ENCODER)
			.run((context) -> assertThat(beanOf(context, "plain", Encoder.class)).isSameAs(CUSTOM_ENCODER));
	}

	@Test
	void importedConfigurationProvidesEncoder() {
		this.runner.withUserConfiguration(ManualClients.class)
			.run((context) -> assertThat(context).hasSingleBean(Encoder.class));
	}

	private static <T> T beanOf(ApplicationContext context, String client, Class<T> type) {
		return context.getBean(FeignClientFactory.class).getInstance(client, type);
	}

	@EnableAutoConfiguration
	@EnableFeignClients(clients = { PlainClient.class, CustomClient.class })
	record Application(PlainClient plain, CustomClient custom) {
	}

	@FeignClient(name = "plain", url = "http://127.0.0.1")
	interface PlainClient {

	}

	@FeignClient(name = "custom", url = "http://127.0.0.1", configuration = CustomConfiguration.class)
	interface CustomClient {

	}

	static class CustomConfiguration {

		@Bean
		Encoder customEncoder() {
			return CUSTOM_ENCODER;
		}

	}

	@Import(FeignClientsConfiguration.class)
	static class ManualClients {

	}

}
