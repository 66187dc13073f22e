package io.dlock.stacks.application;

import java.util.List;
import java.util.function.Consumer;

/**
 * Processes items in one transaction, and skips those that fail.
 */
public interface Batch {

	/** Throws an exception if the batch as a whole fails. */
	void run(List<Transfer> items, Consumer<Transfer> processor);

}
