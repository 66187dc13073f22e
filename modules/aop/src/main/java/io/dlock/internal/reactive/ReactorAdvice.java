package io.dlock.internal.reactive;

import java.util.function.Predicate;

import io.dlock.annotation.WithLock;
import io.dlock.internal.aop.AdmissionAttribute;
import io.dlock.internal.aop.AdmissionInterceptor;
import io.dlock.internal.aop.CompletedTransactionWarning;
import io.dlock.internal.aop.ReactiveAdvice;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Flux;

/**
 * The advice for every type that Spring can adapt to Reactor. Nothing happens before a
 * subscription, and each subscription resolves the keys again.
 */
public final class ReactorAdvice implements ReactiveAdvice {

	private final CompletedTransactionWarning completedTransactionWarning = new CompletedTransactionWarning();

	@Override
	public Object lock(AdmissionInterceptor interceptor, AdmissionAttribute attribute, MethodInvocation invocation) {
		ReactiveCall call = new ReactiveCall(invocation);
		LockedWork.Factory<Object> factory = (enclosing, admission, context) -> call
			.toWork(interceptor.createInvocation(attribute, enclosing, admission), context);
		return call.toReturnValue(Flux.deferContextual((context) -> {
			if (attribute.annotationType() == WithLock.class && SubscriberContext.isInCompletedTransaction(context)) {
				this.completedTransactionWarning.report(invocation);
			}
			return LockedSubscription.acquiring(interceptor.createRequest(attribute, invocation),
					call::transactionManager, call.isStream(), factory);
		}));
	}

	@Override
	public @Nullable Object joinTransaction(MethodInvocation invocation) throws Throwable {
		return new ReactiveCall(invocation).joinTransaction();
	}

	@Override
	public Object proceedIfPermitted(MethodInvocation invocation, MethodInterceptor check,
			Predicate<Throwable> permitted) {
		ReactiveCall call = new ReactiveCall(invocation);
		return call
			.toReturnValue(Flux.defer(() -> call.apply(check)).onErrorResume(permitted, (signal) -> call.proceed()));
	}

}
