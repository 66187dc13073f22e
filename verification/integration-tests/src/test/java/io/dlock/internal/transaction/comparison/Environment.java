package io.dlock.internal.transaction.comparison;

import io.dlock.internal.transaction.comparison.Step.Manager;

/**
 * Where a program runs.
 *
 * @param database {@code postgres} or {@code mysql}
 * @param store the value of {@code dlock.store}
 * @param jpa whether the first transaction manager is that of JPA
 */
record Environment(String database, String store, boolean jpa) {

	/** Returns whether a lock that follows a statement is refused. */
	boolean refusesLateLocks(Manager manager) {
		return this.database.equals("mysql") && !refusesStaleSnapshots(manager);
	}

	/** Returns whether the store's fence table may refuse the commit instead. */
	boolean refusesStaleSnapshots(Manager manager) {
		return this.database.equals("mysql") && this.store.equals("jdbc") && manager == Manager.FIRST;
	}

}
