package io.dlock.internal.aop;

import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

import org.springframework.aop.support.AopUtils;
import org.springframework.core.BridgeMethodResolver;
import org.springframework.core.MethodIntrospector;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.annotation.MergedAnnotations.SearchStrategy;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils.MethodFilter;

/**
 * Finds the types and methods of a bean, looking through proxies and bridge methods.
 */
public final class BeanIntrospector {

	private BeanIntrospector() {
	}

	/**
	 * Returns the bean's target class, followed by the interfaces that only its proxy
	 * implements, such as that of a Spring Data repository.
	 */
	public static List<Class<?>> findTypes(Object bean) {
		Class<?> targetClass = targetClass(bean);
		List<Class<?>> types = new ArrayList<>();
		types.add(targetClass);
		for (Class<?> proxyInterface : bean.getClass().getInterfaces()) {
			if (!proxyInterface.isAssignableFrom(targetClass)) {
				types.add(proxyInterface);
			}
		}
		return types;
	}

	/** Returns the bean's target class, or {@code Object} for a proxy without one. */
	public static Class<?> targetClass(Object bean) {
		Class<?> targetClass = AopUtils.getTargetClass(bean);
		return Proxy.isProxyClass(targetClass) ? Object.class : targetClass;
	}

	/** Returns the matching methods of a type, including inherited ones. */
	public static List<Method> findMethods(Class<?> type, MethodFilter filter) {
		return MethodIntrospector.selectMethods(type, filter)
			.stream()
			.map(BridgeMethodResolver::findBridgedMethod)
			.distinct()
			.toList();
	}

	/**
	 * Returns the method that implements a declared one in the given type. Bridge methods
	 * are resolved because they may lack parameter names.
	 */
	public static Method findImplementation(Method declared, Class<?> type) {
		return BridgeMethodResolver.findBridgedMethod(ClassUtils.getMostSpecificMethod(declared, type));
	}

	/**
	 * Returns whether a method or type declares or inherits one of the annotations, which
	 * are matched by name so that they need not be on the class path.
	 */
	public static boolean isAnnotated(AnnotatedElement element, String... annotationNames) {
		MergedAnnotations annotations = MergedAnnotations.from(element, SearchStrategy.TYPE_HIERARCHY);
		return Stream.of(annotationNames).anyMatch(annotations::isPresent);
	}

}
