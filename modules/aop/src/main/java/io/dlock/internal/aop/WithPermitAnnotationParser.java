package io.dlock.internal.aop;

import java.lang.reflect.Method;
import java.util.Objects;

import io.dlock.annotation.WithPermit;

import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.util.Assert;

/**
 * Turns a {@link WithPermit} annotation into a {@link WithPermitAttribute}.
 */
final class WithPermitAnnotationParser implements LockAnnotationParser {

	@Override
	public Class<WithPermit> annotationType() {
		return WithPermit.class;
	}

	@Override
	public LockAttribute parse(Method method, TargetBean bean, AttributeResolver resolver) {
		WithPermit annotation = Objects
			.requireNonNull(AnnotatedElementUtils.findMergedAnnotation(method, WithPermit.class));
		LockedMethodValidator.validateReturnType(WithPermit.class, method, bean.type());
		String template = annotation.key();
		if (template.isEmpty()) {
			// The suffix keeps the key apart from that of a lock on the same method.
			template = resolver.defaultId(method, bean) + ":permits";
			resolver.warnIfApplicationNameIsMissing(template);
		}
		return new WithPermitAttribute(method, bean.localId(method),
				resolver.parseKey(WithPermit.class, template, method), parsePermits(annotation.permits(), resolver),
				resolver.parseWaitTimeout(annotation.waitTimeout()),
				resolver.parseLockOptions(annotation.maxHold(), false));
	}

	private static int parsePermits(String declared, AttributeResolver resolver) {
		String resolved = resolver.resolve("permits", declared).strip();
		String problem = ("permits must be an integer of at least 1, but was '%s'. For a limit that is only known at"
				+ " runtime, use LockRegistry.obtainSemaphore")
			.formatted(resolved);
		try {
			int permits = Integer.parseInt(resolved);
			Assert.state(permits >= 1, problem);
			return permits;
		}
		catch (NumberFormatException ex) {
			throw new IllegalStateException(problem, ex);
		}
	}

}
