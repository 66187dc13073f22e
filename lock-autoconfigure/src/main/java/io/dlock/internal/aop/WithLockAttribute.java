package io.dlock.internal.aop;

import java.lang.reflect.Method;
import java.time.Duration;
import java.util.List;

import io.dlock.LockOptions;
import io.dlock.annotation.WithLock;
import org.jspecify.annotations.Nullable;

/**
 * The resolved settings of one bean's {@link WithLock} method.
 *
 * @param method the annotated method
 * @param name the bean and method name
 * @param keys the templates of the lock keys
 * @param waitTimeout how long a call waits for the locks
 * @param lockOptions the options with which the locks are obtained
 */
public record WithLockAttribute(Method method, String name, List<KeyTemplate> keys, Duration waitTimeout,
		LockOptions lockOptions) implements LockAttribute {

	/** Returns the distinct keys for a call, sorted to prevent deadlocks. */
	public List<String> resolveKeys(@Nullable Object[] arguments) {
		return this.keys.stream().map((key) -> key.evaluate(arguments)).distinct().sorted().toList();
	}

	@Override
	public String toString() {
		return LockAttribute.describe(WithLock.class, this.method);
	}

}
