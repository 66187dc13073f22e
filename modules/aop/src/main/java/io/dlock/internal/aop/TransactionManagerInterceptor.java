package io.dlock.internal.aop;

import java.util.function.Supplier;

import io.dlock.internal.core.InternalRegistry;
import io.dlock.internal.core.TransactionBinding;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;

/**
 * Tells the {@link TransactionBinding} which transaction manager a locked method uses, so
 * that its lock does not join the caller's transaction on another resource. It precedes
 * all of the method's locks.
 */
record TransactionManagerInterceptor(Supplier<InternalRegistry> registry) implements MethodInterceptor {

	@Override
	public @Nullable Object invoke(MethodInvocation invocation) throws Throwable {
		TransactionBinding binding = this.registry.get().transactionBinding();
		if (!binding.isActive()) {
			return invocation.proceed();
		}
		Runnable end = binding.declareManager(TransactionDetector.findManager(invocation));
		try {
			return invocation.proceed();
		}
		finally {
			end.run();
		}
	}

}
