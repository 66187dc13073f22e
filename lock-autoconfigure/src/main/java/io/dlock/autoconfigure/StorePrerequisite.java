package io.dlock.autoconfigure;

/**
 * A step that must complete each time before the store connects.
 */
@FunctionalInterface
interface StorePrerequisite {

	/** Performs the step. Must be idempotent, and may be called on any thread. */
	void prepare();

	/**
	 * Returns whether the store is still usable after all lifecycle beans have stopped.
	 */
	default boolean lastsUntilDestruction() {
		return true;
	}

}
