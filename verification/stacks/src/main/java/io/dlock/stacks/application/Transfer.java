package io.dlock.stacks.application;

import java.util.List;

/**
 * Moves one unit from each source account to the target account, whose ID is the key of
 * the lock.
 *
 * @param beforeCredit runs after the target has been read and the sources have been
 * debited, and before the target is written
 */
public record Transfer(long target, List<Long> sources, Runnable beforeCredit) {

	public Transfer(long target, long source) {
		this(target, List.of(source), () -> {
		});
	}

	public Transfer beforeCredit(Runnable action) {
		return new Transfer(this.target, this.sources, action);
	}

}
