package io.dlock.internal.store.redis;

import java.time.Duration;
import java.util.stream.Stream;

import io.dlock.internal.store.GrantId;
import io.dlock.internal.store.LockStore.AcquireRequest;
import io.dlock.internal.store.LockStore.Metadata;
import org.jspecify.annotations.Nullable;

/**
 * Builds the {@code ARGV} arrays of the scripts. The header of each script describes its
 * arguments.
 *
 * @see ScriptReplies
 */
final class ScriptArguments {

	private ScriptArguments() {
	}

	/**
	 * Returns the arguments of {@code acquire.lua}.
	 * @param subscriptionVisible whether a script can infer from the number of
	 * subscribers that this instance has stopped
	 * @param secret the value that a handover notification echoes, or {@code null} if it
	 * must not carry the grant
	 */
	static String[] acquire(AcquireRequest request, boolean subscriptionVisible, @Nullable String secret) {
		Duration waited = request.waited();
		long waitedMicros = (waited != null) ? waited.toNanos() / 1000 : -1;
		return withMetadata(request.metadata(), request.id().toString(), Long.toString(request.ttl().toMillis()),
				Long.toString(request.maxSeenToken()), Long.toString(waitedMicros), subscriptionVisible ? "1" : "0",
				Integer.toString(request.limit()), (secret != null) ? secret : "");
	}

	/**
	 * Returns the arguments of {@code release.lua}.
	 * @param mayHandOver {@code false} while holders may still be restoring their locks
	 */
	static String[] release(String grantId, long retentionMillis, boolean mayHandOver, @Nullable Metadata metadata) {
		return withMetadata(metadata, grantId, Long.toString(retentionMillis), mayHandOver ? "1" : "0");
	}

	static String[] revoke(GrantId id, @Nullable Metadata metadata) {
		return withMetadata(metadata, id.toString());
	}

	private static String[] withMetadata(@Nullable Metadata metadata, String... arguments) {
		if (metadata == null) {
			return arguments;
		}
		Stream<String> entry = Stream.of(metadata.name(), Long.toString(metadata.token()), metadata.value(),
				Long.toString(metadata.ttl().toMillis()));
		return Stream.concat(Stream.of(arguments), entry).toArray(String[]::new);
	}

}
