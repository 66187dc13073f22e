package io.dlock.internal.diagnostics;

import org.springframework.boot.SpringBootVersion;
import org.springframework.context.ApplicationContextInitializer;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.util.Assert;

/**
 * Fails startup on a version of Spring Boot that dlock does not support. Every version
 * runs its initializers before it reads an auto-configuration.
 */
class SpringBootVersionCheck implements ApplicationContextInitializer<ConfigurableApplicationContext> {

	@Override
	public void initialize(ConfigurableApplicationContext context) {
		String version = String.valueOf(SpringBootVersion.getVersion());
		Assert.state(!version.matches("[1-3]\\..*"),
				() -> "dlock requires Spring Boot 4, but found " + version + ". Upgrade Spring Boot");
	}

}
