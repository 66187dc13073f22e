package io.dlock.internal.store.redis;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;

import io.dlock.internal.store.CommandRejectedException;
import io.dlock.internal.store.LockStore.RenewRequest;
import io.dlock.internal.store.RenewResult;
import io.dlock.internal.store.StoreTimer;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.api.async.RedisAsyncCommands;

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
final class ReplicationBarrier {

	private final StoreTimer timer;

	private final RedisAsyncCommands<String, String> commands;

	private final RedisStoreSettings settings;

	private final Duration timeout;

	/** The result of the latest {@code WAIT}. Guarded by {@code this}. */
	private CompletableFuture<Long> latestWait = CompletableFuture.completedFuture(0L);

	ReplicationBarrier(StoreTimer timer, StatefulRedisConnection<String, String> connection,
			RedisStoreSettings settings, Duration commandTimeout) {
		this.timer = timer;
		this.commands = connection.async();
		this.settings = settings;
		this.timeout = commandTimeout.plus(settings.ackTimeout());
	}

	/**
	 * Completes when enough replicas have the grant, or when the master reports that it
	 * no longer has it. Fails otherwise.
	 */
	CompletableFuture<RenewResult> await(RenewRequest grant) {
		RenewCommand renewal = new RenewCommand(this.settings.keys(), grant);
		CompletableFuture<RenewResult> result = LockScript.RENEW
			.run(this.commands, renewal.keys(), renewal.arguments(false))
			.thenApply(renewal::toResult)
			.thenCompose(this::awaitAcks);
		return this.timer.withTimeout(result, this.timeout);
	}

	private CompletableFuture<RenewResult> awaitAcks(RenewResult renewal) {
		if (renewal instanceof RenewResult.Lost) {
			return CompletableFuture.completedFuture(renewal);
		}
		return countAcks().thenAccept(this::assertEnoughAcks).thenApply((acknowledged) -> renewal);
	}

	/**
	 * Sends {@code WAIT}, or shares one that is pending. Responses arrive in order, so a
	 * pending {@code WAIT} was sent after the renewal that has just completed, and covers
	 * it.
	 */
	private synchronized CompletableFuture<Long> countAcks() {
		if (this.latestWait.isDone()) {
			this.latestWait = this.commands
				.waitForReplication(this.settings.requiredAcks(), this.settings.ackTimeout().toMillis())
				.toCompletableFuture();
		}
		return this.latestWait;
	}

	private void assertEnoughAcks(long acks) {
		if (acks < this.settings.requiredAcks()) {
			throw new CommandRejectedException(
					"%s of the %s replicas required by dlock.replicas.min-acks acknowledged the lock within %s ms"
						.formatted(acks, this.settings.requiredAcks(), this.settings.ackTimeout().toMillis()));
		}
	}

}
