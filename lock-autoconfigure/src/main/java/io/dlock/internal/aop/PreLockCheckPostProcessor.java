package io.dlock.internal.aop;

import java.util.List;
import java.util.stream.Stream;

import io.dlock.annotation.SingletonJob;
import io.dlock.internal.core.CallContext;
import org.aopalliance.intercept.MethodInterceptor;

import org.springframework.aop.Advisor;
import org.springframework.aop.IntroductionAdvisor;
import org.springframework.aop.Pointcut;
import org.springframework.aop.PointcutAdvisor;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.support.ComposablePointcut;
import org.springframework.aop.support.DefaultPointcutAdvisor;
import org.springframework.aop.support.Pointcuts;
import org.springframework.aop.support.annotation.AnnotationMatchingPointcut;
import org.springframework.beans.factory.support.MergedBeanDefinitionPostProcessor;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.scheduling.annotation.AsyncAnnotationAdvisor;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.annotation.Schedules;

/**
 * Adds the advice that must run before a call acquires its lock: a
 * {@link PreLockCheckInterceptor} for each security or validation advisor inside the
 * lock, and an outermost advisor that attaches the scheduled call to the invocation of a
 * job, before {@code @Async} switches threads or {@code @Retryable} invokes it again.
 * <p>
 * This post-processor needs to see the final advisor chain. Spring registers unordered
 * {@link MergedBeanDefinitionPostProcessor}s last, which is the only reason for
 * implementing that interface.
 */
public record PreLockCheckPostProcessor(ExecutionCoordinator coordinator) implements MergedBeanDefinitionPostProcessor {

	private static final Pointcut JOB_METHODS = new AnnotationMatchingPointcut(null, SingletonJob.class, true);

	private static final Pointcut SCHEDULED_METHODS = Pointcuts.union(
			new AnnotationMatchingPointcut(null, Scheduled.class, true),
			new AnnotationMatchingPointcut(null, Schedules.class, true));

	@Override
	public void postProcessMergedBeanDefinition(RootBeanDefinition definition, Class<?> type, String beanName) {
	}

	@Override
	public Object postProcessAfterInitialization(Object bean, String beanName) {
		if (!(bean instanceof Advised proxy) || proxy.isFrozen()) {
			return bean;
		}
		List<Advisor> lockAdvisors = Stream.of(proxy.getAdvisors())
			.filter(LockAnnotationBeanPostProcessor::isLockAdvisor)
			.toList();
		for (Advisor lockAdvisor : lockAdvisors) {
			addChecks(proxy, (PointcutAdvisor) lockAdvisor);
		}
		if (!lockAdvisors.isEmpty()) {
			makeOuterAdviceRepeatable(proxy, lockAdvisors.get(lockAdvisors.size() - 1));
			proxy.addAdvisor(0, attachingAdvisor(JOB_METHODS));
		}
		if (Stream.of(proxy.getAdvisors()).anyMatch(AsyncAnnotationAdvisor.class::isInstance)) {
			propagateScheduledCalls(proxy);
		}
		return bean;
	}

	private void addChecks(Advised proxy, PointcutAdvisor lockAdvisor) {
		for (Advisor advisor : proxy.getAdvisors()) {
			boolean insideLock = proxy.indexOf(advisor) > proxy.indexOf(lockAdvisor);
			if (insideLock && PreLockCheckInterceptor.isCheck(advisor.getAdvice())) {
				Pointcut lockedAndChecked = new ComposablePointcut(lockAdvisor.getPointcut())
					.intersection(((PointcutAdvisor) advisor).getPointcut());
				MethodInterceptor check = new PreLockCheckInterceptor((MethodInterceptor) advisor.getAdvice(),
						this.coordinator, ((LockInterceptor) lockAdvisor.getAdvice())::reactiveAdvice);
				proxy.addAdvisor(proxy.indexOf(lockAdvisor), new DefaultPointcutAdvisor(lockedAndChecked, check));
			}
		}
	}

	private static void makeOuterAdviceRepeatable(Advised proxy, Advisor innermostLock) {
		if (Stream.of(proxy.getAdvisors()).noneMatch(LockAnnotationBeanPostProcessor::isReactiveAdvisor)) {
			return;
		}
		for (Advisor advisor : List.of(proxy.getAdvisors()).subList(0, proxy.indexOf(innermostLock))) {
			if (advisor instanceof PointcutAdvisor outer && !(outer instanceof IntroductionAdvisor)
					&& RepeatableAdvice.isRequiredFor(outer.getAdvice())) {
				proxy.replaceAdvisor(outer, new DefaultPointcutAdvisor(outer.getPointcut(),
						new RepeatableAdvice((MethodInterceptor) outer.getAdvice())));
			}
		}
	}

	/**
	 * Carries the scheduled call of an {@code @Async @Scheduled} method over to the
	 * executor's thread. A job that the method calls would otherwise see a direct call,
	 * and neither respect a pause nor run only once.
	 */
	private void propagateScheduledCalls(Advised proxy) {
		MethodInterceptor restore = this.coordinator::proceedWithAttached;
		proxy.addAdvisor(0, attachingAdvisor(SCHEDULED_METHODS));
		proxy.addAdvisor(new DefaultPointcutAdvisor(SCHEDULED_METHODS, restore));
	}

	private Advisor attachingAdvisor(Pointcut pointcut) {
		MethodInterceptor attach = (invocation) -> this.coordinator.attach(invocation, CallContext.isInJob());
		return new DefaultPointcutAdvisor(pointcut, attach);
	}

}
