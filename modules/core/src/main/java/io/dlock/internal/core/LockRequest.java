package io.dlock.internal.core;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

import io.dlock.DistributedLock;
import io.dlock.Lease;

/**
 * A request for all of a list of locks.
 *
 * @param locks the distinct locks in key order, all with the same options
 * @param timeout the maximum total time to wait
 */
public record LockRequest(List<DistributedLock> locks, Duration timeout) implements AdmissionRequest {

	@Override
	public List<String> keys() {
		return this.locks.stream().map(DistributedLock::key).toList();
	}

	@Override
	public boolean untilCommit() {
		// A decorator hides the options of its lock, so the default applies.
		return !(this.locks.get(0) instanceof DefaultDistributedLock lock) || lock.definition().options().untilCommit();
	}

	@Override
	public Admission acquire() throws InterruptedException {
		return DefaultLeaseGroup.acquire(this.locks, this.timeout);
	}

	@Override
	public CompletableFuture<Admission> acquireAsync(List<Lease> held) {
		return AsyncAcquisition.start(this.locks, this.timeout, held);
	}

}
