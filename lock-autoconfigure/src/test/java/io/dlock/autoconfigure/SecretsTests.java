package io.dlock.autoconfigure;

import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

import io.dlock.Lease;
import io.dlock.LockRegistry;
import io.dlock.LockStoreUnavailableException;
import io.dlock.event.EventRecorder;
import io.dlock.internal.store.LockStore;
import io.dlock.testing.RedisServer;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplications;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.actuate.autoconfigure.context.properties.ConfigurationPropertiesReportEndpointAutoConfiguration;
import org.springframework.boot.actuate.autoconfigure.env.EnvironmentEndpointAutoConfiguration;
import org.springframework.boot.actuate.context.properties.ConfigurationPropertiesReportEndpoint;
import org.springframework.boot.actuate.context.properties.ConfigurationPropertiesReportEndpoint.ConfigurationPropertiesBeanDescriptor;
import org.springframework.boot.actuate.context.properties.ConfigurationPropertiesReportEndpoint.ContextConfigurationPropertiesDescriptor;
import org.springframework.boot.actuate.env.EnvironmentEndpoint;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration;
import org.springframework.boot.logging.LogLevel;
import org.springframework.boot.logging.LoggingSystem;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.ApplicationContext;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

/**
 * Tests that no log message, event, exception or description contains a password.
 */
@Tag("slow")
@ExtendWith(OutputCaptureExtension.class)
@Tag("oldest")
class SecretsTests {

	private static final String SECRET = "Xq7s3cr3tZ";

	@RegisterExtension
	final TestApplications applications = new TestApplications();

	@BeforeEach
	void enableVerboseLogging() {
		LoggingSystem logging = LoggingSystem.get(getClass().getClassLoader());
		logging.setLogLevel("io.dlock", LogLevel.TRACE);
		logging.setLogLevel("io.lettuce", LogLevel.DEBUG);
		logging.setLogLevel("org.springframework.data", LogLevel.DEBUG);
	}

	@AfterEach
	void restoreLogging() {
		LoggingSystem logging = LoggingSystem.get(getClass().getClassLoader());
		List.of("io.dlock", "io.lettuce", "org.springframework.data")
			.forEach((logger) -> logging.setLogLevel(logger, null));
	}

	@Test
	void validPasswordIsNotExposed(CapturedOutput output) throws Exception {
		RedisServer redis = redis("--requirepass", SECRET);
		String[] settings = { "dlock.port=" + redis.port(), "dlock.password=" + SECRET };
		TestApplication one = this.applications.run(settings);
		TestApplication two = this.applications.run("dlock.url=redis://:" + SECRET + "@" + redis.address());
		Lease lease = one.locks().obtain("adm").acquire();
		CompletableFuture<Lease> waiting = two.locks().obtain("adm").acquireAsync();
		two.events().await("Listening adm");
		lease.close();
		waiting.get(30, TimeUnit.SECONDS).close();
		assertNotExposed(output, one.context());
		assertNotExposed(output, two.context());
	}

	/** Redis echoes the arguments of an unknown command. */
	@Test
	void passwordEchoedByRedisIsNotExposed(CapturedOutput output) {
		// Lettuce's debug log quotes the response, which dlock cannot prevent.
		LoggingSystem.get(getClass().getClassLoader()).setLogLevel("io.lettuce", LogLevel.INFO);
		RedisServer redis = redis("--rename-command", "AUTH", "", "--rename-command", "HELLO", "");
		// The client sometimes reports that the connection was closed instead.
		assertUnavailable(output, "", "dlock.port=" + redis.port(), "dlock.password=" + SECRET);
		assertThat(output).contains("unknown command");
	}

	@Test
	void sentinelPasswordIsNotExposed(CapturedOutput output) throws Exception {
		RedisServer redis = redis("--requirepass", SECRET + "1");
		RedisServer sentinel = this.applications
			.closeAfterTest(RedisServer.startSentinel("sentinel monitor mymaster 127.0.0.1 " + redis.port() + " 1",
					"sentinel auth-pass mymaster " + SECRET + "1", "user watcher on >" + SECRET + "2 &* +@all"));
		Awaitility.await().until(() -> sentinel.cli("INFO", "sentinel").contains("status=ok"));
		String[] settings = { "dlock.sentinel.nodes=" + sentinel.address(), "dlock.sentinel.username=watcher",
				"dlock.password=" + SECRET + "1", "dlock.sentinel.password=" + SECRET + "2" };
		TestApplication application = this.applications.run(settings);
		application.locks().obtain("adm").acquire().close();
		assertNotExposed(output, application.context());
		settings[3] = "dlock.sentinel.password=" + SECRET;
		assertUnavailable(output, "dlock.sentinel.password", settings);
	}

	@Test
	void applicationPasswordIsNotExposed(CapturedOutput output) {
		RedisServer redis = redis("--requirepass", "another");
		new ApplicationContextRunner()
			.withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class, DataRedisAutoConfiguration.class))
			.withPropertyValues("dlock.store=redis", "spring.data.redis.url=redis://:" + SECRET + "@" + redis.address())
			.run((context) -> {
				Throwable failure = catchThrowable(
						() -> context.getBean(LockRegistry.class).obtain("adm").tryAcquire());
				assertThat(failure).isInstanceOf(LockStoreUnavailableException.class).hasMessageContaining("WRONGPASS");
				assertThat(stackTrace(failure)).doesNotContain(SECRET);
				assertNotExposed(output, context);
			});
	}

	@ParameterizedTest
	@ValueSource(strings = { "dlock.host=redis://:" + SECRET + "@a:6379", "dlock.host=locks:" + SECRET + "@a",
			"dlock.sentinel.nodes=redis-sentinel://" + SECRET + "@a:26379,b:26379" })
	void passwordInInvalidAddressIsNotExposed(String setting) {
		new ApplicationContextRunner().withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class))
			.withPropertyValues("dlock.store=redis")
			.withPropertyValues(setting)
			.run((context) -> {
				DlockPropertiesTests.assertFailure(context, setting.substring(0, setting.indexOf('=')), "******@a");
				assertThat(DlockPropertiesTests.analyze(context.getStartupFailure(), setting).getDescription())
					.doesNotContain(SECRET);
				assertThat(stackTrace(context.getStartupFailure())).doesNotContain(SECRET);
			});
	}

	@ParameterizedTest
	@CsvSource(delimiter = '|', textBlock = """
			http://:SECRET@a | must have the form
			redis://app:SECRET | must have the form
			redis://app:SECRET/1@a | must have the form
			redis://a?password=SECRET | must have the form
			redis://:SECRET@a/first | must have the form
			redis://:%SECRET@a | %25
			redis://:SECRET@a:65536 | between 1 and 65535
			redis://:SECRET@a dlock.host=b | cannot be combined
			redis://:SECRET@a dlock.sentinel.nodes=b | cannot be combined
			redis://:SECRET@a dlock.password=SECRET2 | differs from dlock.password
			redis://:SECRET@a/1 dlock.database=2 | differs from dlock.database
			rediss://:SECRET@a dlock.ssl.enabled=false | requires TLS
			redis://:SECRET@a dlock.ttl=soon | dlock.ttl
			""")
	void passwordInInvalidUrlIsNotExposed(String url, String reason) {
		String[] settings = ("dlock.url=" + url.replace("SECRET", SECRET)).split(" ");
		new ApplicationContextRunner().withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class))
			.withPropertyValues("dlock.store=redis")
			.withPropertyValues(settings)
			.run((context) -> {
				assertThat(DlockPropertiesTests.analyze(context.getStartupFailure(), settings).getDescription())
					.contains(reason)
					.doesNotContain(SECRET);
				assertThat(stackTrace(context.getStartupFailure())).doesNotContain(SECRET);
			});
	}

	@Test
	void endpointsThatShowValuesHidePasswords() {
		new ApplicationContextRunner()
			.withConfiguration(
					AutoConfigurations.of(DlockAutoConfiguration.class, EnvironmentEndpointAutoConfiguration.class,
							ConfigurationPropertiesReportEndpointAutoConfiguration.class))
			.withPropertyValues("dlock.store=memory", "dlock.url=redis://:" + SECRET + "@a", "DLOCK_PASSWORD=" + SECRET,
					"dlock.sentinel.password=" + SECRET, "management.endpoints.web.exposure.include=*",
					"management.endpoints.jmx.exposure.include=*", "spring.jmx.enabled=true",
					"management.endpoint.env.show-values=always", "management.endpoint.configprops.show-values=always")
			.run((context) -> {
				ContextConfigurationPropertiesDescriptor beans = context
					.getBean(ConfigurationPropertiesReportEndpoint.class)
					.configurationPropertiesWithPrefix("dlock")
					.getContexts()
					.get(context.getId());
				ConfigurationPropertiesBeanDescriptor bean = beans.getBeans().values().iterator().next();
				assertThat(bean.getProperties() + " " + bean.getInputs()).contains("url=******", "memory")
					.doesNotContain(SECRET);
				assertThat(context.getBean(EnvironmentEndpoint.class).environment("(?i)dlock.*").getPropertySources())
					.flatMap((source) -> source.getProperties().values())
					.map((value) -> String.valueOf(value.getValue()))
					.contains("memory", "******")
					.noneMatch((value) -> value.contains(SECRET));
			});
	}

	private RedisServer redis(String... arguments) {
		return this.applications.closeAfterTest(RedisServer.start(arguments));
	}

	private void assertUnavailable(CapturedOutput output, String reason, String... settings) {
		TestApplication application = this.applications
			.run(Stream.concat(Stream.of(settings), Stream.of("dlock.connect-timeout=1s")).toArray(String[]::new));
		Throwable failure = catchThrowable(() -> application.locks().obtain("adm").tryLock(4, TimeUnit.SECONDS));
		assertThat(failure).isInstanceOf(LockStoreUnavailableException.class).hasMessageContaining(reason);
		assertThat(stackTrace(failure)).doesNotContain(SECRET);
		assertNotExposed(output, application.context());
	}

	private static void assertNotExposed(CapturedOutput output, ApplicationContext context) {
		assertThat(Stream.of(DlockProperties.class, LockStore.class, LockRegistry.class).map(context::getBean))
			.allSatisfy((bean) -> assertThat(bean.toString()).doesNotContain(SECRET));
		assertThat(
				context.getBeanProvider(EventRecorder.class).stream().flatMap((recorder) -> recorder.events().stream()))
			.allSatisfy((event) -> assertThat(event.toString()).doesNotContain(SECRET));
		assertThat(output.getAll().lines().filter((line) -> line.contains(SECRET))).isEmpty();
	}

	private static String stackTrace(Throwable failure) {
		StringWriter trace = new StringWriter();
		failure.printStackTrace(new PrintWriter(trace));
		return trace.toString();
	}

}
