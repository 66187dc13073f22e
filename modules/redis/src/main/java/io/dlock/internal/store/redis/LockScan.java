package io.dlock.internal.store.redis;

import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

import io.dlock.internal.store.CorruptLockDataException;
import io.dlock.internal.store.LockStore.LockListing;
import io.dlock.internal.store.LockStore.LockStatus;
import io.dlock.internal.store.redis.client.RedisErrors;
import io.lettuce.core.ScanArgs;
import io.lettuce.core.ScanCursor;
import io.lettuce.core.api.async.RedisAsyncCommands;

/**
 * One search for the held locks on all masters. Redis may contain millions of unrelated
 * keys, so the search stops early when it reaches its limit or its deadline.
 */
final class LockScan {

	/** A batch of this size keeps Redis busy for less than a millisecond. */
	private static final int BATCH_SIZE = 1000;

	private final RedisKeys keys;

	private final int limit;

	private final long deadlineNanos;

	/** The names of the locks found so far, on any master. */
	private final Set<String> names = ConcurrentHashMap.newKeySet();

	LockScan(RedisKeys keys, int limit, Duration timeout) {
		this.keys = keys;
		this.limit = limit;
		this.deadlineNanos = System.nanoTime() + timeout.toNanos();
	}

	/** Finds and describes the locks. */
	CompletableFuture<LockListing> run(ConnectionSet connections) {
		Stream<CompletableFuture<Boolean>> scans = connections.masterCommands()
			.stream()
			.map((master) -> master.thenCompose((commands) -> scan(commands, ScanCursor.INITIAL)));
		return Futures.allAsList(scans).thenCompose((complete) -> describeAll(connections, !complete.contains(false)));
	}

	/** Scans a master from the given cursor, and returns whether the scan is complete. */
	private CompletableFuture<Boolean> scan(RedisAsyncCommands<String, String> master, ScanCursor cursor) {
		ScanArgs arguments = ScanArgs.Builder.limit(BATCH_SIZE).match(this.keys.pattern());
		return master.scan(cursor, arguments).toCompletableFuture().thenCompose((batch) -> {
			for (String key : batch.getKeys()) {
				String name = this.keys.nameOf(key);
				if (name != null) {
					this.names.add(name);
				}
			}
			boolean limitExceeded = this.names.size() > this.limit;
			boolean timedOut = System.nanoTime() - this.deadlineNanos > 0;
			if (batch.isFinished() || limitExceeded || timedOut) {
				return CompletableFuture.completedFuture(batch.isFinished() && !limitExceeded);
			}
			return scan(master, batch);
		});
	}

	private CompletableFuture<LockListing> describeAll(ConnectionSet connections, boolean complete) {
		return Futures.allAsList(this.names.stream().limit(this.limit).map((name) -> describe(connections, name)))
			.thenApply((locks) -> {
				// A lock may have been released since the scan found it.
				List<LockStatus> held = locks.stream().filter((lock) -> lock.holder() != null).toList();
				return new LockListing(held, complete);
			});
	}

	/** Describes a lock. One lock with corrupt keys must not fail the whole listing. */
	private CompletableFuture<LockStatus> describe(ConnectionSet connections, String name) {
		return connections.describe(this.keys, name).exceptionallyCompose((failure) -> {
			if (RedisErrors.translate(failure) instanceof CorruptLockDataException) {
				return CompletableFuture.completedFuture(ScriptReplies.corruptStatus(name));
			}
			return CompletableFuture.failedFuture(failure);
		});
	}

}
