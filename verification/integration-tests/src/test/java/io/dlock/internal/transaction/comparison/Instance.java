package io.dlock.internal.transaction.comparison;

import java.util.List;
import java.util.function.Consumer;

import io.dlock.LockRegistry;
import io.dlock.internal.transaction.comparison.Step.Api;
import io.dlock.internal.transaction.comparison.Step.Manager;
import io.dlock.internal.transaction.comparison.Step.Phase;
import io.dlock.internal.transaction.comparison.Step.Transaction;

import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;

/**
 * An application with two databases and a transaction manager for each {@link Manager}.
 * It has dlock's defaults, unless it is the control. Each method blocks until its work
 * has ended.
 */
abstract class Instance implements AutoCloseable {

	final ConfigurableApplicationContext context;

	Instance(Class<?> configuration, List<String> properties) {
		this.context = new SpringApplicationBuilder(configuration).web(WebApplicationType.NONE)
			.registerShutdownHook(false)
			.properties("spring.application.name=shop", "spring.main.banner-mode=off",
					// Spring logs each exception of a listener.
					"logging.level.org.springframework.transaction=off")
			.properties(properties.toArray(String[]::new))
			.run();
	}

	LockRegistry locks() {
		return this.context.getBean(LockRegistry.class);
	}

	abstract void update(Manager database, String sql);

	/** Returns the first column of each row. */
	abstract List<String> query(Manager database, String sql);

	abstract int connectionsInUse(Manager database);

	abstract void transact(Transaction transaction, Runnable body);

	/** Calls an annotated method, which in the control has only its transaction. */
	abstract void call(List<String> keys, Transaction transaction, Runnable body);

	/** Runs a body under dlock's locks. */
	abstract void lock(Api api, List<String> keys, Runnable body);

	/**
	 * Tells a callback about each phase of the current transaction.
	 * @return false if there is no transaction
	 */
	abstract boolean synchronize(int order, Consumer<Phase> callback);

	@Override
	public void close() {
		this.context.close();
	}

}
