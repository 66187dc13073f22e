package io.dlock.internal.core;

import java.time.Duration;

import io.dlock.DistributedLock;
import io.dlock.Lease;
import io.dlock.LockKind;
import io.dlock.LockOptions;
import io.dlock.LockRegistry;
import io.dlock.Permit;

/**
 * Exposes the leases behind permits to tests of the protocol, which check their tokens
 * and treat them like other shared leases.
 */
public final class PermitLeases {

	private PermitLeases() {
	}

	public static Lease of(Permit permit) {
		return ((DefaultPermit) permit).handle();
	}

	/** Returns a lock whose leases are requested from the store as permits. */
	public static DistributedLock asLock(LockRegistry registry, String key, int permits, LockOptions options) {
		DefaultDistributedLock lock = (DefaultDistributedLock) registry.obtain(key, options);
		LeaseDefinition definition = new LeaseDefinition(key, LockKind.SEMAPHORE, permits, lock.definition().ttl(),
				options, Duration.ZERO, null, null);
		return new DefaultDistributedLock(definition, lock.session(), lock.threadLeases(), lock.waitTimeout(),
				lock.waiters());
	}

}
