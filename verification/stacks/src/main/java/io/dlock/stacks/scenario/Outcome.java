package io.dlock.stacks.scenario;

import java.io.Serializable;
import java.util.List;

/**
 * What the callers have seen in a scenario, and what the database has stored.
 *
 * @param failures the stack traces of the calls that have failed
 * @param expected the balances that follow from the calls that have succeeded
 * @param stored the balances in the database, read without the stack
 */
public record Outcome(List<String> failures, List<Long> expected, List<Long> stored) implements Serializable {

	/** Returns whether each call is stored completely, or has failed and left nothing. */
	public boolean isRight() {
		return this.stored.equals(this.expected);
	}

	/** Returns whether money has neither appeared nor vanished. */
	public boolean isBalanced() {
		return this.stored.stream().mapToLong(Long::longValue).sum() == 0;
	}

	public boolean hasFailures() {
		return !this.failures.isEmpty();
	}

}
