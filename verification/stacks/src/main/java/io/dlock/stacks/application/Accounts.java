package io.dlock.stacks.application;

/**
 * Accesses the table {@code account} through one library.
 */
public interface Accounts {

	long balance(long id);

	void setBalance(long id, long balance);

	/** Adds to a balance with one SQL statement, which bypasses any loaded entity. */
	void add(long id, long amount);

	/** Runs work with the resources that the library binds to a web request. */
	default void inRequest(Runnable work) {
		work.run();
	}

}
