package io.dlock.internal.store.redis;

import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Tells a replica that is missing from one that the sentinels merely remember. They never
 * forget a removed replica or a former address, and even mistake a backup for a replica.
 * <p>
 * A replica that has acknowledged a write counts until the sentinels forget it, because
 * they can promote it however long it has been away. Any other counts until they have
 * named the master for a minute since the last sign of it, which outlasts a first
 * synchronization. That minute cannot pass during a partition. Only numbers are compared,
 * so a replica that returns at another address is no longer missing. All times are values
 * of {@link System#nanoTime()}. This class is thread-safe.
 */
final class RecentReplicas {

	private static final long ABSENCE_NANOS = TimeUnit.MINUTES.toNanos(1);

	/** When each number of replicas was last seen. */
	private final Map<Integer, Long> seenAt = new HashMap<>();

	/** The most replicas that have acknowledged the same write. */
	private int proven;

	synchronized void onAcknowledged(int replicas) {
		this.proven = Math.max(this.proven, replicas);
	}

	/** Records that no more than the given number of replicas can be promoted. */
	synchronized void limitTo(int replicas) {
		this.proven = Math.min(this.proven, replicas);
	}

	/** Records that the given number of replicas exist, or may exist. */
	synchronized void onSeen(int replicas, long now) {
		this.seenAt.put(replicas, now);
	}

	/** Records that half of the sentinels have named the master since the given time. */
	synchronized void onMasterNamed(long time) {
		this.seenAt.values().removeIf((seen) -> time - seen > ABSENCE_NANOS);
	}

	synchronized int count() {
		return this.seenAt.keySet().stream().reduce(this.proven, Math::max);
	}

}
