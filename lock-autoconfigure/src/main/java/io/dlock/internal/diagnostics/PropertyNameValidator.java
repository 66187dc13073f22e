package io.dlock.internal.diagnostics;

import java.lang.reflect.RecordComponent;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.stream.IntStream;

import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import org.springframework.aot.AotDetector;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.context.properties.source.ConfigurationProperty;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName.Form;
import org.springframework.boot.context.properties.source.ConfigurationPropertySource;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.context.properties.source.InvalidConfigurationPropertyValueException;
import org.springframework.boot.context.properties.source.IterableConfigurationPropertySource;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.Environment;
import org.springframework.core.env.PropertySource;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.core.env.SystemEnvironmentPropertySource;

/**
 * Fails startup if a {@code dlock.*} property is unknown, before any bean can act on the
 * default that the property was meant to override. Like Spring Boot's own check for
 * unknown fields, it ignores environment variables and system properties: Kubernetes
 * defines {@code DLOCK_SERVICE_HOST} for a service named "dlock".
 */
public final class PropertyNameValidator implements BeanFactoryPostProcessor {

	private static final Logger logger = LoggerFactory.getLogger(PropertyNameValidator.class);

	private static final ConfigurationPropertyName PREFIX = ConfigurationPropertyName.of("dlock");

	/**
	 * Suggestions for likely mistakes that are not misspellings, keyed by the normalized
	 * name of the mistake.
	 */
	private static final Map<String, String> ALIASES = Map.of("sentinel.host", "dlock.sentinel.nodes", "sentinel.port",
			"dlock.sentinel.nodes", "cluster.host", "dlock.cluster.nodes", "cluster.port", "dlock.cluster.nodes", "uri",
			"dlock.url", "ssl", "dlock.ssl.enabled", "jdbc.url", "dlock.jdbc.data-source", "leasetime", "dlock.ttl",
			"renewttl", "dlock.ttl");

	private static final int MAX_EDIT_DISTANCE = 2;

	private final Map<ConfigurationPropertyName, Class<?>> types = new LinkedHashMap<>();

	public PropertyNameValidator(Class<? extends Record> properties) {
		this.types.put(PREFIX.append("enabled"), Boolean.class);
		register(PREFIX, properties);
	}

	private void register(ConfigurationPropertyName name, Class<?> type) {
		this.types.put(name, type);
		if (type.isRecord()) {
			for (RecordComponent component : type.getRecordComponents()) {
				String dashed = component.getName().replaceAll("([A-Z])", "-$1").toLowerCase(Locale.ROOT);
				register(name.append(dashed), component.getType());
			}
		}
	}

	@Override
	public void postProcessBeanFactory(ConfigurableListableBeanFactory beanFactory) {
		// Injection could create a FactoryBean of the application to check its type.
		Environment environment = beanFactory.getBean(ConfigurableApplicationContext.ENVIRONMENT_BEAN_NAME,
				Environment.class);
		if (!EnabledProperty.isEnabled(environment)) {
			if (AotDetector.useGeneratedArtifacts()) {
				throw new InvalidConfigurationPropertyValueException("dlock.enabled", "false",
						"Ahead-of-time processing enabled dlock when the application was built."
								+ " Remove this property or rebuild the application.");
			}
			logger.warn("dlock remains enabled because dlock.enabled was set to false after auto-configuration"
					+ " was evaluated. To disable dlock, set the property in application.yml or as an environment variable");
		}
		List<String> unknown = new ArrayList<>();
		for (ConfigurationPropertySource source : ConfigurationPropertySources.get(environment)) {
			if (source instanceof IterableConfigurationPropertySource names && !isSystemSource(source)) {
				names.stream().filter(PREFIX::isAncestorOf).forEach((name) -> {
					ConfigurationProperty property = source.getConfigurationProperty(name);
					if (property != null && !isKnown(name, property.getValue())) {
						unknown.add(describe(name, property));
					}
				});
			}
		}
		if (!unknown.isEmpty()) {
			throw new UnknownPropertiesException(unknown);
		}
	}

	private static boolean isSystemSource(ConfigurationPropertySource source) {
		return source.getUnderlyingSource() instanceof PropertySource<?> underlying
				&& (underlying instanceof SystemEnvironmentPropertySource
						|| underlying.getName().equals(StandardEnvironment.SYSTEM_ENVIRONMENT_PROPERTY_SOURCE_NAME)
						|| underlying.getName().equals(StandardEnvironment.SYSTEM_PROPERTIES_PROPERTY_SOURCE_NAME));
	}

	private boolean isKnown(ConfigurationPropertyName name, Object value) {
		Class<?> type = this.types.get(name);
		if (type != null) {
			// YAML represents a section without entries as an empty value.
			return !type.isRecord() || value.toString().isEmpty();
		}
		// The binder accepts an index with or without brackets.
		return this.types.get(name.getParent()) == List.class && name.getLastElement(Form.ORIGINAL).matches("\\d+");
	}

	/** Returns the properties found by the most specific rule that finds any. */
	private List<String> suggestions(ConfigurationPropertyName unknown) {
		String name = normalize(unknown.toString());
		String lastElement = name.substring(name.lastIndexOf('.') + 1);
		String section = name.substring(0, name.lastIndexOf('.') + 1);
		List<Predicate<String>> rules = List.of((known) -> known.equals(ALIASES.get(name)),
				(known) -> editDistance(normalize(known), name) <= 1,
				(known) -> name.startsWith(normalize(known) + "."), (known) -> name.endsWith("." + normalize(known)),
				(known) -> name.length() > 2 * MAX_EDIT_DISTANCE
						&& editDistance(normalize(known), name) <= MAX_EDIT_DISTANCE,
				(known) -> normalize(known).contains(lastElement),
				(known) -> editDistance(normalize(known), lastElement) <= 1,
				(known) -> !section.isEmpty() && normalize(known).startsWith(section));
		List<String> properties = this.types.entrySet()
			.stream()
			.filter((entry) -> !entry.getValue().isRecord())
			.map((entry) -> entry.getKey().toString())
			.toList();
		return rules.stream()
			.map((rule) -> properties.stream().filter(rule).toList())
			.filter((matches) -> !matches.isEmpty())
			.findFirst()
			.orElse(List.of());
	}

	/** Removes the prefix, list indexes and dashes. */
	private static String normalize(String name) {
		return name.replaceAll("^dlock\\.|\\[\\d+]|-", "");
	}

	/** Returns the Levenshtein distance. */
	private static int editDistance(String first, String second) {
		int[] previous = IntStream.rangeClosed(0, second.length()).toArray();
		for (int i = 1; i <= first.length(); i++) {
			int[] current = new int[second.length() + 1];
			current[0] = i;
			for (int j = 1; j <= second.length(); j++) {
				int substitution = previous[j - 1] + ((first.charAt(i - 1) == second.charAt(j - 1)) ? 0 : 1);
				current[j] = Math.min(substitution, Math.min(previous[j], current[j - 1]) + 1);
			}
			previous = current;
		}
		return previous[second.length()];
	}

	/** Omits the value, which may be a password. */
	private String describe(ConfigurationPropertyName name, ConfigurationProperty property) {
		String description = "'%s' (origin: %s)".formatted(name, Objects.toString(property.getOrigin(), "unknown"));
		List<String> suggestions = suggestions(name);
		return suggestions.isEmpty() ? description
				: "%s. Did you mean '%s'?".formatted(description, String.join("' or '", suggestions));
	}

	@SuppressWarnings("serial")
	static final class UnknownPropertiesException extends RuntimeException {

		UnknownPropertiesException(List<String> descriptions) {
			super("The configuration contains unknown dlock properties:\n\n    " + String.join("\n    ", descriptions));
		}

	}

}
