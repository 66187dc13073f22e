package io.dlock.internal.diagnostics;

import java.util.List;
import java.util.stream.Stream;

import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import org.springframework.beans.factory.aot.BeanFactoryInitializationAotContribution;
import org.springframework.beans.factory.aot.BeanFactoryInitializationAotProcessor;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.autoconfigure.AutoConfigurationPackages;
import org.springframework.context.annotation.ClassPathScanningCandidateComponentProvider;
import org.springframework.context.annotation.Conditional;
import org.springframework.stereotype.Component;
import org.springframework.util.ClassUtils;

/**
 * Reports annotated classes that no bean definition declares. It also registers them for
 * reflection, so that a native image fails to proxy such a bean instead of ignoring its
 * annotations.
 */
class UndeclaredBeanClassAotProcessor implements BeanFactoryInitializationAotProcessor {

	private static final Logger logger = LoggerFactory.getLogger(UndeclaredBeanClassAotProcessor.class);

	@Override
	public BeanFactoryInitializationAotContribution processAheadOfTime(ConfigurableListableBeanFactory beans) {
		var scanner = new ClassPathScanningCandidateComponentProvider(false);
		scanner.addIncludeFilter((reader, factory) -> Stream
			.of("WithLock", "WithPermit", "SingletonJob", "SingletonWorker")
			.anyMatch((name) -> reader.getAnnotationMetadata().hasAnnotatedMethods("io.dlock.annotation." + name)));
		// Such classes declare themselves, and this scanner cannot evaluate conditions.
		scanner.addExcludeFilter((reader, factory) -> Stream.of(Component.class.getName(), Conditional.class.getName())
			.anyMatch(reader.getAnnotationMetadata()::isAnnotated));
		List<String> packages = AutoConfigurationPackages.has(beans) ? AutoConfigurationPackages.get(beans) : List.of();
		return (generation, code) -> packages.stream()
			.flatMap((name) -> scanner.findCandidateComponents(name).stream())
			.map(BeanDefinition::getBeanClassName)
			.filter((name) -> ClassUtils.isPresent(name, beans.getBeanClassLoader()))
			.map((name) -> ClassUtils.resolveClassName(name, beans.getBeanClassLoader()))
			.filter((type) -> beans.getBeanNamesForType(type, true, false).length == 0)
			.forEach((type) -> {
				logger.warn("{} has dlock annotations, but no bean is declared with that class. If a @Bean method"
						+ " creates it, make it the method's return type, or it will not work in a native image",
						type.getName());
				generation.getRuntimeHints().reflection().registerType(type);
			});
	}

}
