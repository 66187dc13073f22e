package io.dlock.internal.aop;

import java.lang.reflect.Method;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;

import io.dlock.DistributedLock;
import io.dlock.LockOptions;
import io.dlock.annotation.WithLock;
import io.dlock.internal.core.AdmissionRequest;
import io.dlock.internal.core.InternalRegistry;
import io.dlock.internal.core.LockRequest;
import org.jspecify.annotations.Nullable;

/**
 * The resolved settings of one bean's {@link WithLock} method.
 *
 * @param method the annotated method
 * @param name the bean and method name
 * @param keys the templates of the lock keys
 * @param shared whether the method acquires read locks
 * @param waitTimeout how long a call waits for the locks
 * @param lockOptions the options with which the locks are obtained
 */
record WithLockAttribute(Method method, String name, List<KeyTemplate> keys, boolean shared, Duration waitTimeout,
		LockOptions lockOptions) implements AdmissionAttribute {

	/** Sorts the keys to prevent deadlocks. */
	@Override
	public AdmissionRequest createRequest(InternalRegistry registry, @Nullable Object[] arguments) {
		Stream<String> resolved = this.keys.stream().map((key) -> key.evaluate(arguments)).distinct().sorted();
		return new LockRequest(resolved.map((key) -> obtainLock(key, registry)).toList(), this.waitTimeout);
	}

	private DistributedLock obtainLock(String key, InternalRegistry registry) {
		return this.shared ? registry.obtainReadWriteLock(key, this.lockOptions).readLock()
				: registry.obtain(key, this.lockOptions);
	}

	@Override
	public String observationName() {
		return "dlock.locked.call";
	}

	@Override
	public String toString() {
		return LockAttribute.describe(WithLock.class, this.method);
	}

}
