package io.dlock.internal.store.redis;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

import io.dlock.internal.store.Blocking;

/**
 * Combines the results of commands that run in parallel.
 */
final class Futures {

	private Futures() {
	}

	/** Returns a future with all results in order. It fails if any command fails. */
	static <T> CompletableFuture<List<T>> allAsList(Stream<CompletableFuture<T>> commands) {
		List<CompletableFuture<T>> futures = commands.toList();
		return CompletableFuture.allOf(futures.toArray(CompletableFuture[]::new))
			.thenApply((ignored) -> futures.stream().map(Blocking::join).toList());
	}

}
