package io.dlock.internal.lifecycle;

/**
 * A step that must complete each time before the store connects.
 */
@FunctionalInterface
public interface StorePrerequisite {

	/** Performs the step. Must be idempotent, and may be called on any thread. */
	void prepare();

	/**
	 * Returns whether the store is still usable after all lifecycle beans have stopped.
	 */
	default boolean lastsUntilDestruction() {
		return true;
	}

}
