package io.dlock.internal.aop;

import java.lang.reflect.Method;

import io.dlock.LockOptions;
import io.dlock.annotation.WithPermit;
import io.dlock.internal.aop.AdmissionAttribute.RequestFactory;
import io.dlock.internal.aop.AttributeResolver.WaitTimeout;

/**
 * Turns a {@link WithPermit} annotation into an {@link AdmissionAttribute}.
 */
final class WithPermitAnnotationParser implements LockAnnotationParser<WithPermit> {

	@Override
	public Class<WithPermit> annotationType() {
		return WithPermit.class;
	}

	@Override
	public LockAttribute parse(WithPermit annotation, Method method, TargetBean bean, AttributeResolver resolver) {
		LockedMethodValidator.validateReturnType(method, bean.type());
		String template = annotation.key();
		if (template.isEmpty()) {
			// The suffix keeps the key apart from that of a lock on the same method.
			template = resolver.defaultId(method, bean) + ":permits";
			resolver.checkApplicationName(template);
		}
		String name = bean.localId(method);
		KeyTemplate key = resolver.parseKey(WithPermit.class, template, method);
		int permits = parsePermits(annotation.permits(), resolver);
		WaitTimeout timeout = resolver.parseWaitTimeout(annotation.waitTimeout(), WithPermit.class, method);
		LockOptions options = resolver.parseLockOptions(annotation.maxHold(), false);
		RequestFactory factory = (registry, arguments) -> registry
			.obtainSemaphore(key.evaluate(arguments), permits, options, name)
			.request(timeout.duration(), timeout.setting());
		return new AdmissionAttribute(WithPermit.class, method, name, "dlock.permit.call", factory);
	}

	private static int parsePermits(String declared, AttributeResolver resolver) {
		String resolved = resolver.resolve("permits", declared).strip();
		String problem = ("permits must be an integer of at least 1, but was '%s'. For a limit that is only known at"
				+ " runtime, use LockRegistry.obtainSemaphore")
			.formatted(resolved);
		return AttributeResolver.parseInteger(resolved, 1, problem);
	}

}
