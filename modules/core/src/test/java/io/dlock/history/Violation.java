package io.dlock.history;

/**
 * A violation of a {@link Rule}, with a description of the evidence.
 */
public record Violation(Rule rule, String description) {

	@Override
	public String toString() {
		return this.rule + ": " + this.description;
	}

}
