package io.dlock.autoconfigure;

import java.nio.charset.StandardCharsets;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

import org.jspecify.annotations.Nullable;

import org.springframework.boot.context.properties.source.InvalidConfigurationPropertyValueException;
import org.springframework.util.StringUtils;

/**
 * The parts of {@code dlock.url}. It is not parsed with {@link java.net.URI}, whose
 * exceptions quote the password and which rejects host names with an underscore.
 */
record RedisUrl(boolean ssl, String host, @Nullable Integer port, @Nullable Integer database, @Nullable String username,
		@Nullable String password) {

	/** As in Spring Boot, user information without a colon is a password. */
	private static final Pattern URL = Pattern
		.compile("(?i)redis(?<ssl>s)?://" + "(?:(?:(?<username>[^:/?#]*):)?(?<password>[^/?#]*)@)?"
				+ "(?:(?<host>[\\w.-]+)|\\[(?<ipv6>[\\w:.%]+)])(?::(?<port>\\d{1,5}))?(?:/(?<database>\\d{1,9})?)?");

	static RedisUrl parse(String url) {
		Matcher parts = URL.matcher(url);
		if (!parts.matches()) {
			throw invalid(url.contains("${") ? DlockPropertiesValidator.UNRESOLVED_PLACEHOLDER
					: "The URL must have the form redis[s]://[[username:]password@]host[:port][/database], without quotes or a"
							+ " query. Percent-encode special characters in the username and the password.");
		}
		Integer port = number(parts.group("port"));
		if (port != null && (port < 1 || port > 65535)) {
			throw invalid("The port must be between 1 and 65535.");
		}
		String host = (parts.group("host") != null) ? parts.group("host") : parts.group("ipv6");
		return new RedisUrl(parts.group("ssl") != null, host, port, number(parts.group("database")),
				decode(parts.group("username")), decode(parts.group("password")));
	}

	private static @Nullable Integer number(@Nullable String digits) {
		return (digits != null) ? Integer.valueOf(digits) : null;
	}

	private static @Nullable String decode(@Nullable String text) {
		try {
			return StringUtils.hasLength(text) ? StringUtils.uriDecode(text, StandardCharsets.UTF_8) : null;
		}
		catch (IllegalArgumentException ex) {
			// Not kept as the cause, because its message quotes the text.
			throw invalid("Write a percent sign in the username or the password as %25.");
		}
	}

	/**
	 * Creates the exception for an invalid URL. It omits the whole value, because any
	 * part of a malformed URL may be the password. The property name is altered, because
	 * Spring Boot's failure analyzer would otherwise look the value up.
	 */
	static InvalidConfigurationPropertyValueException invalid(String reason) {
		return new InvalidConfigurationPropertyValueException("dlock.url (value hidden)", "******", reason);
	}

	/** Returns a description that omits credentials. */
	@Override
	public String toString() {
		return "RedisUrl[host=%s, port=%s]".formatted(this.host, this.port);
	}

}
