package io.dlock.autoconfigure;

import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.regex.Pattern;

import io.dlock.LockOptions;
import io.dlock.autoconfigure.DlockProperties.Fence;
import io.dlock.autoconfigure.DlockProperties.Store;
import io.dlock.internal.core.ConfiguredName;
import io.dlock.internal.store.StoredText;
import org.jspecify.annotations.Nullable;

import org.springframework.boot.context.properties.source.InvalidConfigurationPropertyValueException;
import org.springframework.format.annotation.DurationFormat;
import org.springframework.format.datetime.standard.DurationFormatterUtils;
import org.springframework.util.ClassUtils;
import org.springframework.util.StringUtils;

/**
 * Validates the values of {@link DlockProperties}, and creates the exceptions that Spring
 * Boot reports for an invalid property.
 */
final class DlockPropertiesValidator {

	/** A host name, an IPv4 address, or an IPv6 address with at least two colons. */
	private static final Pattern HOST = Pattern.compile("[^\\s:/@\\[\\]]+|\\w*:\\w*:[\\w:.%]*");

	private static final Pattern BRACKETED_IPV6 = Pattern.compile("\\[(\\p{XDigit}*:){2}[\\w:.%-]*]");

	/** Includes the commas and the semicolon of Chinese and Japanese keyboards. */
	private static final Pattern SEPARATOR_OR_QUOTE = Pattern
		.compile("(?U)[\\s,;|\"'\\p{Pi}\\p{Pf}\\u3001\\uFF0C\\uFF1B]");

	/**
	 * Matches {@code [a]} and the first element of {@code [a,b]} or {@code [[a]b,c]}, but
	 * not {@code [a]b}.
	 */
	private static final Pattern BRACKETED_LIST = Pattern.compile("\\[\\[.*|\\[[^]]*]?|\\{[^}]*}?|\\([^)]*\\)?");

	/** Spring Boot binds a placeholder that it cannot resolve as literal text. */
	static final String UNRESOLVED_PLACEHOLDER = "The value contains an unresolved placeholder."
			+ " Define the property or environment variable that it refers to.";

	/** Netty and JDBC take a timeout as an {@code int} number of milliseconds. */
	private static final Duration MAX_TIMEOUT = Duration.ofDays(24);

	private final DlockProperties properties;

	DlockPropertiesValidator(DlockProperties properties) {
		this.properties = properties;
	}

	void validate() {
		checkNodes("dlock.sentinel.nodes", this.properties.sentinel().nodes());
		checkNodes("dlock.cluster.nodes", this.properties.cluster().nodes());
		checkList("dlock.leader-election.keys", this.properties.leaderElection().keys());
		checkList("dlock.fence.data-sources", this.properties.fence().dataSources());
		checkKeys();
		checkNames();
		checkAddress();
		checkTimes();
		checkFence();
		checkTable("jdbc.table-prefix", this.properties.jdbc().tablePrefix());
	}

	private void checkKeys() {
		String advice = " " + ConfiguredName.CHANGE_ADVICE + ".";
		String prefix = this.properties.keyPrefix();
		throwIf(prefix.contains("${"), "key-prefix", prefix, UNRESOLVED_PLACEHOLDER);
		throwIf(!prefix.matches("[^{}\\s\\p{C}]+"), "key-prefix", prefix,
				"The prefix must not be empty or contain braces, whitespace or control characters. Use a value such as 'dlock:'.");
		checkName("key-prefix", prefix, advice);
		// A placeholder can leave quotes in the middle, as in "shop":locks:
		throwIf(ConfiguredName.containsQuote(prefix), "key-prefix", prefix,
				"The prefix must not contain quotes." + advice);
		for (String key : this.properties.leaderElection().keys()) {
			throwIf(key.isBlank() || key.startsWith("}"), "leader-election.keys", key,
					"A key must not be blank or start with '}'.");
			throwIf(key.contains("${"), "leader-election.keys", key, UNRESOLVED_PLACEHOLDER);
			checkName("leader-election.keys", key, advice);
			throwIf(!StoredText.isValidKey(key), "leader-election.keys", key,
					"A key must have at most 500 characters.");
		}
	}

	/** Spaces around these names are ignored, except in the name of a fenced bean. */
	private void checkNames() {
		String instanceId = this.properties.instanceId();
		throwIf(StringUtils.containsWhitespace(instanceId), "instance-id", instanceId,
				"The instance ID must not contain whitespace.");
		checkName("instance-id", instanceId);
		checkName("host", this.properties.host());
		checkName("username", this.properties.username());
		checkName("ssl.bundle", this.properties.ssl().bundle());
		checkName("sentinel.master", this.properties.sentinel().master());
		checkName("sentinel.username", this.properties.sentinel().username());
		checkName("jdbc.data-source", this.properties.jdbc().dataSource());
		this.properties.fence().dataSources().forEach((name) -> checkName("fence.data-sources", name));
	}

	private static void checkName(String property, @Nullable String name) {
		checkName(property, name, "");
	}

	private static void checkName(String property, @Nullable String name, String advice) {
		String problem = (name != null) ? ConfiguredName.findProblem(name) : null;
		throwIf(problem != null, property, name, "The value " + problem + "." + advice);
	}

	private void checkFence() {
		Fence fence = this.properties.fence();
		checkTable("fence.table", fence.table());
		throwIf(fence.table() == null && !fence.dataSources().isEmpty(), "fence.data-sources", fence.dataSources(),
				"Fencing these data sources requires a table. Set dlock.fence.table.");
		throwIf(fence.table() != null && !ClassUtils.isPresent("org.springframework.jdbc.core.JdbcTemplate", null),
				"fence.table", fence.table(),
				"Fencing requires Spring JDBC. Add the dependency spring-boot-starter-jdbc.");
	}

	/**
	 * Rejects a list that Spring Boot has not split as intended. It splits only at
	 * commas, so any other notation becomes part of an element.
	 */
	private static void checkList(String fullName, List<String> elements) {
		if (elements.stream().anyMatch(DlockPropertiesValidator::hasListNotation)) {
			throw invalidList(fullName, elements);
		}
	}

	/**
	 * Like {@link #checkList}, but rejects empty elements and permits the brackets of an
	 * IPv6 address.
	 */
	static void checkNodes(String fullName, List<String> nodes) {
		if (nodes.stream()
			.map((node) -> BRACKETED_IPV6.matcher(node).replaceAll("host"))
			.anyMatch(DlockPropertiesValidator::hasListNotation)) {
			throw invalidList(fullName, nodes);
		}
		if (nodes.stream().anyMatch(String::isBlank)) {
			throw invalidProperty(fullName, String.join(",", nodes),
					"Each node must have the form host:port. Remove the empty element or the trailing comma.");
		}
		for (String node : nodes) {
			String problem = ConfiguredName.findProblem(node.strip());
			if (problem != null) {
				throw invalidProperty(fullName, node, "The value " + problem + ".");
			}
		}
	}

	private static boolean hasListNotation(String element) {
		String text = element.strip();
		return SEPARATOR_OR_QUOTE.matcher(text).find() || BRACKETED_LIST.matcher(text).matches();
	}

	private static InvalidConfigurationPropertyValueException invalidList(String fullName, List<String> elements) {
		return invalidProperty(fullName, String.join(",", elements),
				"An element must not be enclosed in brackets, or contain whitespace, quotes, ',', ';' or '|'."
						+ " Separate the elements with commas (" + fullName + "=first,second), or use a YAML list.");
	}

	private static void checkTable(String property, @Nullable String table) {
		throwIf(table != null && !table.matches("[\\w.$]+"), property, table,
				"The value must be an unquoted table name, optionally qualified with a schema.");
	}

	private void checkAddress() {
		String host = this.properties.host();
		Integer port = this.properties.port();
		boolean isSentinel = this.properties.sentinel().isSet();
		boolean isCluster = !this.properties.cluster().nodes().isEmpty();
		boolean hasNodes = isCluster || isSentinel;
		if (this.properties.url() != null && (hasNodes || host != null || port != null)) {
			throw RedisUrl.invalid("This property cannot be combined with dlock.host, dlock.port, dlock.sentinel.nodes"
					+ " or dlock.cluster.nodes. Remove one of them, or override it with an empty value.");
		}
		String reason = "This property cannot be combined with %s. Remove one of them, or override it with an empty value."
			.formatted(isSentinel ? "dlock.sentinel.*" : "dlock.cluster.nodes");
		throwIf(isCluster && isSentinel, "cluster.nodes", String.join(",", this.properties.cluster().nodes()), reason);
		throwIf(hasNodes && host != null, "host", host, reason);
		throwIf(hasNodes && port != null, "port", port, reason);
		throwIf(this.properties.database() < 0, "database", this.properties.database(),
				"The index must not be negative.");
		throwIf(isCluster && this.properties.database() > 0, "database", this.properties.database(),
				"Redis Cluster supports only database 0. Remove this property or dlock.cluster.nodes.");
		throwIf(host != null && host.contains("://"), "host", host,
				"The value must be a host name or an IP address. Use dlock.url for a URL.");
		throwIf(host != null && (!HOST.matcher(host).matches() || hasListNotation(host)), "host", host,
				"The value must be a host name or an IP address. Use dlock.port to set the port.");
		throwIf(port != null && (port < 1 || port > 65535), "port", port, "The port must be between 1 and 65535.");
		throwIf(!isSentinel && this.properties.sentinel().master() != null, "sentinel.nodes", "",
				"At least one sentinel node is required when dlock.sentinel.master is set.");
	}

	private void checkTimes() {
		Duration ttl = this.properties.ttl();
		Duration commandTimeout = this.properties.commandTimeout();
		Duration ackTimeout = this.properties.replicas().ackTimeout();
		checkTimeout("connect-timeout", this.properties.connectTimeout());
		checkTimeout("command-timeout", commandTimeout);
		checkTimeout("replicas.ack-timeout", ackTimeout);
		throwIf(ttl.compareTo(LockOptions.MIN_TTL) < 0, "ttl", ttl,
				"The TTL must be at least " + text(LockOptions.MIN_TTL) + " so that a lock survives a short GC pause.");
		throwIf(ttl.compareTo(LockOptions.MAX_TTL) > 0, "ttl", ttl,
				"The TTL must not exceed " + text(LockOptions.MAX_TTL) + ". Held locks are renewed automatically.");
		throwIf(this.properties.waitTimeout().isNegative(), "wait-timeout", this.properties.waitTimeout(),
				"The timeout must not be negative.");
		Duration lifetime = this.properties.jdbc().connectionLifetime();
		throwIf(lifetime.compareTo(Duration.ofSeconds(1)) < 0 || lifetime.compareTo(Duration.ofDays(1)) > 0,
				"jdbc.connection-lifetime", lifetime, "The connection lifetime must be between 1s and 1d.");
		Integer minAcks = this.properties.replicas().minAcks();
		throwIf(minAcks != null && minAcks < 0, "replicas.min-acks", minAcks,
				"The number of replicas must not be negative.");
		throwIf(this.properties.replicas().requiresAcks()
				&& (ackTimeout.compareTo(commandTimeout) >= 0 || ackTimeout.compareTo(ttl.dividedBy(2)) >= 0),
				"replicas.ack-timeout", ackTimeout,
				"The timeout must be less than both dlock.command-timeout and half of dlock.ttl.");
	}

	private static void checkTimeout(String property, Duration timeout) {
		throwIf(timeout.compareTo(Duration.ofMillis(1)) < 0, property, timeout, "The timeout must be at least 1ms.");
		throwIf(timeout.compareTo(MAX_TIMEOUT) > 0, property, timeout,
				"The timeout must not exceed " + text(MAX_TIMEOUT) + ".");
	}

	private static void throwIf(boolean invalid, String name, @Nullable Object value, String reason) {
		if (invalid) {
			throw invalid(name, value, reason);
		}
	}

	/**
	 * Creates the exception for an invalid value. If the value contains credentials, the
	 * property name is altered, because Spring Boot's failure analyzer would otherwise
	 * look it up and print the original value.
	 */
	static InvalidConfigurationPropertyValueException invalid(String name, @Nullable Object value, String reason) {
		return invalidProperty("dlock." + name, text(value), reason);
	}

	private static InvalidConfigurationPropertyValueException invalidProperty(String fullName, String text,
			String reason) {
		return new InvalidConfigurationPropertyValueException(
				fullName + (text.contains("@") ? " (without credentials)" : ""),
				text.replaceFirst("(?s).*@", "******@"), reason);
	}

	private static String text(@Nullable Object value) {
		if (value instanceof Duration time) {
			return DurationFormatterUtils.print(time, DurationFormat.Style.COMPOSITE);
		}
		return Objects.toString(value, "");
	}

	/**
	 * Verifies that the configured store is the one that was selected. Ahead-of-time
	 * processing selects the store at build time, and ignoring a different value at
	 * runtime would separate this instance from the others.
	 * @param built the store for which beans were defined
	 */
	void checkStore(Store built) {
		boolean isDefault = this.properties.store() == null && built != Store.MEMORY;
		throwIf(this.properties.store() != built && !isDefault, "store",
				Objects.toString(this.properties.store(), "").toLowerCase(Locale.ROOT),
				"The store cannot be changed after auto-configuration has selected it ("
						+ built.name().toLowerCase(Locale.ROOT)
						+ "). To use another store, set this property in application.yml or as an environment variable."
						+ " With ahead-of-time processing, set it at build time and rebuild the application.");
		// The store can be auto-detected, so this cannot be validated any earlier.
		throwIf(built == Store.JDBC && !this.properties.keyPrefix().equals("dlock:"), "key-prefix",
				this.properties.keyPrefix(),
				"The key prefix applies only to the Redis store. To separate applications in a database, set dlock.jdbc.table-prefix instead.");
	}

}
