package io.dlock.internal.aop;

import java.util.List;

import org.aopalliance.aop.Advice;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;

import org.springframework.aop.ProxyMethodInvocation;
import org.springframework.aop.framework.ReflectiveMethodInvocation;
import org.springframework.cache.interceptor.CacheInterceptor;

/**
 * Decorates advice outside the lock of a reactive method, so that every subscription
 * passes through the lock.
 * <p>
 * Advice such as Spring Security's proceeds on subscription, always with the same
 * invocation. An invocation continues where it last stopped, however, so the second
 * subscription, as made by {@code retry()}, would skip the lock.
 */
record RepeatableAdvice(MethodInterceptor advice) implements MethodInterceptor {

	/** Aspects, Spring's other advice and dlock's own advice are already repeatable. */
	@SuppressWarnings("ReferenceEquality") // Packages differ by class loader.
	static boolean isRequiredFor(Advice advice) {
		Class<?> type = advice.getClass();
		boolean thirdParty = !type.getName().startsWith("org.springframework.") && !(advice instanceof LockInterceptor)
				&& type.getPackage() != RepeatableAdvice.class.getPackage();
		return advice instanceof MethodInterceptor
				&& (thirdParty || advice instanceof CacheInterceptor || PreLockCheckInterceptor.isSecurity(advice));
	}

	@Override
	public @Nullable Object invoke(MethodInvocation invocation) throws Throwable {
		boolean reactive = ReactiveMethods.isReactive(invocation);
		return this.advice.invoke(reactive ? new RepeatableInvocation((ProxyMethodInvocation) invocation) : invocation);
	}

	/** Proceeds with a new copy of the original invocation each time. */
	private static final class RepeatableInvocation extends ReflectiveMethodInvocation {

		private final ProxyMethodInvocation original;

		RepeatableInvocation(ProxyMethodInvocation original) {
			super(original.getProxy(), original.getThis(), original.getMethod(), original.getArguments(), null,
					List.of());
			this.original = original;
		}

		@Override
		public @Nullable Object getUserAttribute(String key) {
			return this.original.getUserAttribute(key);
		}

		@Override
		public void setUserAttribute(String key, @Nullable Object value) {
			this.original.setUserAttribute(key, value);
		}

		@Override
		protected @Nullable Object invokeJoinpoint() throws Throwable {
			return this.original.invocableClone(getArguments()).proceed();
		}

	}

}
