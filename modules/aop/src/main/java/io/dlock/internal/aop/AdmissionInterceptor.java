package io.dlock.internal.aop;

import java.lang.annotation.Annotation;
import java.util.function.Supplier;

import io.dlock.LockInterruptedException;
import io.dlock.annotation.WithLock;
import io.dlock.annotation.WithPermit;
import io.dlock.internal.core.Admission;
import io.dlock.internal.core.AdmissionRequest;
import io.dlock.internal.core.CallContext;
import io.dlock.internal.core.InternalRegistry;
import io.dlock.internal.store.StoredText;
import io.micrometer.observation.ObservationRegistry;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;

import org.springframework.aop.Pointcut;
import org.springframework.aop.support.annotation.AnnotationMatchingPointcut;

/**
 * Acquires the locks of a {@link WithLock} method or the permit of a {@link WithPermit}
 * method, and invokes it. The call fails if they cannot be acquired in time. The
 * {@link ReactiveAdvice} does the same for each subscription to a reactive method.
 */
public final class AdmissionInterceptor implements LockInterceptor {

	private final Pointcut pointcut;

	private final LockAttributeSource attributeSource;

	private final Supplier<InternalRegistry> registry;

	private final Supplier<ObservationRegistry> observationRegistry;

	private final Supplier<ReactiveAdvice> reactiveAdvice;

	AdmissionInterceptor(Class<? extends Annotation> annotationType, LockAttributeSource attributeSource,
			Supplier<InternalRegistry> registry, Supplier<ObservationRegistry> observationRegistry,
			Supplier<ReactiveAdvice> reactiveAdvice) {
		this.pointcut = new AnnotationMatchingPointcut(null, annotationType, true);
		this.attributeSource = attributeSource;
		this.registry = registry;
		this.observationRegistry = observationRegistry;
		this.reactiveAdvice = reactiveAdvice;
	}

	@Override
	public Pointcut pointcut() {
		return this.pointcut;
	}

	@Override
	public @Nullable Object invoke(MethodInvocation invocation) throws Throwable {
		AdmissionAttribute attribute = (AdmissionAttribute) this.attributeSource.getAttribute(invocation);
		if (ReactiveMethods.isReactive(attribute.method())) {
			return this.reactiveAdvice.get().lock(this, attribute, invocation);
		}
		Admission admission = acquire(attribute, createRequest(attribute, invocation));
		return createInvocation(attribute, CallContext.current(), admission).invoke(invocation);
	}

	/** Returns what a call has to acquire. */
	public AdmissionRequest createRequest(AdmissionAttribute attribute, MethodInvocation invocation) {
		return attribute.requestFactory().create(this.registry.get(), invocation.getArguments());
	}

	/**
	 * Creates the invocation for a call that has been admitted.
	 * @param outer the context of the enclosing call, if any
	 */
	public LockedInvocation createInvocation(AdmissionAttribute attribute, @Nullable CallContext outer,
			Admission admission) {
		return new LockedInvocation(attribute, admission, admission.createContext(outer, null),
				attribute.observationName(), this.observationRegistry);
	}

	private static Admission acquire(AdmissionAttribute attribute, AdmissionRequest request) {
		try {
			return request.acquire();
		}
		catch (InterruptedException ex) {
			Thread.currentThread().interrupt();
			throw new LockInterruptedException("Interrupted while waiting for %s in %s"
				.formatted(StoredText.toLogLine(request.keys().toString()), attribute));
		}
	}

}
