package io.dlock.internal.core;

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
		return QUOTE.matcher(name).find();
	}

	/**
	 * Returns what is wrong with a name, such as "ends with a space", or {@code null} if
	 * nothing is.
	 */
	public static @Nullable String findProblem(String name) {
		Matcher invisible = INVISIBLE.matcher(name);
		if (invisible.find()) {
			String hex = Integer.toHexString(name.codePointAt(invisible.start())).toUpperCase(Locale.ROOT);
			return "contains the invisible character U+" + "0".repeat(Math.max(0, 4 - hex.length())) + hex;
		}
		if (name.startsWith(" ") || name.endsWith(" ")) {
			return name.startsWith(" ") ? "starts with a space" : "ends with a space";
		}
		return QUOTED.matcher(name).matches() ? "starts or ends with a quote, which would be taken literally" : null;
	}

}
