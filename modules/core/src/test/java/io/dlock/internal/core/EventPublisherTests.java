package io.dlock.internal.core;

import java.lang.reflect.UndeclaredThrowableException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionException;
import java.util.function.Consumer;

import io.dlock.event.LockEvent;
import io.dlock.event.LockReleasedEvent;
import io.dlock.internal.store.memory.InMemoryLockStore;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link EventPublisher}.
 */
class EventPublisherTests {

	/** Spring wraps the checked exception of an {@code @EventListener} method. */
	@Test
	void publishRestoresInterruptThatListenerConsumed() {
		assertThat(isInterruptedAfterListenerThrows(new UndeclaredThrowableException(new InterruptedException())))
			.isTrue();
	}

	@Test
	void publishIgnoresInterruptOfAnotherThread() {
		assertThat(isInterruptedAfterListenerThrows(new CompletionException(new InterruptedException()))).isFalse();
	}

	@Test
	void runUserCodeRestoresInterruptThatCodeConsumed() {
		EventPublisher.runUserCode(() -> {
			throw new IllegalStateException(new InterruptedException());
		});
		assertThat(Thread.interrupted()).isTrue();
	}

	private static boolean isInterruptedAfterListenerThrows(RuntimeException failure) {
		Consumer<LockEvent> listener = (event) -> {
			if (event instanceof LockReleasedEvent) {
				throw failure;
			}
		};
		DefaultLockRegistry locks = new DefaultLockRegistry(new InMemoryLockStore(System::nanoTime),
				RegistryFixture.SETTINGS, List.of(listener));
		locks.start();
		try {
			locks.obtain("a").call(() -> "done");
			return Thread.interrupted();
		}
		finally {
			locks.stop(Duration.ZERO, Duration.ZERO);
		}
	}

}
