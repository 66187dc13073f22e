package io.dlock.internal.core;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

import io.dlock.DistributedLock;
import io.dlock.Lease;
import org.jspecify.annotations.Nullable;

/**
 * Acquires all of a list of locks or none of them, like {@link DefaultLeaseGroup#acquire}
 * but without blocking. Because no thread owns the locks, the caller supplies the leases
 * through which it can reenter them.
 */
@SuppressWarnings("FutureReturnValueIgnored") // Every outcome completes the result.
final class AsyncAcquisition {

	private final List<DistributedLock> locks;

	private final Duration timeout;

	private final List<Lease> held;

	private final long startNanos = System.nanoTime();

	private final CompletableFuture<Admission> result = new CompletableFuture<>();

	private AsyncAcquisition(List<DistributedLock> locks, Duration timeout, List<Lease> held) {
		this.locks = locks;
		this.timeout = timeout;
		this.held = held;
	}

	/**
	 * Starts an acquisition.
	 * @param locks the distinct locks in key order
	 * @param timeout the maximum total time to wait
	 * @param held the leases that the caller holds
	 * @return the leases. Cancelling the future ends the wait and releases the locks that
	 * have been acquired
	 */
	static CompletableFuture<Admission> start(List<DistributedLock> locks, Duration timeout, List<Lease> held) {
		AsyncAcquisition acquisition = new AsyncAcquisition(locks, timeout, held);
		acquisition.acquireNext(List.of());
		return acquisition.result;
	}

	private void acquireNext(List<Lease> acquired) {
		if (acquired.size() == this.locks.size()) {
			finish(new DefaultLeaseGroup(acquired));
			return;
		}
		DistributedLock lock = this.locks.get(acquired.size());
		CompletableFuture<Optional<Lease>> attempt = tryAcquire(lock);
		this.result.whenComplete((leases, failure) -> attempt.cancel(false));
		attempt.whenComplete((lease, failure) -> {
			if (failure == null && lease.isPresent()) {
				// ReactiveLocks accepts any DistributedLock, such as a decorated one.
				if (lease.get() instanceof LeaseControl control) {
					control.detachFromThread();
				}
				acquireNext(Stream.concat(acquired.stream(), lease.stream()).toList());
				return;
			}
			Throwable cause = (failure != null) ? failure : DefaultLeaseGroup.timeoutException(lock, this.timeout);
			new DefaultLeaseGroup(acquired).releaseAsync()
				.whenComplete((released, ex) -> this.result.completeExceptionally(cause));
		});
	}

	private void finish(DefaultLeaseGroup leases) {
		if (!leases.isValid()) {
			// A lease was lost while waiting for a later lock, so start again.
			leases.releaseAsync().whenComplete((released, ex) -> acquireNext(List.of()));
		}
		else if (!this.result.complete(leases)) {
			leases.releaseAsync();
		}
	}

	private CompletableFuture<Optional<Lease>> tryAcquire(DistributedLock lock) {
		try {
			Lease reentered = (lock instanceof DefaultDistributedLock defaultLock) ? reenter(defaultLock) : null;
			if (reentered != null) {
				return CompletableFuture.completedFuture(Optional.of(reentered));
			}
			Duration remaining = this.timeout.minusNanos(System.nanoTime() - this.startNanos);
			return CallContext.requestOnBehalfOf(this.held, () -> lock.tryAcquireAsync(remaining));
		}
		catch (RuntimeException | Error ex) {
			return CompletableFuture.failedFuture(ex);
		}
	}

	/** Returns an additional handle if the caller already holds the lock. */
	private @Nullable Lease reenter(DefaultDistributedLock lock) {
		HeldLease lease = lock.threadLeases().findAmong(this.held, lock.key());
		if (lease == null) {
			return null;
		}
		lease.definition().assertCovers(lock.definition());
		lease.assertHeld();
		return LeaseHandle.share(lease);
	}

}
