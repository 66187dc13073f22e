package io.dlock.internal.store;

import java.time.Duration;
import java.time.Instant;

import io.dlock.LockHolder;
import org.jspecify.annotations.Nullable;

/**
 * The {@link LockHolder} that the stores return.
 *
 * @param grantId the string form of the {@link GrantId}, or an empty string if dlock did
 * not write the stored value
 */
public record DefaultLockHolder(String key, String instanceId, String grantId, long fencingToken,
		@Nullable Instant acquiredAt, Duration remaining) implements LockHolder {
}
