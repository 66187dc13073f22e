package io.dlock.benchmarks;

import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.function.Supplier;

import io.dlock.LockRegistry;

import org.springframework.boot.SpringBootConfiguration;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.ConfigurableApplicationContext;

/**
 * The running servers of a lock store.
 */
interface Deployment extends AutoCloseable {

	/** The default TTL of dlock, which the other libraries also use. */
	Duration TTL = Duration.ofSeconds(10);

	/** The name of the cheapest possible lock, which neither waits nor renews. */
	String BARE = "Bare round trips";

	/** Returns the properties that make dlock use this store. */
	Map<String, Object> properties();

	/**
	 * Returns the other libraries for this store by name, starting with {@link #BARE}.
	 */
	Map<String, Supplier<LockClient>> peers();

	/** Turns the network delay on or off. A warm-up is more effective without it. */
	void setDelayEnabled(boolean enabled);

	/** Returns the number of requests that have passed the network delay. */
	long requests();

	/** Returns the CPU time that the store has used, or NaN if it is not known. */
	double cpuSeconds() throws IOException;

	@Override
	void close();

	default ConfigurableApplicationContext startDlock() {
		return new ApplicationBuilder(EmptyApplication.class).with(properties()).start();
	}

	/** Starts an application with additional properties, and returns its locks. */
	default LockClient connectDlock(Map<String, Object> settings) {
		ConfigurableApplicationContext context = new ApplicationBuilder(EmptyApplication.class).with(properties())
			.with(settings)
			.start();
		return new LockClient(context.getBean(LockRegistry.class)::obtain, context::close);
	}

	@SpringBootConfiguration(proxyBeanMethods = false)
	@EnableAutoConfiguration
	class EmptyApplication {

	}

}
