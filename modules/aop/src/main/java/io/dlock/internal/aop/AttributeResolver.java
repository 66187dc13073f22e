package io.dlock.internal.aop;

import java.lang.annotation.Annotation;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import java.util.stream.Stream;

import io.dlock.LockOptions;
import io.dlock.internal.core.ConfiguredName;
import io.dlock.internal.core.LockRequest;
import io.dlock.internal.core.RegistrySettings;
import io.dlock.internal.store.StoredText;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.Environment;
import org.springframework.expression.ParseException;
import org.springframework.format.datetime.standard.DurationFormatterUtils;
import org.springframework.util.Assert;

/**
 * Resolves the values that lock annotations have in common, such as keys and durations,
 * including their placeholders and defaults. There is one resolver for each application
 * context.
 * <p>
 * The default ID of a method, and therefore its default key, is
 * {@code application:bean.method(ParameterTypes)}. That format must never change, or two
 * versions would not exclude each other during a rolling deployment.
 */
public final class AttributeResolver {

	/** Even a random value with two outcomes escapes only once in a billion startups. */
	private static final int RANDOM_SAMPLES = 31;

	private static final Logger logger = LoggerFactory.getLogger(AttributeResolver.class);

	private final ConfigurableListableBeanFactory beanFactory;

	private final Environment environment;

	/** The IDs of the methods that are candidates for each display name. */
	private final Map<String, Set<String>> idsByDisplayName = new ConcurrentHashMap<>();

	private final AtomicBoolean missingApplicationNameLogged = new AtomicBoolean();

	/**
	 * Cached, because a binder for each of 200 methods would slow the startup by a
	 * quarter. Concurrent callers may each create one, which is harmless.
	 */
	private volatile @Nullable PropertyLookup properties;

	public AttributeResolver(ConfigurableListableBeanFactory beanFactory) {
		this.beanFactory = beanFactory;
		this.environment = beanFactory.getBean(ConfigurableApplicationContext.ENVIRONMENT_BEAN_NAME, Environment.class);
	}

	/** Returns an ID that is unique among the applications that share a store. */
	public String defaultId(Method method, TargetBean bean) {
		String applicationName = applicationName();
		String localId = bean.localId(method);
		return applicationName.isBlank() ? localId : applicationName + ":" + localId;
	}

	private String applicationName() {
		return this.environment.getProperty("spring.application.name", "");
	}

	/** Checks the application name, once a default ID is used as a key or a name. */
	public void checkApplicationName(String defaultId) {
		String name = applicationName();
		if (!name.isBlank()) {
			rejectStrayCharacters("spring.application.name '%s', which is part of the default key,".formatted(name),
					name);
			checkPlaceholders("${spring.application.name:}", name, name);
		}
		else if (this.missingApplicationNameLogged.compareAndSet(false, true)) {
			logger.warn("spring.application.name is not set, so default names and keys such as '{}' may collide with"
					+ " those of another application that uses the same store. The applications would then share"
					+ " locks and skip each other's work. Set the property", defaultId);
		}
	}

	/**
	 * Returns the name for logs, metrics and the dashboard: the explicit name, or else a
	 * constant key that no other method uses, or else the bean and method name. It is
	 * computed on demand because a method that is parsed later may use the same key.
	 */
	public Supplier<String> displayName(String id, KeyTemplate key, Method method, TargetBean bean) {
		String defaultId = defaultId(method, bean);
		String fallback = bean.localId(method);
		boolean explicit = !id.equals(defaultId);
		String candidate = explicit ? id : key.constantValue();
		if (candidate == null || candidate.equals(defaultId)) {
			return () -> fallback;
		}
		Set<String> ids = this.idsByDisplayName.computeIfAbsent(candidate, (name) -> ConcurrentHashMap.newKeySet());
		ids.add(id);
		return () -> (explicit || ids.size() == 1) ? candidate : fallback;
	}

	/**
	 * Parses a key, which must not be blank. Falling back to the default key would give
	 * each method its own lock, although the methods declare the same key.
	 * @param template the declared key, or the default key if the annotation has none
	 */
	public KeyTemplate parseKey(Class<? extends Annotation> annotationType, String template, Method method) {
		KeyNotationValidator.validatePlaceholders(template, method, this::canResolve);
		Assert.state(!isRandom(template), () -> ("Key '%s' depends on a random value, so each instance would have"
				+ " its own lock. Use a value that is the same on all instances")
			.formatted(template));
		String resolved = resolve("key", template);
		Assert.state(!resolved.isBlank(),
				() -> "Key '%s' is blank. Give it a value, or omit it to use the default key".formatted(template));
		try {
			KeyTemplate key = new KeyTemplate(resolved, annotationType, method, this.beanFactory);
			checkPlaceholders(template, resolved, key.sample());
			rejectStrayCharacters("Key '%s'".formatted(resolved), key.sample());
			Assert.state(StoredText.isValidKey(key.sample()),
					() -> "Key '%s' must not start with '}', and must have at most 500 characters"
						.formatted(StoredText.sanitize(resolved)));
			return key;
		}
		catch (ParseException ex) {
			throw new IllegalStateException(
					"Key '%s' contains an invalid SpEL expression: %s".formatted(resolved, ex.getSimpleMessage()), ex);
		}
	}

	/**
	 * Applies the rule of {@link ConfiguredName} to a name and to its placeholders.
	 * @param declared the name before its placeholders are resolved
	 */
	public void checkName(String declared, String resolved) {
		checkPlaceholders(declared, resolved, resolved);
		rejectStrayCharacters("name '%s'".formatted(resolved), resolved);
	}

	/**
	 * Checks each value, because its end may be the middle of a key, as in
	 * <code>${region}:sync</code>.
	 * @param literalText the resolved text without its expressions
	 */
	private void checkPlaceholders(String declared, String resolved, String literalText) {
		for (String placeholder : properties().findPlaceholders(declared)) {
			String value = canResolve(placeholder) ? resolve("value", placeholder) : "";
			boolean trimmedOrInExpression = resolved.contains(value.strip()) && !literalText.contains(value);
			if (!trimmedOrInExpression) {
				rejectStrayCharacters("The value '%s' of %s".formatted(value, placeholder), value);
			}
		}
	}

	private static void rejectStrayCharacters(String subject, String text) {
		String problem = ConfiguredName.findProblem(text);
		Assert.state(problem == null,
				() -> "%s %s. %s".formatted(StoredText.sanitize(subject), problem, ConfiguredName.CHANGE_ADVICE));
	}

	/**
	 * Whether the method's work is part of its caller's transaction, if there is one, so
	 * that the lock has to be held until that transaction completes.
	 */
	public static boolean joinsCallerTransaction(Method method, TargetBean bean) {
		boolean asynchronous = CompletionStage.class.isAssignableFrom(method.getReturnType());
		return !asynchronous && !TransactionDetector.runsOutsideCallerTransaction(method, bean.type());
	}

	public LockOptions parseLockOptions(String maxHoldValue, boolean untilCommit) {
		LockOptions options = LockOptions.defaults().withUntilCommit(untilCommit);
		Duration maxHold = parseOptionalDuration("maxHold", maxHoldValue);
		if (maxHold == null) {
			return options;
		}
		Assert.state(!maxHold.isZero(), "maxHold must be positive. For no limit, omit maxHold");
		return options.withMaxHold(maxHold);
	}

	WaitTimeout parseWaitTimeout(String value, Class<? extends Annotation> annotationType, Method method) {
		Duration declared = parseOptionalDuration("waitTimeout", value);
		if (declared != null) {
			return new WaitTimeout(declared, "waitTimeout of " + LockAttribute.describe(annotationType, method));
		}
		Duration configured = properties().get(LockRequest.TIMEOUT_PROPERTY, Duration.class);
		return new WaitTimeout(Objects.requireNonNullElse(configured, RegistrySettings.DEFAULT_WAIT_TIMEOUT),
				LockRequest.TIMEOUT_PROPERTY);
	}

	private PropertyLookup properties() {
		if (this.properties == null) {
			this.properties = new PropertyLookup(this.beanFactory);
		}
		return this.properties;
	}

	public @Nullable Duration parseOptionalDuration(String attribute, String value) {
		return resolve(attribute, value).isBlank() ? null : parseDuration(attribute, value);
	}

	/**
	 * Parses a resolved value, and reports the problem if it is malformed or too small.
	 */
	public static int parseInteger(String value, int minimum, String problem) {
		long number = value.matches("\\d{1,10}") ? Long.parseLong(value) : Long.MIN_VALUE;
		Assert.state(number >= minimum && number <= Integer.MAX_VALUE, problem);
		return (int) number;
	}

	/** Requires a unit, because "30" could mean either seconds or milliseconds. */
	public Duration parseDuration(String attribute, String value) {
		String resolved = resolve(attribute, value).strip();
		String malformed = "%s must be a duration with a unit, such as 30s or 5m, but was '%s'".formatted(attribute,
				resolved);
		Assert.state(resolved.chars().anyMatch(Character::isLetter), malformed);
		Duration duration;
		try {
			duration = DurationFormatterUtils.detectAndParse(resolved);
		}
		catch (IllegalArgumentException ex) {
			throw new IllegalStateException(malformed, ex);
		}
		Assert.state(!duration.isNegative(),
				() -> "%s must not be negative, but was '%s'".formatted(attribute, resolved));
		return duration;
	}

	/**
	 * Resolves placeholders as {@code @Scheduled} does, which includes the sources of a
	 * custom placeholder configurer. The bean factory's default resolver ignores unknown
	 * placeholders, so a second pass through the environment rejects them.
	 */
	public String resolve(String attribute, String value) {
		try {
			String resolved = Objects.requireNonNullElse(this.beanFactory.resolveEmbeddedValue(value), "");
			return this.environment.resolveRequiredPlaceholders(resolved);
		}
		catch (IllegalArgumentException ex) {
			throw new IllegalStateException("%s could not be resolved: %s".formatted(attribute, ex.getMessage()), ex);
		}
	}

	/** Whether {@link #resolve} finds all placeholders in a value. */
	public boolean canResolve(String value) {
		try {
			resolve("value", value);
			return true;
		}
		catch (IllegalStateException ex) {
			return false;
		}
	}

	/**
	 * Whether a value changes when it is resolved again. This detects a {@code random.*}
	 * placeholder even if it is nested in other properties.
	 */
	public boolean isRandom(String value) {
		return canResolve(value)
				&& Stream.generate(() -> resolve("value", value)).limit(RANDOM_SAMPLES).distinct().count() > 1;
	}

	public ConfigurableListableBeanFactory beanFactory() {
		return this.beanFactory;
	}

	/** How long a call waits, and the name of the attribute or property that says so. */
	record WaitTimeout(Duration duration, String setting) {
	}

}
