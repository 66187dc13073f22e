package io.dlock.internal.actuate;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;

import io.dlock.LockKind;
import io.dlock.internal.core.InstanceStatus;
import io.dlock.internal.core.InstanceStatus.AwaitedLock;
import io.dlock.internal.core.InstanceStatus.HeldLock;
import org.jspecify.annotations.Nullable;

import org.springframework.boot.actuate.endpoint.OperationResponseBody;

/**
 * Description of this application instance.
 *
 * @param instanceId the ID under which the instance holds locks
 * @param version the version of dlock
 * @param startedAt when the lock registry was started
 * @param store the lock store
 * @param heldLocks the locks that the instance holds, oldest first
 * @param awaitedLocks the locks for which it waits
 * @param elections whether it is the leader, for each election that it has joined
 * @param truncated whether it holds or waits for further locks
 */
public record InstanceDescriptor(String instanceId, String version, Instant startedAt, StoreDescriptor store,
		List<HeldLockDescriptor> heldLocks, List<AwaitedLockDescriptor> awaitedLocks, Map<String, Boolean> elections,
		boolean truncated) implements OperationResponseBody {

	static InstanceDescriptor of(InstanceStatus instance) {
		List<HeldLockDescriptor> heldLocks = instance.held().stream().map(HeldLockDescriptor::of).toList();
		List<AwaitedLockDescriptor> awaitedLocks = instance.awaited().stream().map(AwaitedLockDescriptor::of).toList();
		return new InstanceDescriptor(instance.id(), InstanceStatus.VERSION, instance.startedAt(),
				StoreDescriptor.of(instance), heldLocks, awaitedLocks, instance.leaderships(), !instance.complete());
	}

	private static @Nullable Integer permits(LockKind kind, int limit) {
		return (kind == LockKind.SEMAPHORE) ? limit : null;
	}

	/**
	 * Description of the lock store.
	 *
	 * @param description the type and address of the store
	 * @param available whether the store is reachable
	 * @param unavailableSince when the current outage began, if there is one
	 * @param unavailableReason the reason for the current outage, if there is one
	 * @param warnings the settings of the store that put locks at risk
	 */
	public record StoreDescriptor(String description, boolean available, @Nullable Instant unavailableSince,
			@Nullable String unavailableReason, List<String> warnings) {

		static StoreDescriptor of(InstanceStatus instance) {
			return new StoreDescriptor(instance.store(), instance.unavailableSince() == null,
					instance.unavailableSince(), instance.unavailableReason(), instance.problems());
		}

	}

	/**
	 * Description of a lock that this instance holds.
	 *
	 * @param key the key of the lock
	 * @param kind the purpose of the lock
	 * @param limit the number of permits of a semaphore, otherwise {@code null}
	 * @param acquiredBy the job, worker or thread that acquired the lock
	 * @param fencingToken the fencing token of the lease
	 * @param acquiredAt when the lock was acquired
	 * @param expiresIn the time until the lease expires unless it is renewed
	 */
	public record HeldLockDescriptor(String key, LockKind kind, @Nullable Integer limit, String acquiredBy,
			long fencingToken, Instant acquiredAt, Duration expiresIn) {

		static HeldLockDescriptor of(HeldLock lock) {
			return new HeldLockDescriptor(lock.key(), lock.kind(), permits(lock.kind(), lock.limit()),
					lock.acquiredBy(), lock.fencingToken(), lock.acquiredAt(), lock.remaining());
		}

	}

	/**
	 * Description of a lock for which this instance waits.
	 *
	 * @param key the key of the lock
	 * @param kind the purpose for which the first waiter requested the lock
	 * @param limit the number of permits of a semaphore, otherwise {@code null}
	 * @param holder the instance that holds the lock, or {@code null} if that is this
	 * instance or is not known yet
	 * @param position the 1-based position of this instance in the queue, or {@code null}
	 * if it is not queued
	 * @param waiterCount the number of waiters in this instance
	 */
	public record AwaitedLockDescriptor(String key, LockKind kind, @Nullable Integer limit, @Nullable String holder,
			@Nullable Integer position, int waiterCount) {

		static AwaitedLockDescriptor of(AwaitedLock lock) {
			Integer position = (lock.position() > 0) ? lock.position() : null;
			return new AwaitedLockDescriptor(lock.key(), lock.kind(), permits(lock.kind(), lock.limit()), lock.holder(),
					position, lock.waiters());
		}

	}

}
