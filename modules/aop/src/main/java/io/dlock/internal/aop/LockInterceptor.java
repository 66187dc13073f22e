package io.dlock.internal.aop;

import org.aopalliance.intercept.MethodInterceptor;

import org.springframework.aop.Pointcut;

/**
 * Acquires the locks of the methods that have one kind of lock annotation, and runs each
 * call as a {@link LockedInvocation}.
 */
public interface LockInterceptor extends MethodInterceptor {

	/** Returns the pointcut that matches the annotated methods. */
	Pointcut pointcut();

}
