package io.dlock.internal.store.redis;

import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

import io.dlock.LockHolder;
import io.dlock.internal.store.AcquireResult;
import io.dlock.internal.store.DefaultLockHolder;
import io.dlock.internal.store.GrantId;
import io.dlock.internal.store.LockStore.LockStatus;
import io.dlock.internal.store.LockStore.Metadata;

/**
 * Parses the replies of the scripts. The header of each script describes its reply.
 *
 * @see ScriptArguments
 */
final class ScriptReplies {

	/** Captures the instance id, counter and first token; see {@code keys.lua}. */
	private static final Pattern LOCK_VALUE = Pattern
		.compile("([^\\s\\p{Cc}\\p{Cf}\\p{Z}]+):(\\d{1,18}) (\\d{1,16})( revoked)?");

	/** The result of {@code PTTL} for a key that never expires. */
	private static final long NO_EXPIRY = -1;

	/** The result of {@code PTTL} for a key that does not exist. */
	private static final long NO_SUCH_KEY = -2;

	private ScriptReplies() {
	}

	/**
	 * Parses the reply of {@code acquire.lua}.
	 * @param notified whether this instance receives notifications
	 */
	static AcquireResult toAcquireResult(String key, List<Object> reply, boolean notified) {
		boolean metadataConflict = reply.isEmpty();
		if (metadataConflict) {
			return new AcquireResult.Held(null);
		}
		if (reply.get(0) instanceof Long token) {
			return new AcquireResult.Granted(token);
		}
		String value = stringAt(reply, 0);
		boolean queued = reply.size() > 1;
		if (!queued) {
			return new AcquireResult.Held(toHolder(key, value, 0).instanceId());
		}
		LockHolder holder = toHolder(key, value, longAt(reply, 1));
		int position = (int) longAt(reply, 2);
		return new AcquireResult.Queued(holder.instanceId(), holder.remaining(), position, notified);
	}

	/** Parses the reply of {@code describe.lua}. */
	static LockStatus toStatus(String key, List<Object> reply) {
		long ttlMillis = longAt(reply, 1);
		LockHolder holder = (ttlMillis != NO_SUCH_KEY) ? toHolder(key, stringAt(reply, 0), ttlMillis) : null;
		List<String> waiters = ((List<?>) reply.get(2)).stream().map(String.class::cast).toList();
		Instant time = Instant.ofEpochMilli(longAt(reply, 3));
		List<?> namesAndValues = (List<?>) reply.get(4);
		Map<String, String> metadata = new HashMap<>();
		for (int i = 0; i < namesAndValues.size(); i += 2) {
			metadata.put(stringAt(namesAndValues, i), Metadata.withToken(stringAt(namesAndValues, i + 1)));
		}
		List<GrantId> members = ((List<?>) reply.get(5)).stream().map((id) -> GrantId.parse(key, (String) id)).toList();
		return new LockStatus(holder, waiters, metadata, time, members, stringAt(reply, 0).endsWith(" revoked"));
	}

	/** Parses the reply of {@code find_grants.lua} for the locks with the given keys. */
	static List<GrantId> toGrantIds(List<String> keys, List<Object> reply) {
		return reply.stream()
			.map((element) -> (List<?>) element)
			.map((grant) -> GrantId.parse(keys.get((int) longAt(grant, 0)), stringAt(grant, 1)))
			.toList();
	}

	/** Returns the status of a lock that has a key of the wrong Redis type. */
	static LockStatus corruptStatus(String key) {
		return new LockStatus(toHolder(key, "", NO_EXPIRY), List.of(), Map.of(), Instant.EPOCH);
	}

	/** Parses the value of a lock. One that was set manually may be anything. */
	static LockHolder toHolder(String key, String value, long ttlMillis) {
		Duration remaining = Duration.ofMillis((ttlMillis >= 0) ? ttlMillis : Long.MAX_VALUE);
		Matcher matcher = LOCK_VALUE.matcher(value);
		if (!matcher.matches()) {
			return new DefaultLockHolder(key, "(not a dlock value)", "", 0, null, remaining);
		}
		GrantId id = new GrantId(key, matcher.group(1), Long.parseLong(matcher.group(2)));
		return id.holder(Long.parseLong(matcher.group(3)), remaining);
	}

	private static String stringAt(List<?> reply, int index) {
		return (String) reply.get(index);
	}

	private static long longAt(List<?> reply, int index) {
		return (Long) reply.get(index);
	}

}
