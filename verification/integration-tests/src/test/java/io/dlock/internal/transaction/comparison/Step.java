package io.dlock.internal.transaction.comparison;

import java.util.List;

import org.springframework.transaction.annotation.Isolation;
import org.springframework.transaction.annotation.Propagation;

/**
 * One statement of a generated {@link Program}. No step waits for a row of the other
 * thread or depends on its timing, so a program has a single correct result.
 */
sealed interface Step {

	/** Counts the rows that the thread has written to a database. */
	record Read(Manager database) implements Step {
	}

	/** Inserts a row that identifies this step. */
	record Write(Manager database) implements Step {
	}

	/** Has an effect that no rollback undoes. */
	record Mail() implements Step {
	}

	/** Throws an exception. */
	record Fail() implements Step {
	}

	/**
	 * Locks a key, and then reads and increments its balance in a new transaction. This
	 * is correct only if the lock excludes the other thread.
	 */
	record Deposit(String key) implements Step {
	}

	/**
	 * A deposit whose lock the store loses unnoticed, after which another instance
	 * commits under it. The deposit must not commit.
	 */
	record OvertakenDeposit(boolean repeatableRead) implements Step {
	}

	/** Runs other steps within a construct. */
	record Block(Construct construct, List<Step> body) implements Step {
	}

	/** What surrounds the body of a {@link Block}. */
	sealed interface Construct {

	}

	/** Catches any exception, and continues. */
	record Catch() implements Construct {
	}

	record Transaction(Manager manager, Propagation propagation, Isolation isolation,
			boolean readOnly) implements Construct {

		Transaction(Manager manager, Propagation propagation) {
			this(manager, propagation, Isolation.DEFAULT, false);
		}

	}

	/** Locks a key, runs the body in one scope, and then unlocks in a nested scope. */
	record UnlockInside(String key, Transaction outer, Transaction inner) implements Construct {
	}

	/** Holds locks, whose keys are sorted. */
	record Lock(Api api, List<String> keys) implements Construct {
	}

	/** A method with both {@code @WithLock} and {@code @Transactional}. */
	record LockedTransaction(List<String> keys, Transaction transaction) implements Construct {
	}

	/** Postpones the body, or runs it immediately if there is no transaction. */
	record Postpone(Phase phase) implements Construct {
	}

	/** A transaction manager. The first two have a database each. */
	enum Manager {

		/** Its database also holds the locks of the JDBC store. */
		FIRST,

		SECOND,

		/** The default manager of a Spring Batch step. */
		RESOURCELESS

	}

	enum Api {

		ANNOTATION, CALLBACK, LOCK, ACQUIRE_AND_RUN, ACQUIRE_ASYNC_AND_RUN, NOT_UNTIL_COMMIT,

		/** Is not reentrant, because the lease rather than the thread owns the lock. */
		ACQUIRE

	}

	enum Phase {

		BEFORE_COMMIT,

		/** Its exception reaches the caller of the transaction. */
		AFTER_COMMIT_CALLBACK,

		/** Spring only logs the exception of a listener. */
		AFTER_COMMIT_LISTENER,

		AFTER_ROLLBACK_LISTENER

	}

}
