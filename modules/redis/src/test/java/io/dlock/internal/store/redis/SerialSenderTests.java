package io.dlock.internal.store.redis;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

import io.dlock.testing.ThreadPerTask;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link SerialSender}.
 */
class SerialSenderTests {

	private final SerialSender sender = new SerialSender();

	private final List<String> sent = new ArrayList<>();

	@Test
	void concurrentCommandsAreSentInOrderWithoutBlockingTheirCaller() {
		CompletableFuture<String> result = this.sender.send(() -> {
			CompletableFuture.runAsync(() -> {
				assertThat(this.sender.send(() -> record("second"))).isNotDone();
				assertThat(this.sender.send(() -> record("third"))).isNotDone();
			}, ThreadPerTask.EXECUTOR).join();
			return record("first");
		});
		assertThat(result).isCompletedWithValue("first");
		assertThat(this.sent).containsExactly("first", "second", "third");
	}

	@Test
	void exceptionFailsOnlyItsCommand() {
		assertThat(this.sender.send(() -> {
			throw new IllegalStateException();
		})).isCompletedExceptionally();
		assertThat(this.sender.send(() -> record("next"))).isCompletedWithValue("next");
	}

	private CompletableFuture<String> record(String command) {
		this.sent.add(command);
		return CompletableFuture.completedFuture(command);
	}

}
