package io.dlock.internal.aop;

import java.lang.annotation.Annotation;
import java.lang.reflect.Method;
import java.util.concurrent.CompletionStage;

import org.springframework.util.ClassUtils;

/**
 * The resolved settings of one bean's annotated method. Each lock annotation has an
 * implementation, whose {@code toString()} is the subject of log messages.
 */
public interface LockAttribute {

	/** Returns the annotated method. */
	Method method();

	/** Returns the name for logs, metrics and the dashboard. */
	String name();

	/** Whether the method delivers its result through a future. */
	default boolean returnsFuture() {
		return CompletionStage.class.isAssignableFrom(method().getReturnType());
	}

	/** Describes a method by its lock annotation and qualified name. */
	static String describe(Class<? extends Annotation> annotationType, Method method) {
		return "@" + annotationType.getSimpleName() + " method " + ClassUtils.getQualifiedMethodName(method);
	}

}
