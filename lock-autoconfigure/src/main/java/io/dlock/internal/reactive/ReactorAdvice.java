package io.dlock.internal.reactive;

import java.util.List;
import java.util.function.Predicate;

import io.dlock.DistributedLock;
import io.dlock.LockKind;
import io.dlock.internal.aop.LockAttribute;
import io.dlock.internal.aop.LockInterceptor;
import io.dlock.internal.aop.ReactiveAdvice;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Flux;

/**
 * {@link ReactiveAdvice} for every type that Spring can adapt to Reactor. Nothing happens
 * before a subscription, and each subscription resolves the keys again.
 */
public final class ReactorAdvice implements ReactiveAdvice {

	@Override
	public Object lock(LockInterceptor interceptor, LockAttribute attribute, MethodInvocation invocation) {
		ReactiveInvocation call = new ReactiveInvocation(invocation);
		if (!attribute.isWithLock()) {
			return call.toReturnValue(new ReactiveJobCall(interceptor, attribute, invocation, call).toFlux());
		}
		return call.toReturnValue(Flux.defer(() -> {
			List<String> keys = attribute.resolveKeys(invocation.getArguments());
			List<DistributedLock> locks = interceptor.obtainLocks(attribute, keys, LockKind.LOCK);
			return LockedSubscription.acquiring(locks, attribute.waitTimeout(), call.isStream(), (enclosing, leases,
					context) -> call.toWork(interceptor.createInvocation(attribute, enclosing, leases, null), context));
		}));
	}

	@Override
	public @Nullable Object joinTransaction(MethodInvocation invocation) throws Throwable {
		return new ReactiveInvocation(invocation).joinTransaction();
	}

	@Override
	public Object proceedIfPermitted(MethodInvocation invocation, MethodInterceptor check,
			Predicate<Throwable> permitted) {
		ReactiveInvocation call = new ReactiveInvocation(invocation);
		return call
			.toReturnValue(Flux.defer(() -> call.apply(check)).onErrorResume(permitted, (signal) -> call.proceed()));
	}

	@Override
	public void subscribe(LockAttribute job) {
		ReactiveJobCall.invokeAndSubscribe(job);
	}

}
