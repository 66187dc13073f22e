package io.dlock.internal.diagnostics;

import java.util.Map;

import io.dlock.internal.aop.PropertyLookup;

import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.context.properties.source.InvalidConfigurationPropertyValueException;

/**
 * Fails startup if a duration property is a number that may be meant as seconds. Spring
 * Boot reads it as milliseconds, so {@code dlock.ttl=120} would be a lease of 120 ms. The
 * bound properties no longer show whether a value had a unit.
 */
public final class DurationUnitValidator implements BeanFactoryPostProcessor {

	private static final long WEEK = 7 * 24 * 60 * 60;

	/** The largest number of seconds that is plausible for each duration property. */
	private static final Map<String, Long> MAX_SECONDS = Map.of("dlock.ttl", WEEK, "dlock.wait-timeout", WEEK,
			"dlock.jdbc.connection-lifetime", WEEK, "dlock.connect-timeout", 120L, "dlock.command-timeout", 120L,
			"dlock.replicas.ack-timeout", 30L);

	@Override
	public void postProcessBeanFactory(ConfigurableListableBeanFactory beanFactory) {
		PropertyLookup properties = new PropertyLookup(beanFactory);
		MAX_SECONDS.forEach((name, maxSeconds) -> {
			String value = properties.get(name, String.class);
			if (value != null && value.matches("\\+?\\d{1,18}") && mayBeSeconds(Long.parseLong(value), maxSeconds)) {
				throw new InvalidConfigurationPropertyValueException(name, value,
						"A number without a unit means milliseconds. Write %1$ss for seconds, or %1$sms for milliseconds."
							.formatted(value));
			}
		});
	}

	/**
	 * From 1000, only whole minutes such as 3600 count, unless they are round like 3000.
	 */
	private static boolean mayBeSeconds(long number, long maxSeconds) {
		return number > 0 && number <= maxSeconds && (number < 1000 || (number % 60 == 0 && number % 500 != 0));
	}

}
