package io.dlock.internal.transaction;

import org.springframework.transaction.interceptor.TransactionAspectSupport;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Where work runs in relation to an enclosing transaction.
 */
enum Position {

	OUTERMOST, INNER, BEFORE_COMMIT, BEFORE_COMPLETION, AFTER_COMMIT, AFTER_COMPLETION, AFTER_ROLLBACK;

	boolean followsCompletion() {
		return this == AFTER_COMMIT || this == AFTER_COMPLETION || this == AFTER_ROLLBACK;
	}

	/** Whether Spring only logs an exception. */
	boolean swallowsFailure() {
		return this == BEFORE_COMPLETION || this == AFTER_COMPLETION || this == AFTER_ROLLBACK;
	}

	/** Runs the work when the current transaction reaches this position. */
	void run(Runnable work) {
		if (this == OUTERMOST || this == INNER) {
			work.run();
			return;
		}
		if (this == AFTER_ROLLBACK) {
			TransactionAspectSupport.currentTransactionStatus().setRollbackOnly();
		}
		TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {

			@Override
			public void beforeCommit(boolean readOnly) {
				reach(BEFORE_COMMIT);
			}

			@Override
			public void beforeCompletion() {
				reach(BEFORE_COMPLETION);
			}

			@Override
			public void afterCommit() {
				reach(AFTER_COMMIT);
			}

			@Override
			public void afterCompletion(int status) {
				reach((status == STATUS_COMMITTED) ? AFTER_COMPLETION : AFTER_ROLLBACK);
			}

			private void reach(Position position) {
				if (position == Position.this) {
					work.run();
				}
			}

		});
	}

}
