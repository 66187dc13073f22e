package io.dlock.internal.core;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

import io.dlock.DistributedLock;
import io.dlock.internal.store.memory.InMemoryLockStore;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests that a {@link StackOverflowError}, which the application may catch, leaves no
 * lock behind.
 */
class DeepStackTests {

	private final DefaultLockRegistry registry = new DefaultLockRegistry(new InMemoryLockStore(System::nanoTime),
			RegistryFixture.SETTINGS, List.of());

	private final DistributedLock lock = this.registry.obtain("a");

	@BeforeEach
	void start() {
		this.registry.start();
	}

	@AfterEach
	void stop() {
		this.registry.stop(Duration.ZERO, Duration.ofSeconds(2));
	}

	@Test
	void overflowWhileAcquiringReleasesAllLocks() throws Exception {
		overflow(() -> enter(0));
		assertThat(this.registry.leases()).isEmpty();
	}

	@Test
	void overflowWhileReenteringReleasesLock() throws Exception {
		overflow(this::reenter);
		assertThat(this.registry.leases()).isEmpty();
	}

	@Test
	@Tag("slow")
	void lockingWhileUnwindingOverflowReleasesLock() throws Exception {
		overflow(this::lockWhileUnwinding);
		assertThat(this.registry.leases()).isEmpty();
	}

	private void enter(int depth) {
		this.registry.obtain("node:" + depth).call(() -> {
			enter(depth + 1);
			return true;
		});
	}

	private void reenter() {
		this.lock.call(() -> {
			reenter();
			return true;
		});
	}

	@SuppressWarnings("InfiniteRecursion") // The overflow is intended.
	private void lockWhileUnwinding() {
		try {
			lockWhileUnwinding();
		}
		finally {
			this.lock.call(() -> true);
		}
	}

	/**
	 * Varies the stack size so that the overflow occurs at a different point each time.
	 */
	private void overflow(Runnable recursion) throws InterruptedException {
		for (int i = 0; i < 100; i++) {
			CompletableFuture<Boolean> free = new CompletableFuture<>();
			Thread thread = new Thread(null, () -> {
				try {
					recursion.run();
				}
				catch (VirtualMachineError ex) {
					// An overflow while the JVM links a lambda causes a different error.
					free.complete(this.registry.leases().isEmpty());
				}
			}, "deep", 180_000 + 100 * i);
			thread.setDaemon(true);
			thread.start();
			assertThat(free).as("with %d additional bytes of stack", 100 * i)
				.succeedsWithin(Duration.ofSeconds(20))
				.isEqualTo(true);
		}
	}

}
