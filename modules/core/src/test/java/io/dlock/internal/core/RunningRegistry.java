package io.dlock.internal.core;

import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;

import io.dlock.event.LockEvent;
import io.dlock.internal.store.memory.InMemoryLockStore;

/**
 * A registry with real threads and an in-memory store, for tests of listeners that block.
 */
final class RunningRegistry implements AutoCloseable {

	private final DefaultLockRegistry registry;

	RunningRegistry(Consumer<LockEvent> listener) {
		this.registry = new DefaultLockRegistry(new InMemoryLockStore(System::nanoTime), RegistryFixture.SETTINGS,
				List.of(listener));
		this.registry.start();
	}

	DefaultLockRegistry registry() {
		return this.registry;
	}

	@Override
	public void close() {
		this.registry.stop(Duration.ZERO, Duration.ofSeconds(2));
	}

}
