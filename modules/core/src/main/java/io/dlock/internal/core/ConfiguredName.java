package io.dlock.internal.core;

import java.nio.charset.StandardCharsets;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

import org.jspecify.annotations.Nullable;

/**
 * The rule for a key, prefix, host or name in a property or an annotation. A properties
 * file keeps quotes and trailing whitespace, and pasted text can contain invisible
 * characters, so two instances could use different locks that look the same.
 * <p>
 * Such a name is rejected rather than repaired, because running instances may already use
 * it as it is. The rule does not apply to passwords, or to text computed at runtime.
 */
public final class ConfiguredName {

	/** What to do about a name that is part of a stored key. */
	public static final String CHANGE_ADVICE = "If running instances use this value, stop them before you deploy"
			+ " the corrected one, because the two values do not share locks";

	/** Persian, Indic scripts and emoji need a joiner between two of their characters. */
	private static final Pattern INVISIBLE = Pattern
		.compile("(?!(?<=\\P{ASCII})[\\u200C\\u200D]\\P{ASCII})" + "[\\p{Cc}\\p{Cf}\\p{Z}&&[^ ]]");

	private static final String QUOTES = "\"'`\\p{Pi}\\p{Pf}\\u201A\\u201E\\uFF02\\uFF07";

	/** Matches {@code "a"}, {@code "a} and {@code a"}, but not {@code report 'daily'}. */
	private static final Pattern QUOTED = Pattern.compile("[Q].*[Q]|[Q][^Q]*|[^Q]*[Q]".replace("Q", QUOTES));

	private static final Pattern QUOTE = Pattern.compile("[" + QUOTES + "]");

	private ConfiguredName() {
	}

	public static boolean containsQuote(String name) {
		return QUOTE.matcher(asTyped(name)).find();
	}

	/**
	 * Returns what is wrong with a name and how to correct it, as the end of a sentence,
	 * or {@code null} if nothing is.
	 */
	public static @Nullable String findProblem(String name) {
		String typed = asTyped(name);
		Matcher invisible = INVISIBLE.matcher(typed);
		if (invisible.find()) {
			String hex = Integer.toHexString(typed.codePointAt(invisible.start())).toUpperCase(Locale.ROOT);
			return "contains the invisible character U+" + "0".repeat(Math.max(0, 4 - hex.length())) + hex
					+ ". Remove it";
		}
		if (typed.startsWith(" ") || typed.endsWith(" ")) {
			return (typed.startsWith(" ") ? "starts" : "ends") + " with a space. Remove it";
		}
		if (QUOTED.matcher(typed).matches()) {
			return "starts or ends with a quote, which would be taken literally. Remove the quotes";
		}
		if (typed.contains(" # ")) {
			return "contains a comment, which would be taken literally. Move it to a separate line";
		}
		if (name.chars().anyMatch(Character::isISOControl)) {
			return "is UTF-8 that was read as ISO-8859-1. Use Unicode escapes in a properties file, or use YAML";
		}
		return null;
	}

	/**
	 * Spring Boot reads a properties file as ISO-8859-1, so the second byte of an
	 * accented letter in UTF-8 can look like a no-break space or a quote.
	 */
	private static String asTyped(String name) {
		String decoded = new String(name.getBytes(StandardCharsets.ISO_8859_1), StandardCharsets.UTF_8);
		return name.equals(new String(decoded.getBytes(StandardCharsets.UTF_8), StandardCharsets.ISO_8859_1)) ? decoded
				: name;
	}

}
