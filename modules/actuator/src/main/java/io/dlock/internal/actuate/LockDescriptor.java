package io.dlock.internal.actuate;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

import io.dlock.LockHolder;
import io.dlock.internal.store.GrantId;
import io.dlock.internal.store.LockStore.LockStatus;
import org.jspecify.annotations.Nullable;

import org.springframework.boot.actuate.endpoint.OperationResponseBody;

/**
 * Description of a held lock, as seen by the store.
 *
 * @param key the key of the lock
 * @param instanceId the instance that holds the lock, or {@code shared}
 * @param sharedHolders the number of permits and read locks that each instance holds, or
 * {@code null} if the lock is held exclusively
 * @param fencingToken the fencing token that the store issued to that instance
 * @param acquiredAt when the lock was acquired, or {@code null} if dlock did not write
 * its value
 * @param expiresIn the time until the lease expires unless it is renewed
 * @param revoked whether the lease has been force-released, but not yet given up
 * @param waiters the instances that wait for the lock, in queue order
 */
public record LockDescriptor(String key, String instanceId, @Nullable Map<String, Long> sharedHolders,
		long fencingToken, @Nullable Instant acquiredAt, Duration expiresIn, boolean revoked,
		List<String> waiters) implements OperationResponseBody {

	static LockDescriptor of(LockHolder holder, LockStatus lock) {
		Map<String, Long> sharedHolders = lock.members()
			.stream()
			.collect(Collectors.groupingBy(GrantId::instanceId, TreeMap::new, Collectors.counting()));
		return new LockDescriptor(holder.key(), holder.instanceId(), sharedHolders.isEmpty() ? null : sharedHolders,
				holder.fencingToken(), holder.acquiredAt(), holder.remaining(), lock.revoked(), lock.waiters());
	}

}
