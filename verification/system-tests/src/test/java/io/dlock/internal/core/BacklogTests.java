package io.dlock.internal.core;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.IntStream;
import java.util.stream.Stream;

import io.dlock.Lease;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests for more waiters for permits and read locks than an instance sends to the store.
 */
class BacklogTests extends TwoInstancesTestSupport {

	private static final Duration TIMEOUT = Duration.ofMinutes(1);

	@Test
	void storeQueuesOnlyFirstReadersAndReleaseLetsAllOfThemHold() throws InterruptedException {
		Lease writer = this.elsewhere.obtain("a").acquire();
		List<CompletableFuture<Optional<LeaseState>>> readers = Stream
			.generate(() -> SharedLeases.request(this.registry, SharedLeases.READER, TIMEOUT))
			.limit(100)
			.toList();
		await().until(() -> requestsInStore() == SharedWaiterQueue.MAX_REQUESTS);
		assertThat(waiters(this.registry)).isEqualTo(100);
		writer.close();
		assertThat(readers).allSatisfy((reader) -> assertThat(reader.join()).isPresent());
		assertThat(this.elsewhere.describe("a").members()).hasSize(100);
		readers.forEach((reader) -> reader.join().orElseThrow().release());
		await().until(this::isFreeElsewhere);
	}

	@Test
	void concurrentTimeoutsAndCancellationsLeaveNothingBehind() throws InterruptedException {
		Callable<Void> caller = () -> {
			for (int i = 0; i < 20; i++) {
				ThreadLocalRandom random = ThreadLocalRandom.current();
				CompletableFuture<Optional<LeaseState>> waiter = SharedLeases.request(this.registry,
						random.nextInt(1, 4), Duration.ofMillis(random.nextInt(3)));
				if (random.nextBoolean() || !waiter.cancel(false)) {
					waiter.get().ifPresent(LeaseState::release);
				}
			}
			return null;
		};
		assertThat(this.executor.invokeAll(IntStream.range(0, 8).mapToObj((i) -> caller).toList()))
			.allSatisfy((result) -> assertThat(result).succeedsWithin(TIMEOUT));
		await().until(() -> this.registry.session("a").locks().stateMachineCount() == 0);
		await().until(this::isFreeElsewhere);
	}

	private int requestsInStore() {
		return this.elsewhere.describe("a").waiters().size();
	}

	private int waiters(DefaultLockRegistry instance) {
		return instance.describe(1).awaited().get(0).waiters();
	}

}
