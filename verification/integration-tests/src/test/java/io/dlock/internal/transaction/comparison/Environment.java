package io.dlock.internal.transaction.comparison;

import java.util.List;

import io.dlock.internal.transaction.comparison.Step.Manager;

/**
 * Where a program runs.
 *
 * @param database {@code postgres} or {@code mysql}
 * @param store the value of {@code dlock.store}
 * @param api {@code JDBC}, {@code R2DBC}, or {@code JPA} for the first manager
 */
record Environment(String database, String store, String api) {

	boolean isReactive() {
		return this.api.equals("R2DBC");
	}

	Instance start(List<String> properties) {
		return isReactive() ? new ReactiveInstance(properties) : new BlockingInstance(properties);
	}

	/** Returns whether a lock that follows a statement is refused. */
	boolean refusesLateLocks(Manager manager) {
		return this.database.equals("mysql") && !refusesStaleSnapshots(manager);
	}

	/** Returns whether the store's fence table may refuse the commit instead. */
	boolean refusesStaleSnapshots(Manager manager) {
		return this.database.equals("mysql") && this.store.equals("jdbc") && manager == Manager.FIRST;
	}

}
