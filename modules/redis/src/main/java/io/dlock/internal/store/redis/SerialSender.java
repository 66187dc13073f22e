package io.dlock.internal.store.redis;

import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;

/**
 * Passes commands to Lettuce in order and from one thread at a time, without blocking. If
 * another thread is sending, that thread also sends the new command.
 * <p>
 * Lettuce takes a lock for each command. In a burst, a virtual thread that waits for that
 * lock can lack a carrier for seconds, and would block the renewals and the event loop
 * behind it. This class is thread-safe.
 */
final class SerialSender {

	private final Queue<Runnable> commands = new ConcurrentLinkedQueue<>();

	private final AtomicBoolean sending = new AtomicBoolean();

	<T> CompletableFuture<T> send(Supplier<CompletableFuture<T>> command) {
		return CompletableFuture.completedFuture(command).thenComposeAsync(Supplier::get, this::execute);
	}

	private void execute(Runnable command) {
		this.commands.add(command);
		while (!this.commands.isEmpty() && this.sending.compareAndSet(false, true)) {
			try {
				Runnable next = this.commands.poll();
				if (next != null) {
					next.run();
				}
			}
			finally {
				this.sending.set(false);
			}
		}
	}

}
