package io.dlock.internal.core;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;

import io.dlock.Lease;
import org.jspecify.annotations.Nullable;

/**
 * A lease that a thread has acquired without entering it, such as the result of
 * {@code acquire()}. It protects the transactions that the thread begins. Unlike a hold,
 * it neither makes the lock reentrant nor keeps it, because the thread may have passed
 * the lease to another one, which can close it at any time. This class is thread-safe.
 */
public final class UnenteredHandle {

	private final LeaseHandle.Registration registration;

	private final @Nullable Object unitOfWork;

	UnenteredHandle(LeaseHandle.Registration registration, @Nullable Object unitOfWork) {
		this.registration = registration;
		this.unitOfWork = unitOfWork;
	}

	public TransactionLeaseView lease() {
		return this.registration.lease();
	}

	/**
	 * Keeps leases from being released during a check or a commit. Those that the
	 * application has closed are skipped.
	 * @param required the set to which the pinned leases are added
	 * @return the handles, which the caller must release
	 */
	public static List<Lease> pinAll(List<UnenteredHandle> leases, Set<TransactionLeaseView> required) {
		List<Lease> handles = new ArrayList<>();
		for (UnenteredHandle acquired : leases) {
			LeaseHandle handle = acquired.hasEnded() ? null : LeaseHandle.share(acquired.registration.lease());
			if (handle != null) {
				handle.detachFromThread();
				handles.add(handle);
				required.add(handle.lease());
			}
		}
		return handles;
	}

	boolean hasEnded() {
		return this.registration.isClosed() || this.registration.lease().isReleased();
	}

	@Nullable Object unitOfWork() {
		return this.unitOfWork;
	}

}
