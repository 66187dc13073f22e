package io.dlock.internal.store.redis;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;

import io.dlock.internal.store.RenewResult;
import org.jspecify.annotations.Nullable;

/**
 * The writes that a {@link WitnessedBarrier} holds back. All times are values of
 * {@link System#nanoTime()}. This class is thread-safe, and completes results outside its
 * monitor.
 */
final class UnconfirmedWrites {

	/** Oldest first. Guarded by {@code this}. */
	private final Deque<Write> writes = new ArrayDeque<>();

	/** Adds a write that has just completed. */
	synchronized Write add(@Nullable Duration renewedTtl) {
		Write write = new Write(System.nanoTime(), renewedTtl, new CompletableFuture<>());
		this.writes.add(write);
		return write;
	}

	synchronized void remove(Write write) {
		this.writes.remove(write);
	}

	synchronized boolean isEmpty() {
		return this.writes.isEmpty();
	}

	synchronized boolean hasAnySince(long time) {
		return !this.writes.isEmpty() && this.writes.getLast().completedAt() - time >= 0;
	}

	void confirmBefore(long time) {
		removeBefore(time).forEach((write) -> write.result().complete(new RenewResult.Renewed()));
	}

	void failBefore(long time, Throwable failure) {
		removeBefore(time).forEach((write) -> write.result().completeExceptionally(failure));
	}

	private synchronized List<Write> removeBefore(long time) {
		List<Write> removed = new ArrayList<>();
		while (!this.writes.isEmpty() && time - this.writes.getFirst().completedAt() > 0) {
			removed.add(this.writes.removeFirst());
		}
		return removed;
	}

	/**
	 * Confirms the renewals that completed before one time, but lets them extend their
	 * leases only up to another.
	 * @param patient whether to leave the replicas time to confirm a full renewal
	 */
	void renewPartly(long before, long until, boolean patient) {
		for (Write write : removeRenewalsBefore(before, patient)) {
			write.result().complete(new RenewResult.Renewed(Duration.ofNanos(until - write.completedAt())));
		}
	}

	private synchronized List<Write> removeRenewalsBefore(long time, boolean patient) {
		List<Write> removed = new ArrayList<>();
		this.writes.removeIf((write) -> write.renewedTtl() != null
				&& time - write.completedAt() > (patient ? write.replicaWaitNanos() : 0) && removed.add(write));
		return removed;
	}

	/**
	 * A grant or renewal that the master has executed.
	 *
	 * @param renewedTtl the TTL if the write is a renewal
	 */
	record Write(long completedAt, @Nullable Duration renewedTtl, CompletableFuture<RenewResult> result) {

		/** Returns how long a renewal can afford to wait for the replicas alone. */
		long replicaWaitNanos() {
			return (this.renewedTtl != null) ? this.renewedTtl.toNanos() / 10 : Long.MAX_VALUE;
		}

	}

}
