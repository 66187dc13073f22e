package io.dlock.internal.transaction;

import org.jspecify.annotations.Nullable;

/**
 * A transactional method and a kind of key, such as {@code shop:order:} for
 * {@code shop:order:42}.
 */
public record LateLockSite(@Nullable String transaction, String keyPrefix) {

	public static LateLockSite of(@Nullable String transaction, String key) {
		// Drops the first word that contains a digit, or else the last of several.
		String prefix = key.replaceFirst("(?s)\\p{Alnum}*\\d.*", "");
		return new LateLockSite(transaction, prefix.equals(key) ? key.replaceFirst(":[^:]*$", ":") : prefix);
	}

}
