package io.dlock.internal.transaction;

/** What happens to a lock that is younger than the snapshot of its transaction. */
public enum LateLockPolicy {

	/** The lock and its transaction fail. */
	REJECT,

	/** Each site is logged once, and the transaction proceeds. */
	LOG

}
