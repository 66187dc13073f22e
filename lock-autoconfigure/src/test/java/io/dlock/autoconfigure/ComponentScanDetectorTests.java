package io.dlock.autoconfigure;

import java.io.IOException;

import io.dlock.LockRegistry;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.boot.autoconfigure.AutoConfigurationExcludeFilter;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.ClassPathScanningCandidateComponentProvider;
import org.springframework.context.annotation.ComponentScan;
import org.springframework.context.annotation.ComponentScan.Filter;
import org.springframework.context.annotation.FilterType;
import org.springframework.core.type.classreading.MetadataReader;
import org.springframework.core.type.classreading.MetadataReaderFactory;
import org.springframework.core.type.filter.TypeFilter;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link ComponentScanDetector}.
 */
@Tag("slow")
class ComponentScanDetectorTests {

	private final ApplicationContextRunner runner = new ApplicationContextRunner()
		.withConfiguration(AutoConfigurations.of(DlockAutoConfiguration.class))
		.withPropertyValues("dlock.store=memory");

	@ParameterizedTest
	@ValueSource(strings = { "dlock.store=redis", "dlock.store=jdbc", "dlock.store=memory", "dlock.enabled=false" })
	void scanThatIncludesDlockFailsStartup(String setting) {
		for (Class<?> scan : new Class<?>[] { PlainScan.class, SpringBootScan.class }) {
			this.runner.withUserConfiguration(scan)
				.withPropertyValues(setting)
				.run((context) -> assertThat(context).getFailure()
					.rootCause()
					.hasMessageContainingAll("component scan", "io.dlock")
					.hasMessageNotContaining("memory"));
		}
	}

	@Test
	void scanThatExcludesDlockIsAccepted() {
		this.runner.withUserConfiguration(FilteredScan.class)
			.run((context) -> assertThat(context).hasSingleBean(LockRegistry.class));
	}

	@Test
	void scannerThatRegistersNoComponentsIsAccepted() {
		var scanner = new ClassPathScanningCandidateComponentProvider(true);
		scanner.setResourcePattern("ComponentScanDetector.class");
		assertThat(scanner.findCandidateComponents("io.dlock.autoconfigure")).hasSize(1);
	}

	@ComponentScan(basePackages = "io.dlock",
			excludeFilters = @Filter(type = FilterType.CUSTOM, classes = TestClassFilter.class))
	static class PlainScan {

	}

	@ComponentScan(basePackages = "io.dlock", excludeFilters = @Filter(type = FilterType.CUSTOM,
			classes = { TestClassFilter.class, AutoConfigurationExcludeFilter.class }))
	static class SpringBootScan {

	}

	@ComponentScan(basePackages = "io.dlock",
			excludeFilters = @Filter(type = FilterType.REGEX, pattern = "io[.]dlock[.].*"))
	static class FilteredScan {

	}

	static class TestClassFilter implements TypeFilter {

		@Override
		public boolean match(MetadataReader reader, MetadataReaderFactory factory) throws IOException {
			return reader.getResource()
				.getURL()
				.toString()
				.matches(".*(/test-classes/|-tests\\.jar|/io/dlock/testing/).*");
		}

	}

}
