package io.dlock.internal.hibernate;

import java.util.List;
import java.util.UUID;
import java.util.function.Function;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/**
 * Finds the parts of a lock's key that could be the ID of an entity. A wrong guess only
 * causes an additional entity to be read.
 */
final class KeyIds {

	private static final Pattern INTEGER = Pattern.compile("(?<!\\d)\\d{1,9}(?!\\d)");

	private static final Pattern LONG = Pattern.compile("(?<!\\d)\\d{1,18}(?!\\d)");

	private static final Pattern UNIVERSAL = Pattern.compile("\\p{XDigit}{8}(-\\p{XDigit}{4}){3}-\\p{XDigit}{12}");

	private static final Pattern SEGMENT = Pattern.compile("[^:/]+");

	private KeyIds() {
	}

	static List<Object> parse(String key, Class<?> idType) {
		if (idType == Integer.class) {
			return find(INTEGER, key, Integer::valueOf);
		}
		if (idType == Long.class) {
			return find(LONG, key, Long::valueOf);
		}
		if (idType == UUID.class) {
			return find(UNIVERSAL, key, UUID::fromString);
		}
		return (idType == String.class) ? find(SEGMENT, key, (text) -> text) : List.of();
	}

	private static List<Object> find(Pattern pattern, String key, Function<String, Object> parser) {
		return pattern.matcher(key).results().map(MatchResult::group).map(parser).toList();
	}

}
