package io.dlock.internal.aop;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;

import org.springframework.aop.Advisor;
import org.springframework.aop.MethodMatcher;
import org.springframework.aop.Pointcut;
import org.springframework.aop.PointcutAdvisor;
import org.springframework.aop.interceptor.ExposeBeanNameAdvisors;
import org.springframework.aop.support.ComposablePointcut;
import org.springframework.aop.support.DefaultPointcutAdvisor;
import org.springframework.aop.support.MethodMatchers;
import org.springframework.cache.interceptor.CacheInterceptor;
import org.springframework.core.annotation.AnnotationAwareOrderComparator;

/**
 * Determines the order of an annotated method's advice, in {@link #arrange}. The
 * application's own advice keeps its relative order.
 * <p>
 * Later post-processors add to the chain but never reorder it. {@code @Async} surrounds
 * it, so the lock is acquired by the thread that does the work. The module of another
 * annotation may add outermost advice that captures the caller's context.
 * {@link PreLockCheckPostProcessor} repeats security and validation directly before each
 * lock.
 */
final class AdviceOrder {

	private final List<Advisor> outerLocks;

	private final Advisor withLock;

	private final LockInterceptor withPermit;

	private final Advisor reactiveTransaction;

	private final Advisor completedTransaction;

	private final Advisor transactionManager;

	/**
	 * Creates the order for dlock's advice.
	 * @param outerLocks the interceptors of the annotations of other modules
	 * @param reactiveTransaction connects a reactive method to its own transaction
	 * @param completedTransaction inspects the transaction that a locked method has
	 * joined
	 * @param transactionManager declares the manager that a bean's transaction advice
	 * uses
	 */
	AdviceOrder(List<LockInterceptor> outerLocks, LockInterceptor withLock, LockInterceptor withPermit,
			Advisor reactiveTransaction, Advisor completedTransaction, Advisor transactionManager) {
		this.outerLocks = outerLocks.stream().map(AdviceOrder::createAdvisor).toList();
		this.withLock = createAdvisor(withLock);
		this.withPermit = withPermit;
		this.reactiveTransaction = reactiveTransaction;
		this.completedTransaction = completedTransaction;
		this.transactionManager = transactionManager;
	}

	private static Advisor createAdvisor(LockInterceptor interceptor) {
		return new DefaultPointcutAdvisor(interceptor.pointcut(), interceptor);
	}

	/**
	 * Merges dlock's advisors with those that a bean already has.
	 * @return all advisors, from the outermost to the innermost
	 */
	List<Advisor> arrange(String beanName, List<Advisor> existing, boolean hasPermits, boolean hasReactiveMethods) {
		Deque<Advisor> remaining = new ArrayDeque<>(existing);
		List<Advisor> chain = new ArrayList<>();
		chain.add(ExposeBeanNameAdvisors.createAdvisorIntroducingNamedBean(beanName));
		chain.add(this.transactionManager);

		// The lock of another module's annotation surrounds all existing advice.
		chain.addAll(this.outerLocks);

		// @WithLock is inside explicitly ordered advice, which may reject or retry the
		// call, but always surrounds the transaction.
		while (!remaining.isEmpty() && hasPrecedence(remaining.getFirst()) && !isTransaction(remaining.getFirst())) {
			chain.add(remaining.removeFirst());
		}
		chain.add(this.withLock);

		// @WithPermit is inside the cache, but also always surrounds the transaction. If
		// that precedes the cache, the transactional methods take their permit earlier.
		if (hasPermits) {
			ComposablePointcut needsPermit = new ComposablePointcut(this.withPermit.pointcut());
			while (remaining.stream().anyMatch(AdviceOrder::isCache)) {
				Advisor next = remaining.removeFirst();
				if (isTransaction(next) && next instanceof PointcutAdvisor transaction) {
					MethodMatcher inTransaction = transaction.getPointcut().getMethodMatcher();
					chain.add(permitFor(new ComposablePointcut(needsPermit).intersection(inTransaction)));
					needsPermit.intersection(MethodMatchers.negate(inTransaction));
				}
				chain.add(next);
			}
			chain.add(permitFor(needsPermit));
		}

		chain.addAll(remaining);
		if (existing.stream().anyMatch(AdviceOrder::isTransaction)) {
			chain.add(this.completedTransaction);
		}
		if (hasReactiveMethods) {
			chain.add(this.reactiveTransaction);
		}
		return chain;
	}

	private Advisor permitFor(Pointcut methods) {
		return new DefaultPointcutAdvisor(methods, this.withPermit);
	}

	private boolean hasPrecedence(Advisor advisor) {
		return AnnotationAwareOrderComparator.INSTANCE.compare(advisor, this.withLock) < 0;
	}

	private static boolean isTransaction(Advisor advisor) {
		return TransactionDetector.isTransactionAdvice(advisor.getAdvice());
	}

	private static boolean isCache(Advisor advisor) {
		return advisor.getAdvice() instanceof CacheInterceptor;
	}

}
