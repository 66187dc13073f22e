package io.dlock.internal.aop;

import java.lang.annotation.Annotation;
import java.lang.classfile.Attributes;
import java.lang.reflect.AccessFlag;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

import io.dlock.annotation.WithLock;
import io.dlock.internal.aop.SelfCallGraph.Body;
import org.jspecify.annotations.Nullable;

import org.springframework.asm.Type;
import org.springframework.core.annotation.MergedAnnotation;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.annotation.MergedAnnotations.SearchStrategy;
import org.springframework.util.StringUtils;

/**
 * Rejects a bean that calls an annotated method on {@code this}, which bypasses the
 * proxy. A false alarm would stop an application, so a call is accepted if its caller may
 * already hold the key, through an annotation or the API.
 */
final class SelfInvocationValidator {

	private final Class<?> beanClass;

	private final SelfCallGraph graph;

	/** The annotated methods, by signature. */
	private final Map<String, Method> annotated = new HashMap<>();

	/** What each method reaches on {@code this}, up to the annotated methods. */
	private final Map<Body, Set<Body>> reachable = new LinkedHashMap<>();

	private SelfInvocationValidator(Class<?> beanClass, List<Method> methods) {
		this.beanClass = beanClass;
		this.graph = new SelfCallGraph(beanClass);
		methods.forEach((method) -> this.annotated.put(method.getName() + Type.getMethodDescriptor(method), method));
		this.graph.methods()
			.filter((method) -> !method.is(AccessFlag.STATIC) && !method.is(AccessFlag.SYNTHETIC))
			.forEach((method) -> this.reachable.put(method, this.graph.reachableFrom(method,
					(callee) -> findAnnotated(callee) == null || callee.signature().equals(method.signature()))));
	}

	/** Validates a class or, for the default methods of a proxy, an interface. */
	static void validate(Class<?> beanClass) {
		List<Method> methods = findAnnotatedMethods(beanClass);
		if (!methods.isEmpty()) {
			SelfInvocationValidator validator = new SelfInvocationValidator(beanClass, methods);
			validator.reachable
				.forEach((caller, callees) -> callees.forEach((callee) -> validator.check(caller, callee)));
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
	static boolean isIntercepted(MergedAnnotation<?> annotation) {
		return annotation.getValue("waitTimeout").isPresent();
	}

	private @Nullable Method findAnnotated(Body method) {
		return (method.beanSlot() == 0 && !method.is(AccessFlag.PRIVATE)) ? this.annotated.get(method.signature())
				: null;
	}

	private void check(Body caller, Body callee) {
		Method method = findAnnotated(callee);
		if (method == null || !runsOnTarget(caller)
				|| (isOfLibrary(caller) && Modifier.isPublic(method.getModifiers()))) {
			return; // The application may never use a library's convenience method.
		}
		for (MergedAnnotation<Annotation> annotation : annotations(method)) {
			if (isIntercepted(annotation) && !keys(annotation, method).allMatch((key) -> mayHold(caller, key))) {
				throw new InvalidLockAnnotationException(annotation.getType(), method,
						"""
								%s.%s calls this method on 'this', which bypasses the annotation. Move the method to another \
								bean, or inject the bean into itself with @Lazy and call that reference. Alternatively, give the \
								caller an annotation with the same key. If the caller needs no lock, let both methods call a private \
								one"""
							.formatted(caller.type().getName(), caller.model().methodName()));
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
			.filter((entry) -> entry.getValue().contains(method))
			.anyMatch((entry) -> {
				Method outer = findAnnotated(entry.getKey());
				Stream<String> held = (outer != null) ? annotations(outer).stream().flatMap((own) -> keys(own, outer))
						: Stream.empty();
				return held.anyMatch((other) -> mayBeEqual(key, other)) || entry.getValue()
					.stream()
					.filter((body) -> body.equals(entry.getKey()) || findAnnotated(body) == null)
					.anyMatch(this.graph::usesLockingApi);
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
