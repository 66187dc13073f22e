package io.dlock.internal.aop;

import java.lang.reflect.Method;
import java.time.Duration;

import io.dlock.LockOptions;
import io.dlock.annotation.WithPermit;
import io.dlock.internal.core.AdmissionRequest;
import io.dlock.internal.core.InternalRegistry;
import org.jspecify.annotations.Nullable;

/**
 * The resolved settings of one bean's {@link WithPermit} method.
 *
 * @param method the annotated method
 * @param name the bean and method name
 * @param key the template of the semaphore's key
 * @param permits the limit of the semaphore
 * @param waitTimeout how long a call waits for a permit
 * @param lockOptions the options with which the semaphore is obtained
 */
record WithPermitAttribute(Method method, String name, KeyTemplate key, int permits, Duration waitTimeout,
		LockOptions lockOptions) implements AdmissionAttribute {

	@Override
	public AdmissionRequest createRequest(InternalRegistry registry, @Nullable Object[] arguments) {
		return registry.obtainSemaphore(this.key.evaluate(arguments), this.permits, this.lockOptions, this.name)
			.request(this.waitTimeout);
	}

	@Override
	public String observationName() {
		return "dlock.permit.call";
	}

	@Override
	public String toString() {
		return LockAttribute.describe(WithPermit.class, this.method);
	}

}
