package io.dlock.internal.aop;

import java.util.List;
import java.util.function.Supplier;

import io.dlock.DistributedLock;
import io.dlock.LeaseGroup;
import io.dlock.LockInterruptedException;
import io.dlock.LockRegistry;
import io.dlock.annotation.WithLock;
import io.dlock.internal.core.CallContext;
import io.dlock.internal.core.DefaultLeaseGroup;
import io.micrometer.observation.ObservationRegistry;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;

import org.springframework.aop.Pointcut;
import org.springframework.aop.support.annotation.AnnotationMatchingPointcut;

/**
 * Acquires the locks of a {@link WithLock} method and invokes it. The call fails if they
 * cannot be acquired in time. The {@link ReactiveAdvice} does the same for each
 * subscription to a reactive method.
 */
public final class WithLockInterceptor implements LockInterceptor {

	private final LockAttributeSource attributeSource;

	private final Supplier<LockRegistry> registry;

	private final Supplier<ObservationRegistry> observationRegistry;

	private final Supplier<ReactiveAdvice> reactiveAdvice;

	WithLockInterceptor(LockAttributeSource attributeSource, Supplier<LockRegistry> registry,
			Supplier<ObservationRegistry> observationRegistry, Supplier<ReactiveAdvice> reactiveAdvice) {
		this.attributeSource = attributeSource;
		this.registry = registry;
		this.observationRegistry = observationRegistry;
		this.reactiveAdvice = reactiveAdvice;
	}

	@Override
	public Pointcut pointcut() {
		return new AnnotationMatchingPointcut(null, WithLock.class, true);
	}

	@Override
	public @Nullable Object invoke(MethodInvocation invocation) throws Throwable {
		WithLockAttribute attribute = (WithLockAttribute) this.attributeSource.getAttribute(invocation);
		if (ReactiveMethods.isReactive(attribute.method())) {
			return this.reactiveAdvice.get().lock(this, attribute, invocation);
		}
		LeaseGroup leases = acquireAll(attribute, attribute.resolveKeys(invocation.getArguments()));
		return createInvocation(attribute, CallContext.current(), leases).invoke(invocation);
	}

	/** Returns the locks with the given keys and the options of the annotation. */
	public List<DistributedLock> obtainLocks(WithLockAttribute attribute, List<String> keys) {
		LockRegistry registry = this.registry.get();
		return keys.stream().map((key) -> attribute.obtainLock(key, registry)).toList();
	}

	/**
	 * Creates the invocation for locks that have been acquired.
	 * @param outer the context of the enclosing call, if any
	 */
	public LockedInvocation createInvocation(WithLockAttribute attribute, @Nullable CallContext outer,
			LeaseGroup leases) {
		return new LockedInvocation(attribute, new CallContext(outer, leases, null), "dlock.locked.call",
				this.observationRegistry);
	}

	private LeaseGroup acquireAll(WithLockAttribute attribute, List<String> keys) {
		List<DistributedLock> locks = obtainLocks(attribute, keys);
		try {
			return attribute.returnsFuture() ? DefaultLeaseGroup.acquireForAsyncWork(locks, attribute.waitTimeout())
					: DefaultLeaseGroup.acquire(locks, attribute.waitTimeout());
		}
		catch (InterruptedException ex) {
			Thread.currentThread().interrupt();
			throw new LockInterruptedException(
					"Interrupted while waiting for locks %s of %s".formatted(keys, attribute));
		}
	}

}
