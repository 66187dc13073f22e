package io.dlock.internal.core;

import java.util.Optional;
import java.util.function.Function;

import io.dlock.Lease;
import io.dlock.LockHolder;
import io.dlock.LockRegistry;
import io.dlock.internal.store.LockStore.LockStatus;
import io.dlock.internal.store.LockStore.Metadata;

/**
 * Force-releases locks as an operator would, without going through the Actuator endpoint.
 */
public final class Operator {

	private Operator() {
	}

	/** Makes a holder treat its lease as one that the store no longer reserves. */
	public static void expire(Lease lease) {
		lease.reportStaleToken(lease.fencingToken() + 1);
		((LeaseHandle) lease).lease().endReservation();
	}

	/** Revokes the current lease of a lock and returns its holder, if there was one. */
	public static Optional<LockHolder> revoke(LockRegistry registry, String key) {
		return revoke(registry, key, (status) -> null);
	}

	/**
	 * Revokes the current lease of a lock and returns its holder, if there was one.
	 * @param metadataFactory returns the metadata to write, even if the lock is free, or
	 * {@code null}
	 */
	public static Optional<LockHolder> revoke(LockRegistry registry, String key,
			Function<LockStatus, Metadata> metadataFactory) {
		DefaultLockRegistry locks = (DefaultLockRegistry) registry;
		LockStatus status = locks.describe(key);
		LockHolder holder = status.holder();
		Metadata metadata = metadataFactory.apply(status);
		if (holder != null) {
			return locks.revoke(holder, metadata) ? Optional.of(holder) : Optional.empty();
		}
		if (metadata != null) {
			locks.writeMetadata(key, metadata).join();
		}
		return Optional.empty();
	}

}
