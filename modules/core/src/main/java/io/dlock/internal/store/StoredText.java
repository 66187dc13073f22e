package io.dlock.internal.store;

import java.util.regex.Pattern;

import org.jspecify.annotations.Nullable;

/**
 * The rule for text from an application or an operator: only a short, single line of
 * well-formed Unicode is stored or logged. A key or a job name that breaks the rule is
 * rejected, because repairing it could merge two identities. All other text is sanitized.
 */
public final class StoredText {

	/** The maximum length in code points. An exception message may quote a document. */
	private static final int MAX_LENGTH = 500;

	private static final Pattern WHITESPACE = Pattern.compile("[\\s\\v]+");

	private StoredText() {
	}

	/**
	 * Returns whether a string is a valid lock key. In Redis, the key is the hash tag of
	 * the lock's data, which a leading closing brace would leave empty.
	 */
	public static boolean isValidKey(String key) {
		return !key.isEmpty() && key.charAt(0) != '}' && isValid(key);
	}

	/** A loop, because a regular expression costs 0.4 microseconds for a short key. */
	public static boolean isValid(String text) {
		int length = 0;
		for (int i = 0; i < text.length(); i = text.offsetByCodePoints(i, 1)) {
			length++;
			if (length > MAX_LENGTH || isIllegal(text.codePointAt(i))) {
				return false;
			}
		}
		return true;
	}

	/** Replaces illegal characters with question marks, and abbreviates long text. */
	public static String sanitize(String text) {
		int[] kept = text.codePoints().limit(MAX_LENGTH + 1).map((each) -> isIllegal(each) ? '?' : each).toArray();
		return (kept.length > MAX_LENGTH) ? new String(kept, 0, MAX_LENGTH - 3) + "..."
				: new String(kept, 0, kept.length);
	}

	/** Like {@link #sanitize}, but first joins the lines of a message with spaces. */
	public static String toLine(String message) {
		return sanitize(WHITESPACE.matcher(message).replaceAll(" "));
	}

	/**
	 * Prepares the message of an exception for a log statement. Unlike {@link #toLine},
	 * it also keeps the end of a long message, where dlock appends its advice.
	 */
	public static String toLogLine(@Nullable String message) {
		String text = String.valueOf(message);
		int tail = Math.max(0, text.length() - MAX_LENGTH);
		if (tail > 0 && Character.isLowSurrogate(text.charAt(tail))) {
			tail++;
		}
		return toLine(text.substring(0, tail)) + toLine(text.substring(tail));
	}

	/** Returns the message of an exception, or else its type, as a log line. */
	public static String messageOf(Throwable failure) {
		return toLogLine((failure.getMessage() != null) ? failure.getMessage() : failure.toString());
	}

	/**
	 * Unpaired surrogates all encode to the same bytes. The other characters could split
	 * a record or forge a log line.
	 */
	private static boolean isIllegal(int codePoint) {
		int type = Character.getType(codePoint);
		boolean separator = type == Character.LINE_SEPARATOR || type == Character.PARAGRAPH_SEPARATOR;
		boolean bidiControl = (codePoint >= 0x202a && codePoint <= 0x202e)
				|| (codePoint >= 0x2066 && codePoint <= 0x2069);
		boolean byteOrderMark = codePoint == 0xfeff;
		return type == Character.CONTROL || type == Character.SURROGATE || separator || bidiControl || byteOrderMark;
	}

}
