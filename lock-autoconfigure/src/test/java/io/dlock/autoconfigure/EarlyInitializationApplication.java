package io.dlock.autoconfigure;

import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

import io.dlock.testing.application.TestApplication;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;

import org.springframework.beans.factory.FactoryBean;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.context.annotation.ImportCandidates;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Primary;
import org.springframework.context.support.AbstractApplicationContext;
import org.springframework.util.StringUtils;

/**
 * Application with a {@link FactoryBean} that Spring has to create for any lookup by
 * type. It prints the beans that were created early and exits.
 */
@Configuration(proxyBeanMethods = false)
@EnableAutoConfiguration
public class EarlyInitializationApplication {

	/**
	 * Other auto-configurations, such as those for validation and metrics, create the
	 * factory early themselves, which would hide a defect in dlock.
	 */
	private static final String AUTO_CONFIGURATIONS = "io\\.dlock\\..*|.*\\.(Jmx|Endpoint|JmxEndpoint|DataSource|DataSourceTransactionManager)AutoConfiguration";

	public static void main(String[] args) {
		try (ConfigurableApplicationContext context = start(args)) {
			earlyBeans(context).forEach((name) -> System.out.println("early: " + name));
		}
	}

	static ConfigurableApplicationContext start(String... args) {
		String excluded = ImportCandidates.load(AutoConfiguration.class, null)
			.getCandidates()
			.stream()
			.filter((name) -> !name.matches(AUTO_CONFIGURATIONS))
			.collect(Collectors.joining(","));
		return TestApplication.builder(EarlyInitializationApplication.class)
			.properties("dlock.port=1", "spring.jmx.enabled=true", "management.endpoints.jmx.exposure.include=*")
			.run(StringUtils.addStringToArray(args, "--spring.autoconfigure.exclude=" + excluded));
	}

	/** Spring creates the message source directly after the last post-processor. */
	static List<String> earlyBeans(ConfigurableApplicationContext context) {
		return Stream.of(context.getBeanFactory().getSingletonNames())
			.takeWhile((name) -> !name.equals(AbstractApplicationContext.MESSAGE_SOURCE_BEAN_NAME))
			.toList();
	}

	@Bean
	static SimpleMeterRegistry meterRegistry() {
		return new SimpleMeterRegistry();
	}

	@Bean
	static Users users() {
		return new Users();
	}

	/** Spring checks the type of a primary bean even if a parameter matches by name. */
	@Bean
	@Primary
	static UntypedFactory untypedFactory(Users users) {
		return new UntypedFactory();
	}

	static class Users {

	}

	@SuppressWarnings("rawtypes")
	static class UntypedFactory implements FactoryBean {

		@Override
		public Object getObject() {
			return "product";
		}

		@Override
		public Class<?> getObjectType() {
			return String.class;
		}

	}

}
