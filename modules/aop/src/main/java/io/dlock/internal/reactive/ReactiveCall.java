package io.dlock.internal.reactive;

import java.lang.reflect.Method;
import java.util.Objects;

import io.dlock.internal.aop.LockedInvocation;
import io.dlock.internal.aop.ReactiveMethods;
import io.dlock.internal.aop.TransactionDetector;
import io.dlock.internal.core.CallContext;
import io.micrometer.observation.Observation;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.util.context.ContextView;

import org.springframework.aop.ProxyMethodInvocation;
import org.springframework.aop.interceptor.ExposeInvocationInterceptor;
import org.springframework.core.KotlinDetector;
import org.springframework.core.MethodParameter;
import org.springframework.core.ReactiveAdapter;
import org.springframework.core.ReactiveAdapterRegistry;

/**
 * An intercepted call of a reactive method. It proceeds once for each subscription, and
 * converts between the method's return type and a publisher.
 */
public final class ReactiveCall {

	/** The key under which Micrometer and Spring look for the current observation. */
	private static final String OBSERVATION_KEY = "micrometer.observation";

	/** The method towards which this thread is proceeding from its lock, if any. */
	private static final ThreadLocal<@Nullable Method> proceeding = new ThreadLocal<>();

	private final ProxyMethodInvocation invocation;

	private final ReactiveAdapter adapter;

	public ReactiveCall(MethodInvocation invocation) {
		this.invocation = (ProxyMethodInvocation) invocation;
		this.adapter = adapterFor(ReactiveMethods.targetMethod(invocation));
	}

	/** Returns the adapter for the value that the advice of a method returns. */
	private static ReactiveAdapter adapterFor(Method method) {
		Class<?> type = method.getReturnType();
		if (KotlinDetector.isSuspendingFunction(method)) {
			type = ReactiveMethods.isFlow(new MethodParameter(method, -1).getParameterType()) ? Flux.class : Mono.class;
		}
		return Objects.requireNonNull(ReactiveAdapterRegistry.getSharedInstance().getAdapter(type));
	}

	public boolean isStream() {
		return this.adapter.isMultiValue();
	}

	/** Returns the manager that the method declares, if it is known. */
	public @Nullable Object transactionManager() {
		return TransactionDetector.findManager(this.invocation);
	}

	public Object toReturnValue(Flux<Object> result) {
		return this.adapter.fromPublisher(isStream() ? result : result.singleOrEmpty());
	}

	/** Returns the work that invokes the method under the locks of an invocation. */
	public LockedWork<Object> toWork(LockedInvocation locked, ContextView subscriberContext) {
		Flux<Object> work = Flux.defer(() -> {
			Observation observation = locked.startAsync(subscriberContext.getOrDefault(OBSERVATION_KEY, null));
			return Flux.defer(() -> proceedFromLock(locked.context()))
				.contextWrite((context) -> observation.isNoop() ? context : context.put(OBSERVATION_KEY, observation));
		});
		return new LockedWork<>(locked.context(), work, locked::finishAsync);
	}

	private Publisher<Object> proceedFromLock(CallContext call) {
		proceeding.set(this.invocation.getMethod());
		try {
			return SubscriberContext.runOnBehalfOf(call, this::proceed);
		}
		finally {
			proceeding.remove();
		}
	}

	/**
	 * Proceeds from the innermost advice to the method. A reactive transaction invokes
	 * that advice later, on another thread, and keeps committing after a cancellation. It
	 * therefore has to hold the locks itself.
	 */
	@Nullable Object joinTransaction() throws Throwable {
		if (this.invocation.getMethod().equals(proceeding.get())) {
			// No advice has deferred the call, so the thread is still inside it.
			proceeding.remove();
			return this.invocation.proceed();
		}
		return toReturnValue(Flux.deferContextual((context) -> {
			CallContext call = context.getOrDefault(CallContext.class, null);
			if (call == null) {
				return proceed(); // Other advice has subscribed with its own context.
			}
			SubscriberContext.joinOwnTransaction(context, call, () -> transactionManager() != null);
			LockedSubscription<?> subscription = context.get(LockedSubscription.class);
			return subscription.stoppable(Flux.defer(() -> SubscriberContext.runOnBehalfOf(call, this::proceed)),
					context);
		}));
	}

	/** Invokes the remaining advice and the method. */
	Publisher<Object> proceed() {
		// AspectJ advice looks up its invocation on the current thread.
		return apply(ExposeInvocationInterceptor.INSTANCE);
	}

	/**
	 * Applies an interceptor to a copy, because an invocation can be used only once.
	 */
	Publisher<Object> apply(MethodInterceptor interceptor) {
		try {
			return this.adapter.toPublisher(interceptor.invoke(this.invocation.invocableClone()));
		}
		catch (Throwable ex) {
			return Mono.error(ex);
		}
	}

}
