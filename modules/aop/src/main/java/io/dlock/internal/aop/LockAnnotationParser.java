package io.dlock.internal.aop;

import java.lang.annotation.Annotation;
import java.lang.reflect.Method;
import java.util.List;

import org.springframework.core.annotation.MergedAnnotation;

/**
 * Turns one kind of lock annotation into {@link LockAttribute}s.
 *
 * @param <A> the type of the annotation
 */
public interface LockAnnotationParser<A extends Annotation> {

	/** Returns the annotation, which must have a {@code key} attribute. */
	Class<A> annotationType();

	/**
	 * Parses and validates the annotation of a method.
	 * @throws IllegalStateException if the annotation or the method is invalid
	 */
	LockAttribute parse(A annotation, Method method, TargetBean bean, AttributeResolver resolver);

	/** Whether a {@link LockInterceptor} acquires the lock when the method is called. */
	default boolean isIntercepted() {
		return true;
	}

	/** Returns the unresolved keys that an annotation specifies, which may be blank. */
	default List<String> declaredKeys(MergedAnnotation<?> annotation) {
		return List.of(annotation.getString("key"));
	}

}
