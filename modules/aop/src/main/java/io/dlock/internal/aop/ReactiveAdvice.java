package io.dlock.internal.aop;

import java.util.function.Predicate;

import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;

/**
 * The advice for {@linkplain ReactiveMethods reactive methods}. Its implementation needs
 * Reactor, and is only loaded if the application has such a method.
 */
public interface ReactiveAdvice {

	/**
	 * Returns a result that acquires the locks or the permit and proceeds for each
	 * subscription.
	 */
	Object lock(AdmissionInterceptor interceptor, AdmissionAttribute attribute, MethodInvocation invocation);

	/**
	 * Proceeds as the innermost advice of a locked method, which runs inside the method's
	 * own transaction.
	 */
	@Nullable Object joinTransaction(MethodInvocation invocation) throws Throwable;

	/**
	 * Returns a result that runs a check for each subscription, and has the outcome of
	 * that check unless the call is permitted.
	 * @param check returns a value of the type that the advice of the method returns
	 * @param permitted identifies the failure of the check that permits the call
	 */
	Object proceedIfPermitted(MethodInvocation invocation, MethodInterceptor check, Predicate<Throwable> permitted);

}
