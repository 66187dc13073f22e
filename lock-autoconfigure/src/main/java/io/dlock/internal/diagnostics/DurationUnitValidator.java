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

	private static final PlausibleSeconds PERIOD = new PlausibleSeconds(999, 7 * 24 * 60 * 60);

	private static final PlausibleSeconds TIMEOUT = new PlausibleSeconds(120, 600);

	private static final Map<String, PlausibleSeconds> DURATIONS = Map.of("dlock.ttl", PERIOD, "dlock.wait-timeout",
			PERIOD, "dlock.jdbc.connection-lifetime", PERIOD, "dlock.connect-timeout", TIMEOUT, "dlock.command-timeout",
			TIMEOUT, "dlock.replicas.ack-timeout", new PlausibleSeconds(30, 0));

	@Override
	public void postProcessBeanFactory(ConfigurableListableBeanFactory beanFactory) {
		PropertyLookup properties = new PropertyLookup(beanFactory);
		DURATIONS.forEach((name, seconds) -> {
			String value = properties.get(name, String.class);
			if (value != null && value.matches("\\+?\\d{1,18}") && seconds.contains(Long.parseLong(value))) {
				throw new InvalidConfigurationPropertyValueException(name, value,
						"A number without a unit means milliseconds. Write %1$ss for seconds, or %1$sms for milliseconds."
							.formatted(value));
			}
		});
	}

	/**
	 * The numbers that someone may write for a property while thinking of seconds.
	 *
	 * @param max the limit for any number
	 * @param maxWholeMinutes the limit for a number such as 3600. A round one such as
	 * 3000 counts as milliseconds
	 */
	private record PlausibleSeconds(long max, long maxWholeMinutes) {

		boolean contains(long number) {
			boolean wholeMinutes = number % 60 == 0 && number % 500 != 0;
			return number > 0 && (number <= this.max || (wholeMinutes && number <= this.maxWholeMinutes));
		}

	}

}
