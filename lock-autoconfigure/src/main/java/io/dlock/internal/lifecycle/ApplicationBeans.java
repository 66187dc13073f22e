package io.dlock.internal.lifecycle;

import java.lang.reflect.Executable;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Stream;

import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.WithLock;
import io.dlock.internal.aop.BeanIntrospector;
import org.jspecify.annotations.Nullable;

import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.ResolvableType;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Inspects the classes of the application's beans without instantiating any of them.
 */
public final class ApplicationBeans {

	/** ShedLock's annotation, which is optional. */
	public static final String SCHEDULER_LOCK = "net.javacrumbs.shedlock.spring.annotation.SchedulerLock";

	/** The classes that declare dlock's own beans. */
	private static final Pattern DLOCK_CLASS = Pattern
		.compile("io\\.dlock\\.(autoconfigure|test)\\.(\\w+Configuration(\\$\\w+)?|DlockProperties)");

	private final ConfigurableListableBeanFactory beanFactory;

	public ApplicationBeans(ConfigurableListableBeanFactory beanFactory) {
		this.beanFactory = beanFactory;
	}

	/** Returns the methods that have one of the annotations, as {@code Class.method}. */
	public List<String> methodsAnnotatedWith(String... annotationNames) {
		return types()
			.flatMap((type) -> methods(type).filter((method) -> BeanIntrospector.isAnnotated(method, annotationNames))
				.map((method) -> type.getSimpleName() + "." + method.getName()))
			.distinct()
			.sorted()
			.toList();
	}

	/** Returns the scheduled {@link WithLock} methods that ShedLock does not protect. */
	public Stream<Method> scheduledMethodsWithLock() {
		return types().flatMap(ApplicationBeans::methods)
			.filter((method) -> BeanIntrospector.isAnnotated(method, WithLock.class.getName())
					&& BeanIntrospector.isAnnotated(method, Scheduled.class.getName())
					&& !BeanIntrospector.isAnnotated(method, SCHEDULER_LOCK));
	}

	/** Returns whether a type has a method with one of the annotations. */
	static boolean hasMethodAnnotatedWith(Class<?> type, String... annotationNames) {
		return !isFrameworkClass(type.getName())
				&& methods(type).anyMatch((method) -> BeanIntrospector.isAnnotated(method, annotationNames));
	}

	/**
	 * Returns whether a field, constructor or method of a bean mentions a matching type.
	 */
	public boolean usesType(Predicate<Class<?>> filter) {
		return types().anyMatch((type) -> usesType(type, filter));
	}

	private static boolean usesType(Class<?> beanType, Predicate<Class<?>> filter) {
		List<ResolvableType> used = new ArrayList<>();
		try {
			ReflectionUtils.doWithFields(beanType, (field) -> used.add(ResolvableType.forField(field)));
			Stream.concat(Stream.<Executable>of(beanType.getDeclaredConstructors()), methods(beanType))
				.flatMap((executable) -> Stream.of(executable.getGenericParameterTypes()))
				.forEach((parameter) -> used.add(ResolvableType.forType(parameter)));
			methods(beanType).forEach((method) -> used.add(ResolvableType.forMethodReturnType(method)));
			// The type argument covers ObjectProvider and Optional.
			return used.stream()
				.anyMatch((type) -> filter.test(type.toClass()) || filter.test(type.getGeneric().toClass()));
		}
		catch (IllegalStateException | LinkageError | TypeNotPresentException ex) {
			return false; // The class refers to a missing optional dependency.
		}
	}

	/**
	 * Returns whether the application has a {@link SingletonJob}, or a bean whose class
	 * is unknown until it is created and which may therefore have one.
	 */
	public boolean mayHaveJobs() {
		if (!methodsAnnotatedWith(SingletonJob.class.getName()).isEmpty() || names().anyMatch(this::hasUnknownClass)) {
			return true;
		}
		return this.beanFactory.getParentBeanFactory() instanceof ConfigurableListableBeanFactory parent
				&& new ApplicationBeans(parent).mayHaveJobs();
	}

	private boolean hasUnknownClass(String name) {
		if (this.beanFactory.containsSingleton(name) || !this.beanFactory.containsBeanDefinition(name)) {
			return false;
		}
		BeanDefinition definition = this.beanFactory.getMergedBeanDefinition(name);
		String declaringClass = declaringClass(definition);
		if (declaringClass != null && isFrameworkClass(declaringClass)) {
			return false;
		}
		Class<?> type = this.beanFactory.getType(name, false);
		return type == null || type.isInterface() || definition.getFactoryMethodName() != null;
	}

	/** Returns the class that declares the bean's factory method, or the bean's class. */
	private @Nullable String declaringClass(BeanDefinition definition) {
		String factoryBean = definition.getFactoryBeanName();
		Class<?> factory = (factoryBean != null) ? this.beanFactory.getType(factoryBean, false) : null;
		return (factory != null) ? factory.getName() : definition.getBeanClassName();
	}

	/** Returns the names of all beans except dlock's own. */
	public Stream<String> names() {
		return Stream
			.concat(Stream.of(this.beanFactory.getBeanDefinitionNames()),
					Stream.of(this.beanFactory.getSingletonNames()))
			.distinct()
			.filter((name) -> !isDlockBean(name))
			.filter((name) -> !this.beanFactory.containsBeanDefinition(name)
					|| !this.beanFactory.getBeanDefinition(name).isAbstract());
	}

	/** If the declaring class is unknown, the name decides. */
	private boolean isDlockBean(String name) {
		return isDeclaredByDlock(name) || (name.startsWith("dlock") && this.beanFactory.containsBeanDefinition(name)
				&& declaringClass(this.beanFactory.getMergedBeanDefinition(name)) == null);
	}

	/**
	 * The name alone is not sufficient, because the application may have a bean such as
	 * {@code dlockDemoApplication}.
	 */
	boolean isDeclaredByDlock(String name) {
		if (!name.startsWith("dlock") || !this.beanFactory.containsBeanDefinition(name)) {
			return DLOCK_CLASS.matcher(name).matches();
		}
		String declaringClass = declaringClass(this.beanFactory.getMergedBeanDefinition(name));
		return declaringClass != null && DLOCK_CLASS.matcher(declaringClass).matches();
	}

	private Stream<Class<?>> types() {
		return names().flatMap(this::types).filter((type) -> !isFrameworkClass(type.getName())).distinct();
	}

	private Stream<Class<?>> types(String name) {
		Class<?> type = this.beanFactory.getType(name, false);
		if (type == null) {
			return Stream.empty();
		}
		if (!Proxy.isProxyClass(type)) {
			return Stream.of(ClassUtils.getUserClass(type));
		}
		Object singleton = this.beanFactory.getSingleton(name);
		Stream<Class<?>> target = (singleton != null) ? Stream.of(AopProxyUtils.ultimateTargetClass(singleton))
				: Stream.empty();
		return Stream.concat(target, Stream.of(type.getInterfaces()));
	}

	private static boolean isFrameworkClass(String className) {
		return Stream.of("org.springframework.", "java.", "jdk.").anyMatch(className::startsWith);
	}

	private static Stream<Method> methods(Class<?> type) {
		try {
			return Stream.of(ReflectionUtils.getUniqueDeclaredMethods(type, ReflectionUtils.USER_DECLARED_METHODS));
		}
		catch (IllegalStateException | LinkageError ex) {
			return Stream.empty(); // The class refers to a missing optional dependency.
		}
	}

}
