package io.dlock.internal.actuate;

import java.util.concurrent.CountDownLatch;

import io.dlock.annotation.SingletonJob;

import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.security.crypto.password.NoOpPasswordEncoder;
import org.springframework.security.crypto.password.PasswordEncoder;

/**
 * Application with jobs for the tests of the endpoint and the dashboard. It uses Spring
 * Boot's default security, which includes CSRF protection.
 */
@Configuration(proxyBeanMethods = false)
@EnableAutoConfiguration
@EnableScheduling
class EndpointTestApplication {

	/** A schedule that practically never fires. */
	static final String LEAP_DAY = "0 0 2 29 2 *";

	/** Jackson settings of an application, which must not affect the endpoint. */
	static String[] jacksonProperties() {
		return new String[] { "spring.jackson.property-naming-strategy=SNAKE_CASE",
				"spring.jackson.default-property-inclusion=non_empty",
				"spring.jackson.datatype.datetime.write-dates-as-timestamps=true",
				"spring.jackson.datatype.datetime.write-durations-as-timestamps=true" };
	}

	/** The default would spend a tenth of a second on bcrypt in each request. */
	@Bean
	@SuppressWarnings("deprecation") // Deprecated only as a warning against real use.
	static PasswordEncoder passwordEncoder() {
		return NoOpPasswordEncoder.getInstance();
	}

	@Bean
	Jobs jobs() {
		return new Jobs();
	}

	static class Jobs {

		@Scheduled(cron = LEAP_DAY)
		@SingletonJob
		public void nightly() {
		}

		@Scheduled(cron = LEAP_DAY)
		@SingletonJob(key = "exports/{eu}.csv", name = "exports/{eu}.csv")
		public void export() {
		}

		@Scheduled(cron = LEAP_DAY)
		@SingletonJob(maxRetries = 3)
		public void endless() throws InterruptedException {
			new CountDownLatch(1).await();
		}

		@Scheduled(cron = "-")
		@SingletonJob
		public void disabled() {
		}

		@Scheduled(cron = LEAP_DAY)
		@SingletonJob(key = "#{{:}['missing']}")
		public void invalidKey() {
		}

		@Scheduled(fixedRateString = "24h")
		public void unprotected() {
		}

	}

}
