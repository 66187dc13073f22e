package io.dlock.internal.aop;

import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import java.util.stream.Stream;

import io.dlock.annotation.WithLock;
import io.dlock.annotation.WithPermit;
import io.dlock.internal.core.InternalRegistry;
import io.micrometer.observation.ObservationRegistry;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;

import org.springframework.aop.Advisor;
import org.springframework.aop.Pointcut;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.framework.AopInfrastructureBean;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.framework.autoproxy.AbstractBeanFactoryAwareAdvisingPostProcessor;
import org.springframework.aop.support.ComposablePointcut;
import org.springframework.aop.support.DefaultPointcutAdvisor;
import org.springframework.aop.support.Pointcuts;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.support.AbstractBeanDefinition;
import org.springframework.core.Ordered;
import org.springframework.util.ClassUtils;
import org.springframework.util.function.SingletonSupplier;

/**
 * Applies the {@link LockInterceptor}s to beans that have annotated methods.
 * <p>
 * This post-processor runs directly after Spring's auto-proxy creator.
 * {@link AdviceOrder} positions each lock relative to the existing advice.
 */
public class LockAnnotationBeanPostProcessor extends AbstractBeanFactoryAwareAdvisingPostProcessor {

	/** The order of this post-processor. */
	public static final int ORDER = Ordered.HIGHEST_PRECEDENCE + 1;

	private final LockAttributeSource lockSource;

	private final LockAttributeSource permitSource;

	private final AdviceOrder adviceOrder;

	/** Shared by all calls, because it remembers which warnings it has logged. */
	private final SingletonSupplier<ReactiveAdvice> reactiveAdvice;

	/** The proxies that circular references have exposed early, by bean name. */
	private final Map<String, Object> earlyProxies = new ConcurrentHashMap<>();

	/** The objects that an early proxy replaces during post-processing, by bean name. */
	private final Map<String, Object> replacedBeans = new ConcurrentHashMap<>();

	/**
	 * Avoids reading the class of each instance of a prototype or request-scoped bean.
	 */
	private final Set<Class<?>> checkedTypes = ConcurrentHashMap.newKeySet();

	/**
	 * Creates the post-processor. The registries are not looked up before the first call.
	 * @param reactiveAdvice invoked once, for the first bean that has a reactive method
	 * @param interceptors the interceptors of the annotations other than {@link WithLock}
	 * and {@link WithPermit}
	 */
	public LockAnnotationBeanPostProcessor(LockAttributeSource attributeSource, Supplier<InternalRegistry> registry,
			Supplier<ObservationRegistry> observationRegistry, Supplier<ReactiveAdvice> reactiveAdvice,
			LockInterceptor... interceptors) {
		setBeforeExistingAdvisors(true);
		setOrder(ORDER);
		this.reactiveAdvice = SingletonSupplier.of(reactiveAdvice);
		this.lockSource = attributeSource;
		this.permitSource = attributeSource.createPermitSource();
		LockInterceptor withPermit = new AdmissionInterceptor(WithPermit.class, this.permitSource, registry,
				observationRegistry, this.reactiveAdvice::obtain);
		LockInterceptor withLock = new AdmissionInterceptor(WithLock.class, attributeSource, registry,
				observationRegistry, this.reactiveAdvice::obtain);
		Pointcut methodsWithLock = withLock.pointcut();
		for (LockInterceptor interceptor : interceptors) {
			methodsWithLock = Pointcuts.union(interceptor.pointcut(), methodsWithLock);
		}
		Pointcut lockedMethods = Pointcuts.union(methodsWithLock, withPermit.pointcut());
		this.advisor = new DefaultPointcutAdvisor(lockedMethods, withLock);
		Advisor innermost = new DefaultPointcutAdvisor(
				new ComposablePointcut(lockedMethods).intersection(ReactiveMethods.MATCHER),
				new InnermostInterceptor(this.reactiveAdvice::obtain));
		Advisor completedTransaction = new DefaultPointcutAdvisor(methodsWithLock,
				new CompletedTransactionInterceptor(registry, new CompletedTransactionWarning()));
		this.adviceOrder = new AdviceOrder(List.of(interceptors), withLock, withPermit, innermost, completedTransaction,
				new DefaultPointcutAdvisor(methodsWithLock, new TransactionManagerInterceptor(registry)));
	}

	/** Validates the lifecycle callbacks before any of them can run without its lock. */
	@Override
	public Object postProcessBeforeInitialization(Object bean, String beanName) {
		Class<?> beanClass = ClassUtils.getUserClass(BeanIntrospector.targetClass(bean));
		if (isEligible(beanClass)) {
			for (LockAttributeSource source : List.of(this.lockSource, this.permitSource)) {
				new IgnoredAnnotationValidator(source).validateCallbacks(beanClass, findDefinition(beanName));
			}
			checkSelfInvocation(beanClass, beanName);
		}
		return bean;
	}

	private @Nullable AbstractBeanDefinition findDefinition(String beanName) {
		ConfigurableListableBeanFactory beanFactory = this.lockSource.beanFactory();
		return beanFactory.containsBeanDefinition(beanName)
				? (AbstractBeanDefinition) beanFactory.getMergedBeanDefinition(beanName) : null;
	}

	/**
	 * Advises a bean in a circular reference. Spring does not reliably reject a reference
	 * that lacks the advice: it misses lookups, and ignores its own exception at startup.
	 */
	@Override
	public Object getEarlyBeanReference(Object bean, String beanName) {
		Object proxy = advise(bean, beanName);
		if (hasLockAdvisor(proxy)) {
			this.earlyProxies.put(beanName, proxy);
		}
		return proxy;
	}

	@Override
	public Object postProcessAfterInitialization(Object bean, String beanName) {
		Object earlyProxy = this.earlyProxies.get(beanName);
		if (earlyProxy != null && wraps(earlyProxy, bean)) {
			this.replacedBeans.put(beanName, bean);
			return earlyProxy;
		}
		return advise(bean, beanName);
	}

	/** Returns the object that an early proxy has replaced, or else the given bean. */
	@SuppressWarnings("ReferenceEquality") // Equal objects are separate beans.
	Object unwrapEarlyProxy(Object bean, String beanName) {
		Object earlyProxy = this.earlyProxies.remove(beanName);
		Object original = this.replacedBeans.remove(beanName);
		// Unwrapping the proxy of a later post-processor would discard its advice.
		return (original != null && bean == earlyProxy) ? original : bean;
	}

	@SuppressWarnings("ReferenceEquality") // Equal objects are separate beans.
	private static boolean wraps(Object proxy, Object bean) {
		Object target = AopProxyUtils.getSingletonTarget(proxy);
		return target != null && (target == bean || wraps(target, bean));
	}

	@SuppressWarnings("ReferenceEquality") // A proxy can equal its target.
	private Object advise(Object bean, String beanName) {
		// An object that is exposed under several bean names must be advised only once.
		if (hasLockAdvisor(bean)) {
			return bean;
		}
		List<Method> lockMethods = findAnnotatedMethods(this.lockSource, bean, beanName);
		List<Method> permitMethods = findAnnotatedMethods(this.permitSource, bean, beanName);
		Object proxy = super.postProcessAfterInitialization(bean, beanName);
		if (proxy instanceof Advised advised && hasLockAdvisor(proxy)) {
			// The combined advisor only served to create the proxy.
			advised.removeAdvisor(0);
			boolean reactive = Stream.concat(lockMethods.stream(), permitMethods.stream())
				.anyMatch(ReactiveMethods::isReactive);
			if (reactive) {
				// Create the advice now, so that no event loop has to wait for it.
				this.reactiveAdvice.obtain();
			}
			List<Advisor> existing = List.of(advised.getAdvisors());
			addMissingAdvisors(advised,
					this.adviceOrder.arrange(beanName, existing, !permitMethods.isEmpty(), reactive));
		}
		Class<?> targetClass = BeanIntrospector.targetClass(bean);
		for (Method method : lockMethods) {
			LockedMethodValidator.validateInterceptable(this.lockSource.parserOf(method).annotationType(), method,
					targetClass, proxy);
		}
		for (Method method : permitMethods) {
			LockedMethodValidator.validateInterceptable(WithPermit.class, method, targetClass, proxy);
			LockAttribute lock = this.lockSource.findAttribute(beanName, bean, method);
			if (lock != null) {
				LockedMethodValidator.validateLockWithPermit(method, targetClass,
						this.lockSource.parserOf(lock.method()).annotationType());
			}
		}
		if (hasLockAdvisor(proxy)) {
			// The default methods of a proxy that was advised in place call that proxy.
			((proxy != bean) ? BeanIntrospector.findTypes(bean) : List.of(targetClass))
				.forEach((type) -> checkSelfInvocation(ClassUtils.getUserClass(type), beanName));
		}
		return proxy;
	}

	private void checkSelfInvocation(Class<?> type, String beanName) {
		if (!this.checkedTypes.contains(type)) {
			SelfInvocationValidator.validate(type, findDefinition(beanName), this.lockSource.beanFactory());
			this.checkedTypes.add(type);
		}
	}

	/** Finds and validates the methods that have one of the source's annotations. */
	private List<Method> findAnnotatedMethods(LockAttributeSource source, Object bean, String beanName) {
		IgnoredAnnotationValidator validator = new IgnoredAnnotationValidator(source);
		List<Method> methods = new ArrayList<>();
		for (Class<?> type : BeanIntrospector.findTypes(bean)) {
			source.validateType(type);
			if (!(bean instanceof AopInfrastructureBean) && isEligible(type)) {
				methods.addAll(source.findAttributes(beanName, type).keySet());
			}
		}
		methods.forEach((method) -> validator.validateMethod(bean, method));
		return methods;
	}

	@SuppressWarnings("ReferenceEquality") // Equal objects are separate beans.
	private static void addMissingAdvisors(Advised proxy, List<Advisor> chain) {
		for (int i = 0; i < chain.size(); i++) {
			if (i == proxy.getAdvisorCount() || proxy.getAdvisors()[i] != chain.get(i)) {
				proxy.addAdvisor(i, chain.get(i));
			}
		}
	}

	private static boolean hasLockAdvisor(@Nullable Object bean) {
		if (!(bean instanceof Advised proxy)) {
			return false;
		}
		return Stream.of(proxy.getAdvisors()).anyMatch(LockAnnotationBeanPostProcessor::isLockAdvisor)
				|| hasLockAdvisor(AopProxyUtils.getSingletonTarget(bean));
	}

	static boolean isLockAdvisor(Advisor advisor) {
		return advisor.getAdvice() instanceof LockInterceptor;
	}

	/** Whether the advisor marks a bean that has reactive annotated methods. */
	static boolean isReactiveAdvisor(Advisor advisor) {
		return advisor.getAdvice() instanceof InnermostInterceptor;
	}

	/** Runs inside the transaction advice, which decides whether a method joins. */
	private record CompletedTransactionInterceptor(Supplier<InternalRegistry> registry,
			CompletedTransactionWarning warning) implements MethodInterceptor {

		@Override
		public @Nullable Object invoke(MethodInvocation invocation) throws Throwable {
			if (this.registry.get().transactionBinding().isInCompletedTransaction()
					&& TransactionDetector.hasJoinedTransaction()) {
				this.warning.report(invocation);
			}
			return invocation.proceed();
		}

	}

	private record InnermostInterceptor(Supplier<ReactiveAdvice> advice) implements MethodInterceptor {

		@Override
		public @Nullable Object invoke(MethodInvocation invocation) throws Throwable {
			return this.advice.get().joinTransaction(invocation);
		}

	}

}
