package io.dlock.internal.aop;

import java.lang.reflect.Method;
import java.util.Map;

import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;

import org.springframework.aop.MethodMatcher;
import org.springframework.aop.support.AopUtils;
import org.springframework.aop.support.StaticMethodMatcher;
import org.springframework.core.KotlinDetector;
import org.springframework.core.ReactiveAdapter;
import org.springframework.core.ReactiveAdapterRegistry;
import org.springframework.util.ClassUtils;
import org.springframework.util.ConcurrentReferenceHashMap;
import org.springframework.util.ConcurrentReferenceHashMap.ReferenceType;

/**
 * Detects <em>reactive methods</em>, whose work starts on subscription: those that return
 * a deferred type such as {@code Mono} or {@code Flow}, and suspending functions, which
 * Spring's proxies present to advice as a {@code Mono}. Requires neither Reactor nor
 * Kotlin on the class path.
 */
public final class ReactiveMethods {

	/** Matches the reactive methods. */
	static final MethodMatcher MATCHER = new StaticMethodMatcher() {

		@Override
		public boolean matches(Method method, Class<?> targetClass) {
			return isReactive(AopUtils.getMostSpecificMethod(method, targetClass));
		}

	};

	private static final boolean REACTOR_PRESENT = isPresent("reactor.core.publisher.Flux");

	/** Without these libraries, Spring cannot adapt a suspending function. */
	private static final boolean COROUTINES_PRESENT = isPresent("kotlinx.coroutines.reactor.MonoKt")
			&& isPresent("kotlin.reflect.full.KClasses");

	/** Weak, so that it does not retain the classes of a closed context. */
	private static final Map<Method, Boolean> cache = new ConcurrentReferenceHashMap<>(16, ReferenceType.WEAK);

	private ReactiveMethods() {
	}

	private static boolean isPresent(String className) {
		return ClassUtils.isPresent(className, ReactiveMethods.class.getClassLoader());
	}

	/** Whether the method is reactive, and the libraries to lock it are present. */
	public static boolean isReactive(Method method) {
		return REACTOR_PRESENT && cache.computeIfAbsent(method,
				(key) -> KotlinDetector.isSuspendingFunction(key) ? COROUTINES_PRESENT : findAdapter(key) != null);
	}

	/** Whether the {@linkplain #targetMethod target method} of a call is reactive. */
	public static boolean isReactive(MethodInvocation invocation) {
		return REACTOR_PRESENT && isReactive(targetMethod(invocation));
	}

	/**
	 * Returns the method that a call runs. The interface of a JDK proxy may hide its
	 * return type, as {@code Supplier.get()} does.
	 */
	public static Method targetMethod(MethodInvocation invocation) {
		Method method = invocation.getMethod();
		Object target = invocation.getThis();
		return (target != null && method.getDeclaringClass().isInterface())
				? AopUtils.getMostSpecificMethod(method, AopUtils.getTargetClass(target)) : method;
	}

	/**
	 * Returns the adapter for a deferred return type. A subtype does not qualify, because
	 * an adapter cannot create an instance of it.
	 */
	public static @Nullable ReactiveAdapter findAdapter(Method method) {
		Class<?> type = method.getReturnType();
		ReactiveAdapter adapter = ReactiveAdapterRegistry.getSharedInstance().getAdapter(type);
		boolean deferred = adapter != null && adapter.getDescriptor().isDeferred() && adapter.getReactiveType() == type;
		return deferred ? adapter : null;
	}

	/** Whether a suspending function's result is a stream. */
	public static boolean isFlow(Class<?> resultType) {
		return resultType.getName().equals("kotlinx.coroutines.flow.Flow");
	}

	/** Returns the number of parameters, without a suspending function's continuation. */
	public static int parameterCount(Method method) {
		return method.getParameterCount() - (KotlinDetector.isSuspendingFunction(method) ? 1 : 0);
	}

}
