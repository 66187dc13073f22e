package io.dlock.internal.store.redis;

import io.dlock.internal.store.StoredText;
import org.jspecify.annotations.Nullable;

/**
 * The names of the Redis keys and channels; {@code keys.lua} describes their contents.
 * All keys of a lock use its name as their hash tag, so they share a cluster slot.
 */
record RedisKeys(String prefix) {

	private static final String FENCE = ":fence";

	private static final String MEMBERS = ":members";

	String lock(String name) {
		return this.prefix + "{" + name + "}";
	}

	String fence(String name) {
		return lock(name) + FENCE;
	}

	String members(String name) {
		return lock(name) + MEMBERS;
	}

	/**
	 * Returns a key that exists only within {@code mark.lua}. The tag selects its slot.
	 */
	String marker(int tag) {
		return markerBeside(lock(Integer.toString(tag)));
	}

	/** Returns a marker in the slot of the given lock. */
	static String markerBeside(String lockKey) {
		return lockKey + ":marker";
	}

	/** Returns all keys of a lock, in the order that the scripts expect. */
	String[] all(String name) {
		String lock = lock(name);
		return new String[] { lock, lock + ":queue", lock + ":waiting", lock + FENCE, lock + ":job", lock + MEMBERS };
	}

	/**
	 * Returns the lock name in a {@link #lock} key, or null for any other key. Another
	 * client can supply an invalid name, for which a cluster would reject every script.
	 */
	@Nullable String nameOf(String redisKey) {
		String start = this.prefix + "{";
		if (redisKey.startsWith(start) && redisKey.endsWith("}")) {
			String name = redisKey.substring(start.length(), redisKey.length() - 1);
			return StoredText.isValidKey(name) ? name : null;
		}
		return null;
	}

	/** Returns the {@code SCAN} pattern that matches the {@link #lock} keys. */
	String pattern() {
		String escapedPrefix = this.prefix.replaceAll("[*?\\[\\]^\\\\]", "\\\\$0");
		return escapedPrefix + "{*}";
	}

	/** Returns the channel on which an instance is notified about its grants. */
	String channel(String instanceId) {
		return this.prefix + "grants:" + instanceId;
	}

}
