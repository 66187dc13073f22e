package io.dlock.autoconfigure;

import java.util.Objects;

import org.jspecify.annotations.Nullable;

import org.springframework.boot.ssl.NoSuchSslBundleException;
import org.springframework.boot.ssl.SslBundle;
import org.springframework.boot.ssl.SslBundles;
import org.springframework.data.redis.connection.RedisClusterConfiguration;
import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisNode;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.util.StringUtils;

/**
 * Adapts {@link DlockProperties} to {@link DlockRedisConnectionDetails}. The URL and
 * placeholders are checked only here, so that a test with another store can leave them
 * unresolved.
 */
record PropertiesDlockRedisConnectionDetails(DlockProperties properties,
		SslBundles sslBundles) implements DlockRedisConnectionDetails {

	@Override
	public RedisConfiguration getRedisConfiguration() {
		if (this.properties.url() != null) {
			return standalone(RedisUrl.parse(this.properties.url()));
		}
		if (!this.properties.cluster().nodes().isEmpty()) {
			return withCredentials(cluster());
		}
		if (this.properties.sentinel().isSet()) {
			return withCredentials(sentinels(this.properties.sentinel()));
		}
		return withCredentials(standalone());
	}

	private <C extends RedisConfiguration & RedisConfiguration.WithAuthentication> C withCredentials(C redis) {
		redis.setUsername(this.properties.username());
		redis.setPassword(this.properties.password());
		return redis;
	}

	private RedisStandaloneConfiguration standalone() {
		RedisStandaloneConfiguration server = new RedisStandaloneConfiguration(
				resolved("host", Objects.requireNonNullElse(this.properties.host(), "localhost")),
				Objects.requireNonNullElse(this.properties.port(), RedisNode.DEFAULT_PORT));
		server.setDatabase(this.properties.database());
		return server;
	}

	private RedisStandaloneConfiguration standalone(RedisUrl url) {
		RedisStandaloneConfiguration server = new RedisStandaloneConfiguration(url.host(),
				Objects.requireNonNullElse(url.port(), RedisNode.DEFAULT_PORT));
		Integer database = (this.properties.database() != 0) ? this.properties.database() : null;
		String password = StringUtils.hasLength(this.properties.password()) ? this.properties.password() : null;
		server.setDatabase(Objects.requireNonNullElse(either("database", url.database(), database), 0));
		server.setUsername(either("username", url.username(), this.properties.username()));
		server.setPassword(either("password", url.password(), password));
		return server;
	}

	/** Returns a setting that can be either in the URL or in a separate property. */
	private static <T> @Nullable T either(String name, @Nullable T inUrl, @Nullable T inProperty) {
		if (inUrl != null && inProperty != null && !inUrl.equals(inProperty)) {
			throw RedisUrl.invalid("The " + name + " in the URL differs from dlock." + name
					+ ". Remove one of them, or override the property with an empty value.");
		}
		return (inUrl != null) ? inUrl : inProperty;
	}

	private static String resolved(String property, String value) {
		if (value.contains("${")) {
			throw DlockPropertiesValidator.invalid(property, value, DlockPropertiesValidator.UNRESOLVED_PLACEHOLDER);
		}
		return value;
	}

	private RedisClusterConfiguration cluster() {
		RedisClusterConfiguration cluster = new RedisClusterConfiguration();
		this.properties.cluster()
			.nodes()
			.forEach((node) -> cluster.addClusterNode(parse("cluster.nodes", node, RedisNode.DEFAULT_PORT)));
		return cluster;
	}

	private RedisSentinelConfiguration sentinels(DlockProperties.Sentinel properties) {
		int defaultPort = RedisNode.DEFAULT_SENTINEL_PORT;
		RedisSentinelConfiguration sentinels = new RedisSentinelConfiguration()
			.master(resolved("sentinel.master", Objects.requireNonNullElse(properties.master(), "mymaster")));
		properties.nodes().forEach((node) -> sentinels.addSentinel(parse("sentinel.nodes", node, defaultPort)));
		sentinels.setSentinelUsername(properties.username());
		sentinels.setSentinelPassword(properties.password());
		sentinels.setDatabase(this.properties.database());
		return sentinels;
	}

	/**
	 * Rejects URLs, which Spring Data would treat as host names, exposing any password in
	 * them.
	 */
	private static RedisNode parse(String property, String node, int defaultPort) {
		try {
			if (!node.contains("@") && !node.contains("/")) {
				return RedisNode.fromString(resolved(property, node).strip(), defaultPort);
			}
		}
		catch (IllegalArgumentException ex) {
			// Reported below, with the name of the property.
		}
		throw DlockPropertiesValidator.invalid(property, node, "Each node must have the form host:port.");
	}

	@Override
	public @Nullable SslBundle getSslBundle() {
		DlockProperties.Ssl ssl = this.properties.ssl();
		boolean secureUrl = this.properties.url() != null && RedisUrl.parse(this.properties.url()).ssl();
		if (secureUrl && Boolean.FALSE.equals(ssl.enabled())) {
			throw RedisUrl.invalid("A rediss:// URL requires TLS. Remove dlock.ssl.enabled, or use redis://.");
		}
		if (!secureUrl && !ssl.isEnabled()) {
			return null;
		}
		if (ssl.bundle() == null) {
			return SslBundle.systemDefault();
		}
		try {
			return this.sslBundles.getBundle(ssl.bundle());
		}
		catch (NoSuchSslBundleException ex) {
			throw DlockPropertiesValidator.invalid("ssl.bundle", ssl.bundle(),
					"No SSL bundle with this name exists. Define it under spring.ssl.bundle.");
		}
	}

}
