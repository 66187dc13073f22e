package io.dlock.internal.transaction;

import java.time.Duration;
import java.util.List;
import java.util.function.Supplier;

import io.dlock.internal.fence.TransactionFence;

/** Creates the bindings of tests that do not use the auto-configuration. */
public final class TestBindings {

	private TestBindings() {
	}

	/** Returns a binding without revalidation, commit gates or the entity check. */
	public static SpringTransactionBinding create(Supplier<List<TransactionFence>> fences, Duration releaseTimeout) {
		return new SpringTransactionBinding(fences,
				new BindingSettings(releaseTimeout, false, GatePolicy.NEVER, null, false, LateLockPolicy.REJECT));
	}

}
