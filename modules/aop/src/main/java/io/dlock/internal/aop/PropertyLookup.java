package io.dlock.internal.aop;

import java.util.LinkedHashSet;
import java.util.Set;

import org.jspecify.annotations.Nullable;

import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.bind.PropertySourcesPlaceholdersResolver;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.support.PropertySourcesPlaceholderConfigurer;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.PropertySources;

/**
 * Reads properties from the same sources as {@code @ConfigurationProperties}, for code
 * that runs during post-processing, when the properties bean cannot be used.
 */
public final class PropertyLookup {

	private final PropertySources sources;

	private final Binder binder;

	public PropertyLookup(ConfigurableListableBeanFactory beanFactory) {
		var configurers = beanFactory.getBeansOfType(PropertySourcesPlaceholderConfigurer.class, false, false);
		this.sources = (configurers.size() == 1) ? configurers.values().iterator().next().getAppliedPropertySources()
				: beanFactory
					.getBean(ConfigurableApplicationContext.ENVIRONMENT_BEAN_NAME, ConfigurableEnvironment.class)
					.getPropertySources();
		this.binder = new Binder(ConfigurationPropertySources.from(this.sources),
				new PropertySourcesPlaceholdersResolver(this.sources));
	}

	/** Returns the value of a property, or {@code null} if it is not set. */
	public <T> @Nullable T get(String name, Class<T> type) {
		return this.binder.bind(name, type).orElse(null);
	}

	/**
	 * Returns the placeholders of a text and of the properties that it refers to. One
	 * with a default value is returned both with and without it.
	 */
	Set<String> findPlaceholders(String text) {
		Set<String> placeholders = new LinkedHashSet<>();
		new PropertySourcesPlaceholdersResolver(this.sources) {

			@Override
			protected @Nullable String resolvePlaceholder(String name) {
				placeholders.add("${" + name + "}");
				return super.resolvePlaceholder(name);
			}

		}.resolvePlaceholders(text);
		return placeholders;
	}

}
