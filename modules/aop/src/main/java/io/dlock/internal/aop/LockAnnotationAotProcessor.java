package io.dlock.internal.aop;

import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

import org.springframework.aot.hint.ExecutableMode;
import org.springframework.aot.hint.ReflectionHints;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.aot.BeanRegistrationAotContribution;
import org.springframework.beans.factory.aot.BeanRegistrationAotProcessor;
import org.springframework.beans.factory.support.RegisteredBean;
import org.springframework.core.ResolvableType;
import org.springframework.core.env.Environment;
import org.springframework.util.ClassUtils;

/**
 * Registers each annotated method for reflection, along with the members that its keys
 * read. Starting from the parameters and the beans and types in a key, it follows every
 * public member whose name occurs in that key, which may register more than is needed.
 */
class LockAnnotationAotProcessor implements BeanRegistrationAotProcessor {

	private static final Pattern BEAN_OR_TYPE = Pattern.compile("(?<=@)\\w+|(?<=@'|T\\()[^')]+");

	@Override
	public BeanRegistrationAotContribution processAheadOfTime(RegisteredBean bean) {
		// The bean class of a repository is a FactoryBean, which exposes the interface.
		Class<?> exposed = bean.isInnerBean() ? null : bean.getBeanFactory().getType(bean.getBeanName(), false);
		Class<?> type = (exposed != null && exposed.isInterface()) ? exposed : bean.getBeanClass();
		// A native image has no class files. An abstract type may hide an override.
		if (bean.getBeanFactory().containsBean("dlockAttributeSource") && (!Modifier.isAbstract(type.getModifiers())
				|| bean.getBeanClass().getName().endsWith("RepositoryFactoryBean"))) {
			SelfInvocationValidator.validate(ClassUtils.getUserClass(type), bean.getMergedBeanDefinition(),
					bean.getBeanFactory());
		}
		return (generation, code) -> BeanIntrospector.findMethods(type, (method) -> !attributes(method).isEmpty())
			.forEach((method) -> register(generation.getRuntimeHints().reflection(), bean.getBeanFactory(), type,
					method));
	}

	private static String attributes(Method method) {
		return SelfInvocationValidator.annotations(method)
			.stream()
			.map((annotation) -> Arrays.deepToString(annotation.asMap().values().toArray()))
			.collect(Collectors.joining());
	}

	private static void register(ReflectionHints hints, BeanFactory beans, Class<?> beanClass, Method method) {
		String keys = beans.getBean("environment", Environment.class).resolvePlaceholders(attributes(method));
		MemberRegistrar registrar = new MemberRegistrar(hints, List.of(keys.split("(?U)\\W+")), new HashSet<>());
		registrar.register(method, beanClass);
		for (int i = 0; i < method.getParameterCount(); i++) {
			registrar.visit(ResolvableType.forMethodParameter(method, i, beanClass));
		}
		for (String name : BEAN_OR_TYPE.matcher(keys).results().map(MatchResult::group).toList()) {
			String className = name.contains(".") ? name : "java.lang." + name;
			if (beans.containsBean(name)) {
				registrar.visit(ResolvableType.forClass(beans.getType(name, false)));
			}
			else if (ClassUtils.isPresent(className, null)) {
				registrar.visit(ResolvableType.forClass(ClassUtils.resolveClassName(className, null)));
			}
		}
	}

	private record MemberRegistrar(ReflectionHints hints, List<String> names, Set<Object> visited) {

		void visit(ResolvableType type) {
			try {
				Class<?> owner = type.resolve();
				// ResolvableType's own toString() never returns for a recursive bound.
				if (owner != null
						&& this.visited.add(List.of(owner, type.getType(), Arrays.asList(type.resolveGenerics())))) {
					visit(type.getComponentType());
					Stream.of(type.getGenerics()).forEach(this::visit);
					Stream.of(owner.getMethods()).filter((method) -> isRead(method.getName())).forEach((method) -> {
						register(method, owner);
						visit(ResolvableType.forMethodReturnType(method, owner));
					});
					Stream.of(owner.getFields()).filter((field) -> isRead(field.getName())).forEach((field) -> {
						this.hints.registerType(owner).registerField(field);
						visit(ResolvableType.forField(field, owner));
					});
				}
			}
			catch (NoClassDefFoundError | TypeNotPresentException ex) {
				// The type needs a missing library, so no key can read it either.
			}
		}

		void register(Method method, Class<?> owner) {
			// SpEL and proxies invoke the declaration in a public supertype.
			this.hints.registerType(owner)
				.registerMethod(method, ExecutableMode.INVOKE)
				.registerMethod(ClassUtils.getPubliclyAccessibleMethodIfPossible(method, owner), ExecutableMode.INVOKE);
		}

		private boolean isRead(String member) {
			// KeyTemplate unboxes Kotlin's value classes.
			return member.equals("unbox-impl")
					|| this.names.stream().anyMatch((name) -> member.matches("(?i)(get|is)?" + name));
		}

	}

}
