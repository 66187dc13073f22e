package io.dlock.internal.aop;

import java.lang.reflect.Method;
import java.util.stream.Collectors;
import java.util.stream.Stream;

import org.springframework.core.KotlinDetector;
import org.springframework.util.ClassUtils;

/**
 * The bean that an annotated method belongs to.
 *
 * @param name the bean name
 * @param type the bean's class, or an interface that only its proxy implements
 */
public record TargetBean(String name, Class<?> type) {

	/**
	 * Returns a name that is the same on every instance. The generated name of an inner
	 * bean is not, so its class name is used instead.
	 */
	public String stableName() {
		return this.name.contains("#") ? ClassUtils.getUserClass(this.type).getName() : this.name;
	}

	/** Returns an ID for one of the bean's methods that is unique in the application. */
	String localId(Method method) {
		// Kotlin appends the module to the name of an internal function, as in sync$shop.
		boolean kotlin = KotlinDetector.isKotlinType(method.getDeclaringClass());
		String id = stableName() + "." + (kotlin ? method.getName().replaceFirst("\\$.*", "") : method.getName());
		// Converting a function to a suspending one must not change its ID.
		int parameterCount = ReactiveMethods.parameterCount(method);
		if (parameterCount == 0) {
			return id;
		}
		return Stream.of(method.getParameterTypes())
			.limit(parameterCount)
			.map(Class::getSimpleName)
			.collect(Collectors.joining(",", id + "(", ")"));
	}

}
