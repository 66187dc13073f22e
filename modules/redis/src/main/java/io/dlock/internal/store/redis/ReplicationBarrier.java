package io.dlock.internal.store.redis;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

import io.dlock.internal.store.CommandRejectedException;
import io.dlock.internal.store.LockStore.RenewRequest;
import io.dlock.internal.store.RenewResult;
import io.lettuce.core.api.StatefulRedisConnection;

/**
 * Holds back a grant or renewal until {@code dlock.replicas.min-acks} replicas have
 * acknowledged it. {@code WAIT} blocks its connection, so the barrier has a dedicated
 * one. It also covers only the writes of that connection, so the grant is renewed there
 * first.
 * <p>
 * The {@link ConfirmationBarrier} saves that round trip by publishing a message instead.
 * This barrier cannot: a cluster does not replicate messages, and only the renewal proves
 * that the connection leads to the master that has the grant.
 */
final class ReplicationBarrier implements WriteBarrier {

	private final ConnectionSet connections;

	private final RedisKeys keys;

	private final int minAcks;

	private final Duration ackTimeout;

	/** The result of the latest {@code WAIT} on each master. Guarded by {@code this}. */
	private final Map<StatefulRedisConnection<String, String>, CompletableFuture<Long>> latestWaits = new HashMap<>();

	ReplicationBarrier(ConnectionSet connections, RedisStoreSettings settings) {
		this.connections = connections;
		this.keys = settings.keys();
		this.minAcks = Objects.requireNonNull(settings.minAcks());
		this.ackTimeout = settings.ackTimeout();
	}

	@Override
	public CompletableFuture<Void> confirmGrant(RenewRequest grant) {
		return confirmRenewal(grant).thenAccept((result) -> {
			if (result instanceof RenewResult.Lost) {
				throw new CommandRejectedException("the lock was lost before it was replicated: " + result);
			}
		});
	}

	/** A handover would bypass this barrier, so a waiter must request its grant. */
	@Override
	public boolean acceptsHandover() {
		return false;
	}

	/** A release may overtake this barrier, so a lost lock is not a failure. */
	@Override
	public CompletableFuture<RenewResult> confirmRenewal(RenewRequest renewal) {
		RenewCommand command = new RenewCommand(this.keys, renewal);
		String lockKey = this.keys.lock(renewal.id().key());
		return this.connections.sender()
			.sendFromPlatformThread(
					() -> this.connections.sendOnBarrierConnection(lockKey, (master) -> replicate(master, command)));
	}

	private CompletableFuture<RenewResult> replicate(StatefulRedisConnection<String, String> master,
			RenewCommand command) {
		CompletableFuture<RenewResult> result = LockScript.RENEW
			.run(master.async(), Supplier::get, command.keys(), command.arguments(RenewCommand.Recovery.NONE))
			.thenApply(command::toResult)
			.thenCompose((renewal) -> awaitAcks(master, renewal));
		return this.connections.timer().withTimeout(result, this.connections.timeout().plus(this.ackTimeout));
	}

	private CompletableFuture<RenewResult> awaitAcks(StatefulRedisConnection<String, String> master,
			RenewResult renewal) {
		if (renewal instanceof RenewResult.Lost) {
			return CompletableFuture.completedFuture(renewal);
		}
		return countAcks(master).thenAccept(this::assertEnoughAcks).thenApply((acknowledged) -> renewal);
	}

	/**
	 * Sends {@code WAIT}, or shares one that is pending. Responses arrive in order, so a
	 * pending {@code WAIT} was sent after the renewal that has just completed, and covers
	 * it.
	 */
	private synchronized CompletableFuture<Long> countAcks(StatefulRedisConnection<String, String> master) {
		CompletableFuture<Long> acks = this.latestWaits.get(master);
		if (acks == null || acks.isDone()) {
			acks = master.async().waitForReplication(this.minAcks, this.ackTimeout.toMillis()).toCompletableFuture();
			this.latestWaits.put(master, acks);
		}
		return acks;
	}

	private void assertEnoughAcks(long acks) {
		if (acks < this.minAcks) {
			throw new CommandRejectedException(
					"%s of the %s replicas required by dlock.replicas.min-acks acknowledged the lock within %s ms"
						.formatted(acks, this.minAcks, this.ackTimeout.toMillis()));
		}
	}

}
