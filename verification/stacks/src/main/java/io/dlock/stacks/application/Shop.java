package io.dlock.stacks.application;

import java.util.List;

/**
 * The ways in which an application combines a lock with a transaction. The scenarios know
 * only this interface. Each method returns when its transaction has completed.
 */
public interface Shop {

	/** Locks, and then begins the transaction. */
	void lockFirst(Transfer transfer);

	/** Begins the transaction, and locks before any statement. */
	void lockAsFirstStep(Transfer transfer);

	/** Begins the transaction, reads an account, and only then locks. */
	void readInTransaction(long account, Runnable afterRead, Transfer transfer);

	/** Reads an account as a web controller does, and then locks first. */
	void readBeforeTransaction(long account, Runnable afterRead, Transfer transfer);

	/**
	 * Begins the transaction, books a fee with plain SQL, and only then locks. The fee's
	 * target is read both before the fee and under the lock.
	 */
	void writeInTransaction(Transfer fee, Transfer transfer);

	/** Locks for each transfer in one transaction, and skips those that fail. */
	void runBatch(List<Transfer> transfers);

}
