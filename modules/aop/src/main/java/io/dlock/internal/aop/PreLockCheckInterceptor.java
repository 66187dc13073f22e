package io.dlock.internal.aop;

import java.util.List;
import java.util.function.Predicate;
import java.util.function.Supplier;

import org.aopalliance.aop.Advice;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;

import org.springframework.aop.ProxyMethodInvocation;
import org.springframework.aop.framework.ReflectiveMethodInvocation;
import org.springframework.validation.beanvalidation.MethodValidationInterceptor;

/**
 * Applies security or validation advice before the lock is acquired, so that a call that
 * will be rejected does not wait for the lock. The advice also stays in its original
 * position and runs a second time, because a rejected result must roll back the
 * transaction.
 *
 * @param exempt identifies the calls that are not checked early
 */
record PreLockCheckInterceptor(MethodInterceptor advice, Predicate<MethodInvocation> exempt,
		Supplier<ReactiveAdvice> reactiveAdvice) implements MethodInterceptor {

	/** Whether the advice only accepts or rejects a call, and can safely run twice. */
	static boolean isCheck(Advice advice) {
		return advice instanceof MethodValidationInterceptor || isSecurity(advice);
	}

	static boolean isSecurity(Advice advice) {
		return advice.getClass().getName().startsWith("org.springframework.security.");
	}

	@Override
	public @Nullable Object invoke(MethodInvocation invocation) throws Throwable {
		if (isSecurity(this.advice) && ReactiveMethods.isReactive(invocation)) {
			// Reactive security decides on subscription.
			return this.reactiveAdvice.get()
				.proceedIfPermitted(invocation, this::check, CallPermittedException.class::isInstance);
		}
		try {
			return check(invocation);
		}
		catch (CallPermittedException ex) {
			return invocation.proceed();
		}
	}

	/** Advice that rejects the call throws an exception or returns a fallback. */
	private @Nullable Object check(MethodInvocation invocation) throws Throwable {
		if (this.exempt.test(invocation)) {
			throw new CallPermittedException();
		}
		return this.advice.invoke(new DryRunInvocation((ProxyMethodInvocation) invocation));
	}

	/** A copy of an invocation that aborts instead of invoking the target method. */
	private static final class DryRunInvocation extends ReflectiveMethodInvocation {

		DryRunInvocation(ProxyMethodInvocation original) {
			super(original.getProxy(), original.getThis(), original.getMethod(), original.getArguments().clone(), null,
					List.of());
		}

		@Override
		protected Object invokeJoinpoint() {
			throw new CallPermittedException();
		}

	}

	/** Signals that the advice let a dry run reach the target method. */
	private static final class CallPermittedException extends RuntimeException {

		CallPermittedException() {
			super(null, null, false, false);
		}

	}

}
