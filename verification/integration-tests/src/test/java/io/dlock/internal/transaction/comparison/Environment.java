package io.dlock.internal.transaction.comparison;

import java.util.List;
import java.util.function.Consumer;

import io.dlock.internal.transaction.comparison.Step.Manager;
import io.dlock.internal.transaction.comparison.Step.Transaction;

import org.springframework.transaction.annotation.Isolation;

/**
 * Where a program runs.
 *
 * @param database {@code postgres} or {@code mysql}
 * @param store the value of {@code dlock.store}
 * @param api {@code JDBC}, {@code R2DBC}, or {@code JPA} for the first manager
 * @param routers the wrappers of a {@link RecordingRouter} for each database, or empty
 * strings for plain pools
 * @param loseLock deletes the lock of a key from the store
 */
record Environment(String database, String store, String api, List<String> routers, Consumer<String> loseLock) {

	boolean isReactive() {
		return this.api.equals("R2DBC");
	}

	Instance start(List<String> properties) {
		return isReactive() ? new ReactiveInstance(properties) : new BlockingInstance(properties);
	}

	/** Returns whether a lock that follows a statement is refused. */
	boolean refusesLateLocks(Transaction transaction) {
		return this.database.equals("mysql") && transaction.isolation() == Isolation.DEFAULT && !transaction.readOnly();
	}

	/** PostgreSQL cannot update a fence row that has changed since the snapshot. */
	boolean refusesStaleSnapshots(Transaction transaction) {
		return this.database.equals("postgres") && this.store.equals("jdbc") && this.routers.getFirst().isEmpty()
				&& transaction.manager() == Manager.FIRST && transaction.isolation() == Isolation.REPEATABLE_READ;
	}

	@Override
	public String toString() {
		return String.join(" ", this.database, this.store, this.api, String.join(" ", this.routers)).strip();
	}

}
