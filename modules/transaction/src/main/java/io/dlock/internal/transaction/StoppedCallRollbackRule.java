package io.dlock.internal.transaction;

import io.dlock.LockLostException;
import io.dlock.internal.core.InterruptibleCall;

import org.springframework.transaction.interceptor.RollbackRuleAttribute;

/**
 * Rolls a transaction back if it ends with a checked exception after dlock has stopped a
 * call around it or inside it. Spring would commit the unfinished work, because
 * {@link InterruptedException} is checked, and a permit or a worker can be stopped
 * without a lost lease that would prevent the commit.
 * <p>
 * A method that returns normally still commits, because its remote calls may have
 * succeeded. This class is thread-safe.
 */
@SuppressWarnings("serial")
final class StoppedCallRollbackRule extends RollbackRuleAttribute {

	/** Any matching rule of the application is closer, and so takes precedence. */
	private static final int DEPTH = Integer.MAX_VALUE - 1;

	private static final int NO_MATCH = -1;

	StoppedCallRollbackRule() {
		super(LockLostException.class); // Only displayed, as getDepth is overridden.
	}

	@Override
	public int getDepth(Throwable failure) {
		boolean rollsBackAnyway = failure instanceof RuntimeException || failure instanceof Error;
		return (!rollsBackAnyway && (InterruptibleCall.isCurrentThreadStopped() || enclosesStoppedCall())) ? DEPTH
				: NO_MATCH;
	}

	private static boolean enclosesStoppedCall() {
		TransactionState state = (InterruptibleCall.stoppedCallCount() != 0) ? TransactionState.findRegistered() : null;
		return state != null && state.enclosesStoppedCall();
	}

}
