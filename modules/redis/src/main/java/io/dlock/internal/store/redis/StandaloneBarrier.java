package io.dlock.internal.store.redis;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

import io.dlock.internal.store.CommandRejectedException;
import io.dlock.internal.store.LockStore.RenewRequest;
import io.dlock.internal.store.RenewResult;
import io.lettuce.core.api.async.RedisAsyncCommands;

/**
 * Holds back a grant or renewal of a standalone server until
 * {@code dlock.replicas.min-acks} replicas have acknowledged it. {@code WAIT} blocks its
 * connection, so the barrier has a dedicated one. It also covers only the writes of that
 * connection, so the grant is renewed there first.
 * <p>
 * The {@link WitnessedBarrier} saves that round trip with an unrelated write. This
 * barrier cannot: the address may lead to a proxy, and only the renewal proves that the
 * connection reaches the server that has the grant.
 */
final class StandaloneBarrier implements ConfirmationBarrier {

	private final ServerConnections connections;

	private final int minAcks;

	private final Duration ackTimeout;

	/** The result of the latest {@code WAIT}. Guarded by {@code this}. */
	private CompletableFuture<Long> latestWait = CompletableFuture.completedFuture(0L);

	StandaloneBarrier(ServerConnections connections, ConfirmationSettings settings) {
		this.connections = connections;
		this.minAcks = settings.minAcks();
		this.ackTimeout = Duration.ofMillis(settings.waitMillis());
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
		RenewCommand command = new RenewCommand(this.connections.keys(), renewal);
		RedisAsyncCommands<String, String> master = this.connections.barrierCommands();
		return this.connections.sender()
			.sendFromPlatformThread(() -> this.connections.sendMonitored(master, () -> replicate(master, command),
					this.connections::abandonAsUnresponsive));
	}

	private CompletableFuture<RenewResult> replicate(RedisAsyncCommands<String, String> master, RenewCommand command) {
		CompletableFuture<RenewResult> result = LockScript.RENEW
			.run(master, Supplier::get, command.keys(), command.arguments(RenewCommand.Recovery.NONE))
			.thenApply(command::toResult)
			.thenCompose((renewal) -> awaitAcks(master, renewal));
		return this.connections.timer().withTimeout(result, this.connections.timeout().plus(this.ackTimeout));
	}

	private CompletableFuture<RenewResult> awaitAcks(RedisAsyncCommands<String, String> master, RenewResult renewal) {
		if (renewal instanceof RenewResult.Lost) {
			return CompletableFuture.completedFuture(renewal);
		}
		return countAcks(master).thenApply((acks) -> {
			if (acks < this.minAcks) {
				throw tooFewAcks(acks, this.minAcks, this.ackTimeout.toMillis());
			}
			return renewal;
		});
	}

	/**
	 * Sends {@code WAIT}, or shares one that is pending. Responses arrive in order, so a
	 * pending {@code WAIT} was sent after the renewal that has just completed, and covers
	 * it.
	 */
	private synchronized CompletableFuture<Long> countAcks(RedisAsyncCommands<String, String> master) {
		if (this.latestWait.isDone()) {
			this.latestWait = master.waitForReplication(this.minAcks, this.ackTimeout.toMillis()).toCompletableFuture();
		}
		return this.latestWait;
	}

	static CommandRejectedException tooFewAcks(long acks, int minAcks, long timeoutMillis) {
		return new CommandRejectedException(
				"%s of the %s replicas required by dlock.replicas.min-acks acknowledged the lock within %s ms"
					.formatted(acks, minAcks, timeoutMillis));
	}

}
