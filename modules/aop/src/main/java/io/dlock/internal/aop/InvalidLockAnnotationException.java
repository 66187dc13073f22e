package io.dlock.internal.aop;

import java.lang.annotation.Annotation;
import java.lang.reflect.Method;

import org.jspecify.annotations.Nullable;

import org.springframework.util.ClassUtils;

/**
 * Thrown at startup if a lock annotation cannot work on the method that declares it.
 */
public final class InvalidLockAnnotationException extends IllegalStateException {

	/**
	 * Creates an exception whose message names the annotation and the method.
	 * @param problem what is wrong, followed by how to correct it
	 */
	public InvalidLockAnnotationException(Class<? extends Annotation> type, Method method, String problem) {
		this(type, method, problem, null);
	}

	InvalidLockAnnotationException(Class<? extends Annotation> type, Method method, @Nullable String problem,
			@Nullable Throwable cause) {
		super("Invalid @%s on method %s: %s".formatted(type.getSimpleName(), ClassUtils.getQualifiedMethodName(method),
				problem), cause);
	}

}
