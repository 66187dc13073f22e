package io.dlock.internal.aop;

import java.lang.reflect.Method;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

import io.dlock.LockOptions;
import io.dlock.annotation.WithLock;

import org.springframework.boot.context.properties.bind.BindResult;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.annotation.MergedAnnotation;
import org.springframework.util.Assert;

/**
 * Turns a {@link WithLock} annotation into a {@link WithLockAttribute}.
 */
final class WithLockAnnotationParser implements LockAnnotationParser {

	/** The default of {@code dlock.wait-timeout}. */
	private static final Duration DEFAULT_WAIT_TIMEOUT = Duration.ofSeconds(30);

	@Override
	public Class<WithLock> annotationType() {
		return WithLock.class;
	}

	@Override
	public LockAttribute parse(Method method, TargetBean bean, AttributeResolver resolver) {
		WithLock annotation = Objects
			.requireNonNull(AnnotatedElementUtils.findMergedAnnotation(method, WithLock.class));
		LockedMethodValidator.validateReturnType(WithLock.class, method, bean.type());
		String id = resolver.defaultId(method, bean);
		String[] templates = annotation.key();
		if (templates.length == 0) {
			resolver.warnIfApplicationNameIsMissing(id);
			templates = new String[] { id };
		}
		List<KeyTemplate> keys = Stream.of(templates)
			.map((template) -> resolver.parseKey(WithLock.class, template, method))
			.toList();
		boolean untilCommit = annotation.untilCommit() && AttributeResolver.joinsCallerTransaction(method, bean);
		LockOptions options = parseSharing(annotation, resolver.parseLockOptions(annotation.maxHold(), untilCommit),
				resolver);
		return new WithLockAttribute(method, bean.localId(method), keys, parseWaitTimeout(annotation, resolver),
				options);
	}

	@Override
	public List<String> declaredKeys(MergedAnnotation<?> annotation) {
		return List.of(annotation.getStringArray("key"));
	}

	/** Adds {@code permits} and {@code shared}, whose values the options validate. */
	private static LockOptions parseSharing(WithLock annotation, LockOptions exclusive, AttributeResolver resolver) {
		LockOptions options = exclusive;
		// A placeholder that resolves to nothing must not turn a semaphore into a lock.
		if (!annotation.permits().isEmpty()) {
			options = options.withPermits(parsePermits(resolver.resolve("permits", annotation.permits()).strip()));
		}
		if (annotation.shared()) {
			options = options.withShared();
			Assert.state(annotation.key().length > 0, "shared requires a key, because no writer uses the default key"
					+ " of this method. Set the key that the writers lock");
		}
		return options;
	}

	private static int parsePermits(String resolved) {
		try {
			return Integer.parseInt(resolved);
		}
		catch (NumberFormatException ex) {
			throw new IllegalStateException(
					"permits must be an integer of at least 1, but was '%s'".formatted(resolved), ex);
		}
	}

	private static Duration parseWaitTimeout(WithLock annotation, AttributeResolver resolver) {
		Duration declared = resolver.parseOptionalDuration("waitTimeout", annotation.waitTimeout());
		if (declared != null) {
			return declared;
		}
		BindResult<Duration> configured = Binder.get(resolver.environment()).bind("dlock.wait-timeout", Duration.class);
		return configured.isBound() ? configured.get() : DEFAULT_WAIT_TIMEOUT;
	}

}
