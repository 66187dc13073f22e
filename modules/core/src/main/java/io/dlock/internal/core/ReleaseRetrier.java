package io.dlock.internal.core;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

import io.dlock.internal.store.CommandNotSentException;
import io.dlock.internal.store.CorruptLockDataException;
import io.dlock.internal.store.GrantId;
import io.dlock.internal.store.LockStore.Metadata;
import io.dlock.internal.store.LockStore.ReleaseRequest;
import org.jspecify.annotations.Nullable;

/**
 * Sends releases to the store, and retries each one until the store confirms it or the
 * grant must have expired.
 */
final class ReleaseRetrier {

	/** The backoff limit, which protects the store from a backlog in a long outage. */
	private static final long MAX_RETRY_DELAY_NANOS = TimeUnit.SECONDS.toNanos(1);

	private final CommandQueue commands;

	private final OutageTracker outageTracker;

	private final Timer timer;

	private final Duration defaultTtl;

	private final AtomicInteger pendingReleases = new AtomicInteger();

	/** The pending releases that end a lease, as opposed to a request or queue entry. */
	private final AtomicInteger pendingLeases = new AtomicInteger();

	/** The pending releases that carry metadata, such as the outcome of a job. */
	private final AtomicInteger pendingOutcomes = new AtomicInteger();

	ReleaseRetrier(CommandQueue commands, OutageTracker outageTracker, Timer timer, Duration defaultTtl) {
		this.commands = commands;
		this.outageTracker = outageTracker;
		this.timer = timer;
		this.defaultTtl = defaultTtl;
	}

	/**
	 * Registers a release, so that a shutdown waits for it even before it is sent.
	 * @param ttl the TTL of the grant
	 * @param endsLease whether the application has held the lock under this grant
	 * @param attempted completed after the first attempt, whatever its outcome
	 * @return the action that sends the release
	 */
	Runnable prepareRelease(ReleaseRequest request, Duration ttl, boolean endsLease,
			CompletableFuture<Void> attempted) {
		adjustPending(request, endsLease, 1);
		long startedAt = this.timer.nanoTime();
		return () -> attempt(request, startedAt, ttl, endsLease, attempted);
	}

	/** Registers a release that has no retention and that no caller waits for. */
	Runnable prepareRelease(GrantId id, @Nullable Metadata metadata, Duration ttl) {
		return prepareRelease(new ReleaseRequest(id, Duration.ZERO, metadata), ttl, false, new CompletableFuture<>());
	}

	/** Registers the release of a grant that no lease uses, and whose TTL is unknown. */
	Runnable prepareRelease(GrantId id) {
		return prepareRelease(id, null, this.defaultTtl);
	}

	private void attempt(ReleaseRequest request, long startedAt, Duration ttl, boolean endsLease,
			CompletableFuture<Void> attempted) {
		boolean urgent = request.metadata() != null || !request.retention().isZero();
		CommandQueue.Kind kind = urgent ? CommandQueue.Kind.URGENT_RELEASE : CommandQueue.Kind.RELEASE;
		boolean sent = this.commands.submit(request.id().key(), kind,
				(turn) -> send(turn, request, startedAt, ttl, endsLease, attempted));
		if (!sent && !endsLease) {
			// A caller that has timed out or was interrupted must not wait for a backlog.
			attempted.complete(null);
		}
	}

	private void send(CommandQueue.Turn turn, ReleaseRequest request, long startedAt, Duration ttl, boolean endsLease,
			CompletableFuture<Void> attempted) {
		Duration retention = remaining(request.retention(), this.timer.nanoTime() - startedAt);
		ReleaseRequest command = new ReleaseRequest(request.id(), retention, request.metadata());
		turn.send((store) -> store.release(command), (result, failure) -> {
			Throwable cause = this.outageTracker.recordFailure(request.id().key(), failure);
			long elapsedNanos = this.timer.nanoTime() - startedAt;
			if (cause != null && shouldRetry(request, cause, elapsedNanos, ttl)) {
				this.timer.schedule(retryDelayNanos(request, elapsedNanos),
						() -> attempt(request, startedAt, ttl, endsLease, attempted));
			}
			else {
				adjustPending(request, endsLease, -1);
			}
			attempted.complete(null);
		});
	}

	private void adjustPending(ReleaseRequest request, boolean endsLease, int delta) {
		if (request.metadata() != null) {
			this.pendingOutcomes.addAndGet(delta);
		}
		if (endsLease) {
			this.pendingLeases.addAndGet(delta);
		}
		this.pendingReleases.addAndGet(delta);
	}

	private static boolean shouldRetry(ReleaseRequest request, Throwable cause, long elapsedNanos, Duration ttl) {
		if (cause instanceof CommandNotSentException) {
			// A stalled store may still grant an old request whenever it resumes.
			return true;
		}
		if (request.metadata() != null && !(cause instanceof CorruptLockDataException)) {
			// No other instance can write this metadata.
			return true;
		}
		// After two TTLs, the grant has expired even if a late renewal extended it.
		return elapsedNanos < 2 * ttl.toNanos();
	}

	/**
	 * Returns the delay before a release is retried. One that carries the outcome of a
	 * job does not back off: other instances are waiting for it, and there are few of
	 * them.
	 */
	private static long retryDelayNanos(ReleaseRequest request, long elapsedNanos) {
		if (request.metadata() != null) {
			return RegistrySettings.RETRY_DELAY_NANOS;
		}
		return Math.max(RegistrySettings.RETRY_DELAY_NANOS, Math.min(elapsedNanos / 4, MAX_RETRY_DELAY_NANOS));
	}

	int pendingCount() {
		return this.pendingReleases.get();
	}

	/** Returns whether every release has been confirmed or abandoned. */
	boolean isIdle() {
		return this.pendingReleases.get() == 0;
	}

	/** Returns whether the store has yet to confirm the release of a held lock. */
	boolean hasPendingLeases() {
		return this.pendingLeases.get() > 0;
	}

	/** Returns whether the store has yet to confirm the outcome of a job. */
	boolean hasPendingOutcomes() {
		return this.pendingOutcomes.get() > 0;
	}

	/** Returns what remains of a duration after the elapsed time, or zero. */
	static Duration remaining(Duration duration, long elapsedNanos) {
		Duration remaining = duration.minusNanos(elapsedNanos);
		return remaining.isNegative() ? Duration.ZERO : remaining;
	}

}
