package io.dlock.internal.diagnostics;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.mockito.MockedStatic;

import org.springframework.boot.SpringBootVersion;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;

import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.mockito.Mockito.mockStatic;

/**
 * Tests for {@link SpringBootVersionCheck}.
 */
class SpringBootVersionCheckTests {

	@ParameterizedTest
	@ValueSource(strings = { "2.7.18", "3.0.0", "3.4.13", "3.5.16" })
	void startupOnOldSpringBootNamesRequiredVersion(String version) {
		try (MockedStatic<SpringBootVersion> boot = mockStatic(SpringBootVersion.class)) {
			boot.when(SpringBootVersion::getVersion).thenReturn(version);
			assertThatIllegalStateException()
				.isThrownBy(() -> new SpringApplicationBuilder(Object.class).web(WebApplicationType.NONE).run())
				.withMessageContainingAll("requires Spring Boot 4", version);
		}
	}

}
