package io.dlock.internal.store.redis;

import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;

import io.dlock.internal.store.StoreEpoch;
import io.dlock.internal.store.redis.client.RedisErrors;
import io.lettuce.core.api.async.RedisAsyncCommands;

/**
 * Determines the {@link StoreEpoch} of each master from its {@code INFO}, once per
 * connection, or periodically if the master has no AOF. This class is thread-safe.
 */
final class EpochReader {

	/** An administrator can enable {@code appendonly} at runtime. */
	private static final Duration MAX_AGE_WITHOUT_AOF = Duration.ofSeconds(15);

	private static final AtomicLong unknownRuns = new AtomicLong();

	private final ConnectionSet connections;

	private final Map<String, CompletableFuture<StoreEpoch>> epochs = new ConcurrentHashMap<>();

	private volatile long expiredAtNanos = System.nanoTime();

	EpochReader(ConnectionSet connections) {
		this.connections = connections;
	}

	/** Returns the epoch of a master. A read that has failed is retried. */
	CompletableFuture<StoreEpoch> read(String masterId,
			Supplier<CompletableFuture<RedisAsyncCommands<String, String>>> master) {
		if (System.nanoTime() - this.expiredAtNanos > MAX_AGE_WITHOUT_AOF.toNanos()) {
			this.expiredAtNanos = System.nanoTime();
			this.epochs.values().removeIf(EpochReader::lacksAof);
		}
		CompletableFuture<Void> start = new CompletableFuture<>();
		CompletableFuture<StoreEpoch> epoch = this.epochs.compute(masterId,
				(id, known) -> (known != null && !known.isCompletedExceptionally()) ? known
						: start.thenCompose((started) -> master.get()).thenCompose(this::query));
		start.complete(null); // Sends the command outside of the map's lock.
		return epoch;
	}

	private static boolean lacksAof(CompletableFuture<StoreEpoch> epoch) {
		return epoch.handle((known, failure) -> known != null && known.runId().equals(known.datasetId())).getNow(false);
	}

	private CompletableFuture<StoreEpoch> query(RedisAsyncCommands<String, String> master) {
		return this.connections.withTimeout(this.connections.sender().send(() -> master.info().toCompletableFuture()))
			// The command is optional, so an ACL or a proxy may reject it.
			.exceptionallyCompose((failure) -> RedisErrors.isRejection(failure) ? CompletableFuture.completedFuture("")
					: CompletableFuture.failedFuture(failure))
			.thenApply(EpochReader::parse);
	}

	/**
	 * A promoted replica keeps the replication ID of its former master in
	 * {@code master_replid2}, which otherwise consists of zeros.
	 */
	static StoreEpoch parse(String info) {
		String runId = field(info, "run_id");
		if (runId.isEmpty()) {
			return new StoreEpoch("connection " + unknownRuns.incrementAndGet(), null);
		}
		String formerMaster = field(info, "master_replid2").replaceFirst("^0+$", "");
		boolean durable = field(info, "aof_enabled").equals("1");
		return new StoreEpoch(runId + formerMaster, durable ? formerMaster : runId + formerMaster);
	}

	private static String field(String info, String name) {
		return Objects.requireNonNullElse(RedisDiagnostics.infoField(info, name), "");
	}

	/** Discards the epochs, because a master may have restarted. */
	void clear() {
		this.epochs.clear();
	}

}
