package io.dlock.internal.aop;

import java.lang.annotation.Annotation;
import java.lang.reflect.Method;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

import io.dlock.annotation.WithLock;
import io.dlock.annotation.WithPermit;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;

import org.springframework.aop.ProxyMethodInvocation;
import org.springframework.aop.interceptor.ExposeBeanNameAdvisors;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.annotation.MergedAnnotation;

/**
 * Finds and caches the {@link LockAttribute}s of beans. Attributes belong to a bean
 * rather than a class, because the bean name is part of the default key.
 */
public final class LockAttributeSource {

	private final List<LockAnnotationParser<?>> parsers;

	private final AttributeResolver resolver;

	/** The attributes of the intercepted methods. */
	private final Map<TargetBean, Map<Method, LockAttribute>> attributes = new ConcurrentHashMap<>();

	/** Avoids inspecting each instance of a prototype or request-scoped bean. */
	private final Set<Class<?>> validTypes = ConcurrentHashMap.newKeySet();

	/**
	 * Creates a source for {@link WithLock} and further annotations. If a method has
	 * several, the first matching parser applies. The parser for {@link WithLock} is
	 * consulted last.
	 */
	public LockAttributeSource(ConfigurableListableBeanFactory beanFactory, LockAnnotationParser<?>... parsers) {
		this(Stream.concat(Stream.of(parsers), Stream.of(new WithLockAnnotationParser())).toList(),
				new AttributeResolver(beanFactory));
	}

	private LockAttributeSource(List<LockAnnotationParser<?>> parsers, AttributeResolver resolver) {
		this.parsers = parsers;
		this.resolver = resolver;
	}

	/**
	 * Creates the source for {@link WithPermit}. A method has one attribute in each
	 * source, and can therefore have both a lock and a permit.
	 */
	LockAttributeSource createPermitSource() {
		return new LockAttributeSource(List.of(new WithPermitAnnotationParser()), this.resolver);
	}

	ConfigurableListableBeanFactory beanFactory() {
		return this.resolver.beanFactory();
	}

	/** Returns the parser of an annotation, or none if it is not a lock annotation. */
	Stream<LockAnnotationParser<?>> parsersOf(MergedAnnotation<?> annotation) {
		return this.parsers.stream().filter((parser) -> parser.annotationType() == annotation.getType());
	}

	/** Rejects a lock annotation on the type itself. */
	void validateType(Class<?> type) {
		if (!this.validTypes.contains(type)) {
			new IgnoredAnnotationValidator(this).validateType(type);
			this.validTypes.add(type);
		}
	}

	/** Whether a {@link LockInterceptor} applies to the method. */
	boolean isIntercepted(Method method) {
		return this.parsers.stream()
			.anyMatch((parser) -> parser.isIntercepted()
					&& AnnotatedElementUtils.hasAnnotation(method, parser.annotationType()));
	}

	/** Returns the parser of a method that has a lock annotation. */
	LockAnnotationParser<?> parserOf(Method method) {
		return this.parsers.stream()
			.filter((parser) -> AnnotatedElementUtils.hasAnnotation(method, parser.annotationType()))
			.findFirst()
			.orElseThrow();
	}

	/** Returns the attribute of an intercepted invocation. */
	public LockAttribute getAttribute(MethodInvocation invocation) {
		String beanName = ExposeBeanNameAdvisors.getBeanName(invocation);
		Object target = invocation.getThis();
		LockAttribute attribute = (target != null) ? findAttribute(beanName, target, invocation.getMethod()) : null;
		if (attribute == null) {
			// The method belongs to an interface that only the proxy implements.
			Object proxy = ((ProxyMethodInvocation) invocation).getProxy();
			attribute = findAttribute(beanName, proxy, invocation.getMethod());
		}
		return Objects.requireNonNull(attribute);
	}

	/** Returns the attribute that applies to a call of a bean's method, if any. */
	public @Nullable LockAttribute findAttribute(String beanName, Object bean, Method method) {
		for (Class<?> type : BeanIntrospector.findTypes(bean)) {
			LockAttribute attribute = findAttributes(beanName, type)
				.get(BeanIntrospector.findImplementation(method, type));
			if (attribute != null) {
				return attribute;
			}
		}
		return null;
	}

	/**
	 * Returns the attributes of a bean's intercepted methods, including inherited ones.
	 * @throws InvalidLockAnnotationException if an annotation is invalid
	 */
	Map<Method, LockAttribute> findAttributes(String beanName, Class<?> type) {
		return this.attributes.computeIfAbsent(new TargetBean(beanName, type), this::parseAttributes);
	}

	private Map<Method, LockAttribute> parseAttributes(TargetBean bean) {
		Map<Method, LockAttribute> parsed = new HashMap<>();
		for (Method method : BeanIntrospector.findMethods(bean.type(), this::isIntercepted)) {
			parsed.put(method, parse(method, bean));
		}
		new IgnoredAnnotationValidator(this).validateInterfaces(bean.type(), parsed.keySet());
		return parsed;
	}

	/**
	 * Parses the lock annotation of a method, without caching the result.
	 * @throws InvalidLockAnnotationException if the annotation or the method is invalid
	 */
	public LockAttribute parse(Method method, TargetBean bean) {
		return parse(parserOf(method), method, bean);
	}

	private <A extends Annotation> LockAttribute parse(LockAnnotationParser<A> parser, Method method, TargetBean bean) {
		try {
			A annotation = AnnotatedElementUtils.findMergedAnnotation(method, parser.annotationType());
			LockAttribute attribute = parser.parse(Objects.requireNonNull(annotation), method, bean, this.resolver);
			LockedMethodValidator.validateAsyncMode(method, beanFactory());
			return attribute;
		}
		catch (InvalidLockAnnotationException ex) {
			throw ex;
		}
		catch (RuntimeException ex) {
			// A failed check is replaced, so that the root cause names the method.
			Throwable cause = (ex instanceof IllegalStateException) ? ex.getCause() : ex;
			throw new InvalidLockAnnotationException(parser.annotationType(), method, ex.getMessage(), cause);
		}
	}

	/** Returns the attributes of the intercepted methods of all beans created so far. */
	public Stream<LockAttribute> attributes() {
		return this.attributes.values().stream().flatMap((beanAttributes) -> beanAttributes.values().stream());
	}

}
