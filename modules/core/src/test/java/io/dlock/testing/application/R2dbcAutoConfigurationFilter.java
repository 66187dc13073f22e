package io.dlock.testing.application;

import org.jspecify.annotations.Nullable;

import org.springframework.boot.autoconfigure.AutoConfigurationImportFilter;
import org.springframework.boot.autoconfigure.AutoConfigurationMetadata;

/**
 * Prevents Spring Boot 3.5 from replacing the {@code DataSource} of a test application
 * with a {@code ConnectionFactory} because an R2DBC driver is on the shared classpath.
 * Setting {@code spring.autoconfigure.exclude} is not enough, because tests override it.
 */
class R2dbcAutoConfigurationFilter implements AutoConfigurationImportFilter {

	private static final String EXCLUDED = "org.springframework.boot.autoconfigure.r2dbc.R2dbcAutoConfiguration";

	@Override
	public boolean[] match(@Nullable String[] classNames, AutoConfigurationMetadata metadata) {
		boolean[] matches = new boolean[classNames.length];
		for (int i = 0; i < classNames.length; i++) {
			matches[i] = !EXCLUDED.equals(classNames[i]);
		}
		return matches;
	}

}
