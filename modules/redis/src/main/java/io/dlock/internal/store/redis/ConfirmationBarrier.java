package io.dlock.internal.store.redis;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

import io.dlock.internal.store.CommandRejectedException;
import io.dlock.internal.store.LockStore.AcquireRequest;
import io.dlock.internal.store.LockStore.RenewRequest;
import io.dlock.internal.store.RenewResult;
import io.dlock.internal.store.redis.sentinel.MasterConfiguration;
import io.dlock.internal.store.redis.sentinel.SentinelMonitor;
import io.lettuce.core.api.async.RedisAsyncCommands;
import org.jspecify.annotations.Nullable;

/**
 * Holds back the grants and renewals of a Sentinel master until they are confirmed, so
 * that a master that is cut off together with this instance cannot grant locks. Either of
 * the following responses confirms all writes that completed before its request was sent:
 * <ul>
 * <li>A replica acknowledges them, so they also exist outside the master.
 * <li>Half of the sentinels name this master. A failover needs at least one of those
 * sentinels, so this instance will learn of the failover and restore its locks.
 * </ul>
 * If {@code dlock.replicas.min-acks} is positive, the {@link ReplicationBarrier} applies
 * instead. This class is thread-safe.
 */
final class ConfirmationBarrier implements WriteBarrier {

	/**
	 * If {@code WAIT} takes longer than this, an additional poll of the sentinels is
	 * likely to be faster.
	 */
	private static final long SLOW_WAIT_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

	/** The regular polls alone provide five confirmations in this time. */
	private static final long RECENT_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

	/**
	 * A lease with a shorter TTL cannot wait for the regular polls. Two consecutive
	 * renewals can take 200 ms, and have to fit into 90% of the TTL.
	 */
	private static final Duration SHORT_TTL = Duration.ofMillis(500);

	private final ServerConnections connections;

	private final MasterConfiguration master;

	private final SentinelMonitor sentinels;

	private final ConfirmationLogger logger;

	/** Has no subscribers, but matches the channel pattern of the documented ACL. */
	private final String channel;

	/** Shorter than the client's timeout, which would discard the response. */
	private final Duration waitTimeout;

	/** The unconfirmed writes, oldest first. Guarded by {@code this}. */
	private final Deque<Write> unconfirmed = new ArrayDeque<>();

	/** When the outstanding {@code WAIT} was sent, if any. Guarded by {@code this}. */
	private @Nullable Long waitSentAt;

	/** Whether the previous {@code WAIT} failed or was slow. Guarded by {@code this}. */
	private boolean lastWaitSlow;

	/** When the latest confirmation was requested. Written under {@code this}. */
	private volatile long confirmedUntil = System.nanoTime() - RECENT_NANOS;

	ConfirmationBarrier(ServerConnections connections, MasterConfiguration master, SentinelMonitor sentinels,
			RedisStoreSettings settings, ConfirmationLogger logger) {
		this.connections = connections;
		this.master = master;
		this.sentinels = sentinels;
		this.logger = logger;
		this.channel = settings.keys().channel("confirmation");
		Duration limit = connections.timeout().dividedBy(2);
		this.waitTimeout = (settings.ackTimeout().compareTo(limit) < 0) ? settings.ackTimeout() : limit;
	}

	/**
	 * An instance that cannot obtain a confirmation must not take a lock, a place in the
	 * queue or a job's execution away from the instances that can. A claim always needs
	 * this check, because it outlasts the lock's TTL.
	 */
	@Override
	public CompletableFuture<Void> admit(AcquireRequest request) {
		boolean confirmedRecently = System.nanoTime() - this.confirmedUntil < RECENT_NANOS;
		if (request.metadata() == null && confirmedRecently) {
			return CompletableFuture.completedFuture(null);
		}
		return this.connections.delayAcquisition(request.id().toString(), await(areReplicasSlow()));
	}

	@Override
	public CompletableFuture<Void> confirmGrant(RenewRequest grant) {
		return await(areReplicasSlow());
	}

	@Override
	public CompletableFuture<Void> confirmHandover() {
		return await(areReplicasSlow());
	}

	/** No caller is waiting for a renewal, so only a short TTL makes it urgent. */
	@Override
	public CompletableFuture<RenewResult> confirmRenewal(RenewRequest renewal) {
		boolean urgent = renewal.ttl().compareTo(SHORT_TTL) < 0;
		return await(urgent).thenApply((confirmed) -> new RenewResult.Renewed());
	}

	/**
	 * Completes when the writes that have completed so far are confirmed, or fails after
	 * the command timeout.
	 * @param pollEarly whether to poll the sentinels ahead of their schedule
	 */
	private CompletableFuture<Void> await(boolean pollEarly) {
		if (!this.sentinels.mayHaveReplica()) {
			return CompletableFuture.completedFuture(null); // No failover is possible.
		}
		Write write = enqueue();
		askReplicas();
		if (pollEarly) {
			this.sentinels.pollSoon();
		}
		return this.connections.withTimeout(write.confirmation()).exceptionally((timeout) -> {
			discard(write);
			throw new CommandRejectedException(
					"neither a replica nor half of the sentinels confirmed the master at %s within %s ms, so the master and this instance may be cut off"
						.formatted(this.master.address(), this.connections.timeout().toMillis()));
		});
	}

	private synchronized Write enqueue() {
		Write write = new Write(System.nanoTime(), new CompletableFuture<>());
		this.unconfirmed.add(write);
		return write;
	}

	private synchronized void discard(Write write) {
		this.unconfirmed.remove(write);
	}

	/** Called on a polling thread after each response from a sentinel. */
	void onSentinelReport() {
		this.sentinels.namedByHalfSince(this.master).ifPresent(this::confirmBefore);
	}

	/** Confirms the writes that completed before the given {@link System#nanoTime()}. */
	private void confirmBefore(long requestedAt) {
		if (this.connections.isLost()) {
			return; // Another sentinel may have reported a failover already.
		}
		List<Write> confirmed = new ArrayList<>();
		synchronized (this) {
			if (requestedAt - this.confirmedUntil > 0) {
				this.confirmedUntil = requestedAt;
			}
			while (!this.unconfirmed.isEmpty() && requestedAt - this.unconfirmed.getFirst().completedAt() > 0) {
				confirmed.add(this.unconfirmed.removeFirst());
			}
		}
		confirmed.forEach((write) -> write.confirmation().complete(null));
	}

	// Replicas

	/**
	 * Sends {@code WAIT} unless one is outstanding. Redis runs the commands of a
	 * connection one at a time, so the writes that arrive meanwhile share the next one.
	 */
	private void askReplicas() {
		long sentAt;
		synchronized (this) {
			if (this.waitSentAt != null || this.unconfirmed.isEmpty() || this.connections.isLost()) {
				return;
			}
			sentAt = System.nanoTime();
			this.waitSentAt = sentAt;
		}
		CompletableFuture<Long> unused = this.connections.sender()
			.sendFromPlatformThread(this::countAcks)
			.whenComplete((acks, failure) -> onAcks(sentAt, acks, failure));
	}

	/**
	 * {@code WAIT} covers the replication stream only up to the last write of its own
	 * connection. A published message counts as such a write, and does not affect any
	 * lock if it arrives late. Without the message, Redis 8 and Valkey report a paused
	 * replica as up to date.
	 */
	private CompletableFuture<Long> countAcks() {
		try {
			RedisAsyncCommands<String, String> commands = this.connections.barrierCommands();
			CompletableFuture<Long> published = this.connections.sendMonitored(this,
					() -> this.connections.withTimeout(commands.publish(this.channel, "").toCompletableFuture()),
					this.connections::abandonAsUnresponsive);
			// A timeout of 0 would wait forever.
			CompletableFuture<Long> acks = this.connections.withTimeout(
					commands.waitForReplication(1, Math.max(1, this.waitTimeout.toMillis())).toCompletableFuture());
			return published.thenCombine(acks, (subscribers, count) -> count);
		}
		catch (RuntimeException | Error ex) {
			// Otherwise this WAIT would appear to be outstanding forever.
			return CompletableFuture.failedFuture(ex);
		}
	}

	private void onAcks(long sentAt, @Nullable Long acks, @Nullable Throwable failure) {
		boolean acknowledged = acks != null && acks > 0;
		boolean newerWrites;
		synchronized (this) {
			this.waitSentAt = null;
			this.lastWaitSlow = !acknowledged || System.nanoTime() - sentAt > SLOW_WAIT_NANOS;
			newerWrites = !this.unconfirmed.isEmpty() && this.unconfirmed.getLast().completedAt() - sentAt >= 0;
		}
		if (acknowledged) {
			confirmBefore(sentAt);
			this.logger.onAcknowledged();
		}
		else if (failure == null) {
			this.logger.onNotAcknowledged(this.master, this.waitTimeout);
		}
		else {
			this.logger.onWaitFailed(failure);
		}
		// A denied command fails immediately, so retrying it would be a busy loop.
		if (failure == null || newerWrites) {
			askReplicas();
		}
	}

	private synchronized boolean areReplicasSlow() {
		return this.lastWaitSlow || (this.waitSentAt != null && System.nanoTime() - this.waitSentAt > SLOW_WAIT_NANOS);
	}

	private record Write(long completedAt, CompletableFuture<Void> confirmation) {
	}

}
