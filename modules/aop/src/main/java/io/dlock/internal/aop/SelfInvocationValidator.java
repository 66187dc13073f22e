package io.dlock.internal.aop;

import java.lang.annotation.Annotation;
import java.lang.classfile.Attributes;
import java.lang.reflect.AccessFlag;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

import io.dlock.annotation.WithLock;
import io.dlock.internal.aop.SelfCallGraph.Body;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import org.springframework.asm.Type;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.support.AbstractBeanDefinition;
import org.springframework.core.annotation.MergedAnnotation;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.annotation.MergedAnnotations.SearchStrategy;
import org.springframework.core.env.Environment;
import org.springframework.util.Assert;
import org.springframework.util.StringUtils;

/**
 * Rejects a bean that calls an annotated method on {@code this}, which bypasses the
 * proxy. A false alarm would stop an application, so a call is accepted if its caller may
 * already hold the key, through an annotation or the API.
 */
final class SelfInvocationValidator {

	private static final Logger logger = LoggerFactory.getLogger(SelfInvocationValidator.class);

	private final Class<?> beanClass;

	private final SelfCallGraph graph;

	/** The annotated methods, by signature. */
	private final Map<String, Method> annotated = new HashMap<>();

	/** What each method reaches on {@code this}, up to the annotated methods. */
	private final Map<Body, Map<Body, Set<String>>> reachable = new LinkedHashMap<>();

	/** The descriptions of the calls that bypass an annotation. */
	private final Set<String> bypasses = new LinkedHashSet<>();

	/** The names of the methods from which those calls are reached. */
	private final Set<String> callers = new LinkedHashSet<>();

	private SelfInvocationValidator(Class<?> beanClass, List<Method> methods) {
		this.beanClass = beanClass;
		this.graph = new SelfCallGraph(beanClass);
		methods.forEach((method) -> this.annotated.put(method.getName() + Type.getMethodDescriptor(method), method));
		this.graph.methods()
			.filter((method) -> !method.is(AccessFlag.STATIC) && !method.is(AccessFlag.SYNTHETIC))
			.forEach((method) -> this.reachable.put(method, this.graph.reachableFrom(method,
					(callee) -> findAnnotated(callee) == null || callee.signature().equals(method.signature()))));
	}

	/**
	 * Validates a class or, for the default methods of a proxy, an interface.
	 * @param definition the bean's definition, or {@code null} if it has none
	 */
	static void validate(Class<?> beanClass, @Nullable AbstractBeanDefinition definition, BeanFactory beans) {
		String problem = null;
		try {
			List<Method> methods = findAnnotatedMethods(beanClass);
			problem = methods.isEmpty() ? null : new SelfInvocationValidator(beanClass, methods).check(definition);
		}
		catch (RuntimeException | LinkageError ex) { // Class files are parsed lazily.
			logger.warn("Failed to check {} for self-invocation: {}", beanClass.getName(), ex.toString());
		}
		if (problem != null) {
			String policy = beans.getBean("environment", Environment.class).getProperty("dlock.self-invocation", "");
			Assert.state(policy.strip().equalsIgnoreCase("log"), problem);
			logger.warn(problem);
		}
	}

	static List<Method> findAnnotatedMethods(Class<?> type) {
		return BeanIntrospector.findMethods(type, (method) -> !annotations(method).isEmpty());
	}

	static List<MergedAnnotation<Annotation>> annotations(Method method) {
		return MergedAnnotations.from(method, SearchStrategy.TYPE_HIERARCHY)
			.stream()
			.filter((annotation) -> annotation.getType().getPackageName().equals(WithLock.class.getPackageName()))
			.toList();
	}

	/** An annotation that no proxy applies has no caller that could wait. */
	static List<MergedAnnotation<Annotation>> interceptedAnnotations(Method method) {
		return annotations(method).stream().filter((found) -> found.getValue("waitTimeout").isPresent()).toList();
	}

	private @Nullable Method findAnnotated(Body method) {
		return (method.beanSlot() == 0 && !method.is(AccessFlag.PRIVATE) && !method.is(AccessFlag.STATIC))
				? this.annotated.get(method.signature()) : null;
	}

	/** Returns a message that lists the calls, or {@code null} if there is none. */
	private @Nullable String check(@Nullable AbstractBeanDefinition definition) {
		this.reachable.forEach((caller, callees) -> callees.forEach((callee, sites) -> check(caller, callee, sites)));
		// A bean cannot obtain its own proxy while it is being created or destroyed.
		List<Method> callbacks = BeanIntrospector.findMethods(this.beanClass,
				(method) -> IgnoredAnnotationValidator.isCallback(method, this.beanClass, definition));
		boolean inCallback = callbacks.stream().map(Method::getName).anyMatch(this.callers::contains);
		String remedy = inCallback ? "acquire its key with LockRegistry"
				: "inject the bean into itself with @Lazy and use that reference instead of 'this'";
		return this.bypasses.isEmpty() ? null : """
				%s calls annotated methods on 'this', or passes 'this' to code that can, which bypasses the proxy:
				- %s
				Move each annotated method to another bean, or %s. If a caller needs no lock, let both methods \
				call a private one. If the calls are correct, set dlock.self-invocation=log"""
			.formatted(this.beanClass.getName(), String.join("\n- ", this.bypasses), remedy);
	}

	private void check(Body caller, Body callee, Set<String> sites) {
		Method method = findAnnotated(callee);
		if (method == null || !runsOnTarget(caller)
				|| (isOfLibrary(caller) && Modifier.isPublic(method.getModifiers()))) {
			return; // The application may never use a library's convenience method.
		}
		for (MergedAnnotation<Annotation> annotation : interceptedAnnotations(method)) {
			if (!keys(annotation, method).allMatch((key) -> mayHold(caller, key))) {
				String bypassed = LockAttribute.describe(annotation.getType(), method);
				sites.forEach((site) -> this.bypasses.add(site + " calls " + bypassed));
				this.callers.add(caller.model().methodName().stringValue());
			}
		}
	}

	/**
	 * A final method runs on the proxy itself. A private one is invoked from outside only
	 * because of an annotation, and a constructor may store a lambda for any caller.
	 */
	private static boolean runsOnTarget(Body method) {
		if (method.is(AccessFlag.PRIVATE)) {
			return method.model().findAttribute(Attributes.runtimeVisibleAnnotations()).isPresent();
		}
		return !method.is(AccessFlag.FINAL) && !method.signature().startsWith("<init>");
	}

	private boolean isOfLibrary(Body method) {
		return !rootPackage(method.type()).equals(rootPackage(this.beanClass))
				&& !method.type().getProtectionDomain().equals(this.beanClass.getProtectionDomain());
	}

	private static List<String> rootPackage(Class<?> type) {
		return Stream.of(type.getPackageName().split("\\.")).limit(2).toList();
	}

	/** Whether a method, or one that calls it, may hold a key. */
	private boolean mayHold(Body method, String key) {
		return this.reachable.entrySet()
			.stream()
			.filter((entry) -> entry.getValue().containsKey(method))
			.anyMatch((entry) -> {
				Method outer = findAnnotated(entry.getKey());
				Stream<String> held = (outer != null) ? annotations(outer).stream().flatMap((own) -> keys(own, outer))
						: Stream.empty();
				return held.anyMatch((other) -> mayBeEqual(key, other)) || this.graph.usesLockingApi(entry.getValue()
					.keySet()
					.stream()
					.filter((body) -> body.equals(entry.getKey()) || findAnnotated(body) == null));
			});
	}

	/** Returns the templates of the keys, where the method stands for its default key. */
	private static Stream<String> keys(MergedAnnotation<?> annotation, Method method) {
		List<String> keys = Stream.of("key", "name")
			.flatMap((attribute) -> annotation.getValue(attribute).stream())
			.flatMap((value) -> (value instanceof String[] several) ? Stream.of(several) : Stream.of((String) value))
			.filter(StringUtils::hasText)
			.toList();
		return keys.isEmpty() ? Stream.of(method.toString()) : keys.stream();
	}

	/** Compares the text that precedes the first expression or placeholder. */
	private static boolean mayBeEqual(String first, String second) {
		return first.equals(second) || startsLike(first, second) || startsLike(second, first);
	}

	private static boolean startsLike(String key, String template) {
		String prefix = template.replaceFirst("(?s)[#$]\\{.*", "");
		return !prefix.equals(template) && key.startsWith(prefix);
	}

}
