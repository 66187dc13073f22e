package io.dlock.internal.aop;

import java.lang.annotation.Annotation;
import java.lang.reflect.Method;

import io.dlock.internal.core.AdmissionRequest;
import io.dlock.internal.core.InternalRegistry;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a method whose calls wait for their locks or their permit.
 *
 * @param observationName the name under which the calls are observed
 */
public record AdmissionAttribute(Class<? extends Annotation> annotationType, Method method, String name,
		String observationName, RequestFactory requestFactory) implements LockAttribute {

	@Override
	public String toString() {
		return LockAttribute.describe(this.annotationType, this.method);
	}

	/** Determines what a call with the given arguments has to acquire. */
	public interface RequestFactory {

		AdmissionRequest create(InternalRegistry registry, @Nullable Object[] arguments);

	}

}
