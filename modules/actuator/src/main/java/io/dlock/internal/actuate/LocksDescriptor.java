package io.dlock.internal.actuate;

import java.util.ArrayList;
import java.util.List;

import io.dlock.LockHolder;
import io.dlock.internal.store.LockStore.LockListing;
import io.dlock.internal.store.LockStore.LockStatus;

import org.springframework.boot.actuate.endpoint.OperationResponseBody;

/**
 * Description of the locks that are held by any instance.
 *
 * @param locks the held locks
 * @param truncated whether further locks may be held
 */
public record LocksDescriptor(List<LockDescriptor> locks, boolean truncated) implements OperationResponseBody {

	static LocksDescriptor of(LockListing found) {
		List<LockDescriptor> locks = new ArrayList<>();
		for (LockStatus lock : found.locks()) {
			// A lock can be released between being found and being described.
			LockHolder holder = lock.holder();
			if (holder != null) {
				locks.add(LockDescriptor.of(holder, lock));
			}
		}
		return new LocksDescriptor(locks, !found.complete());
	}

}
