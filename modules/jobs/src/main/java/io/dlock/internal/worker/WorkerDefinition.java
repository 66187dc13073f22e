package io.dlock.internal.worker;

import java.lang.reflect.Method;
import java.util.function.Supplier;

import io.dlock.annotation.SingletonWorker;
import io.dlock.internal.aop.KeyTemplate;
import io.dlock.internal.aop.LockAttribute;

import org.springframework.aop.support.AopUtils;
import org.springframework.util.ReflectionUtils;

/**
 * The resolved settings of one bean's {@link SingletonWorker} method.
 *
 * @param bean supplies the bean, including its proxy
 * @param method the annotated method
 * @param displayName supplies the {@linkplain #name() name}
 * @param keyTemplate the template of the lock key
 */
record WorkerDefinition(Supplier<Object> bean, Method method, Supplier<String> displayName,
		KeyTemplate keyTemplate) implements LockAttribute {

	@Override
	public String name() {
		return this.displayName.get();
	}

	/** Invokes the method without arguments through the bean's proxy. */
	void invoke() {
		Object target = this.bean.get();
		Method invocable = AopUtils.selectInvocableMethod(this.method, target.getClass());
		ReflectionUtils.makeAccessible(invocable);
		ReflectionUtils.invokeMethod(invocable, target);
	}

	@Override
	public String toString() {
		return "Worker '" + name() + "'";
	}

}
