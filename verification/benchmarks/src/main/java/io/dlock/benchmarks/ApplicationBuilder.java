package io.dlock.benchmarks;

import java.util.HashMap;
import java.util.Map;

import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.hibernate.autoconfigure.HibernateJpaAutoConfiguration;
import org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.io.DefaultResourceLoader;

/**
 * Starts a Spring Boot application, which has a {@code DataSource} only if it has a URL
 * and uses JPA only on request.
 */
final class ApplicationBuilder {

	private final Class<?> source;

	private final Map<String, Object> properties = new HashMap<>();

	private boolean jpa;

	ApplicationBuilder(Class<?> source) {
		this.source = source;
	}

	/** Adds properties, which override those that were added earlier. */
	ApplicationBuilder with(Map<String, Object> properties) {
		this.properties.putAll(properties);
		return this;
	}

	ApplicationBuilder withJpa(boolean jpa) {
		this.jpa = jpa;
		return this;
	}

	ConfigurableApplicationContext start() {
		Class<?> excluded = this.properties.containsKey("spring.datasource.url") ? HibernateJpaAutoConfiguration.class
				: DataSourceAutoConfiguration.class;
		return new SpringApplicationBuilder(new DefaultResourceLoader(this.source.getClassLoader()), this.source)
			.web(WebApplicationType.NONE)
			.properties(this.properties)
			.run("--spring.main.banner-mode=off", "--spring.data.jpa.repositories.enabled=false",
					"--spring.autoconfigure.exclude=" + (this.jpa ? "" : excluded.getName()));
	}

}
