package io.dlock.internal.transaction;

import java.util.Set;

import org.jspecify.annotations.Nullable;

/**
 * A transactional method and a kind of key, such as {@code shop:order:} for
 * {@code shop:order:42}.
 */
record LateLockSite(@Nullable String transaction, String keyPrefix) {

	/** Bounds the memory for keys that have no constant prefix. */
	private static final int MAX_SITES = 10_000;

	static LateLockSite of(@Nullable String transaction, String key) {
		// Drops the first word that contains a digit, or else the last of several.
		String prefix = key.replaceFirst("(?s)\\p{Alnum}*\\d.*", "");
		return new LateLockSite(transaction, prefix.equals(key) ? key.replaceFirst(":[^:]*$", ":") : prefix);
	}

	/** Returns whether this site is new to the set, which is cleared when it is full. */
	boolean addTo(Set<LateLockSite> sites) {
		if (sites.size() > MAX_SITES) {
			sites.clear();
		}
		return sites.add(this);
	}

}
