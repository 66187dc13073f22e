package io.dlock.internal.aop;

import java.time.Duration;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;

import io.dlock.Lease;
import io.dlock.LockTimeoutException;
import io.dlock.annotation.WithLock;
import io.dlock.annotation.WithPermit;
import io.dlock.context.CurrentLock;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import reactor.core.publisher.Mono;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.awaitility.Awaitility.await;

/**
 * Tests for a {@link WithLock} expression that yields several keys.
 */
class CollectionKeyTests {

	/** The long TTL and wait timeouts keep the largest group independent of the load. */
	private final AopTestContext context = new AopTestContext(AopTestContext.TIMEOUT, Duration.ofMinutes(5));

	private final Checkout checkout = this.context.start(Checkout.class);

	@AfterEach
	void close() {
		this.context.close();
	}

	@Test
	void eachDistinctElementIsLockedInOrder() {
		assertThat(this.checkout.reserve(List.of(3, 1, 3, 2))).containsExactly("product:1:stock", "product:2:stock",
				"product:3:stock");
		// All releases but the first are published on event threads.
		await().untilAsserted(() -> assertThat(this.context.log()).hasSize(6));
	}

	@Test
	void arraysAreExpanded() {
		assertThat(this.checkout.reserve(new long[] { 2, 1 })).containsExactly("product:1:stock", "product:2:stock");
		assertThat(this.checkout.reserve(new String[] { "a" })).containsExactly("product:a:stock");
	}

	@Test
	void emptyCollectionNeedsNoLock() {
		assertThat(this.checkout.reserve(Set.of())).isEmpty();
		assertThat(this.checkout.reserveLater(Set.of()).block()).isEmpty();
		assertThat(this.context.log()).isEmpty();
	}

	@Test
	@Tag("slow")
	void largestCollectionIsLocked() {
		List<Integer> ids = IntStream.range(0, 10_000).boxed().toList();
		assertThat(this.checkout.reserve(ids)).hasSize(10_000);
		assertThat(this.checkout.reserveLater(ids).block()).hasSize(10_000);
	}

	@Test
	void invalidValueIsRejectedBeforeAnythingIsAcquired() {
		assertThatIllegalArgumentException().isThrownBy(() -> this.checkout.reserve(Arrays.asList(1, null)))
			.withMessageContainingAll("#ids", "null element");
		assertThatIllegalArgumentException().isThrownBy(() -> this.checkout.reserve(List.of(List.of(1))))
			.withMessageContaining("one expression per key");
		assertThatIllegalArgumentException().isThrownBy(() -> this.checkout.reserve(new byte[] { 1 }))
			.withMessageContaining("byte[]");
		assertThatIllegalArgumentException().isThrownBy(() -> this.checkout.reserve(new int[] { 1 }, List.of()))
			.withMessageContainingAll("#stores", "one expression per key");
		assertThatIllegalArgumentException()
			.isThrownBy(() -> this.checkout.reserve(IntStream.range(0, 10_001).toArray()))
			.withMessageContainingAll("Checkout.reserve", "too many keys", "10000");
		assertThatIllegalArgumentException().isThrownBy(() -> this.checkout.pay(List.of(1)))
			.withMessageContaining("Only @WithLock");
		assertThat(this.context.log()).isEmpty();
	}

	@Test
	void timeoutNamesAttributeAndHolder() {
		try (Lease _ = this.context.locks.registry().obtain("product:2").acquireAsync().join()) {
			assertThatExceptionOfType(LockTimeoutException.class)
				.isThrownBy(() -> this.checkout.reserveNow(List.of(1, 2)))
				.withMessageContainingAll("'product:2'", "waitTimeout of @WithLock method", "reserveNow",
						"this instance");
		}
		assertThat(this.context.isHeld("product:1")).isFalse();
	}

	static class Checkout {

		@WithLock(key = "product:#{#ids}:stock", waitTimeout = "5m")
		List<String> reserve(Object ids) {
			return heldKeys();
		}

		@WithLock("product:#{#ids}:#{#stores}")
		void reserve(int[] ids, List<String> stores) {
		}

		@WithLock(key = "product:#{#ids}", waitTimeout = "5m")
		Mono<List<String>> reserveLater(Collection<Integer> ids) {
			return Mono.just(heldKeys());
		}

		@WithLock(key = "product:#{#ids}", waitTimeout = "0s")
		void reserveNow(List<Integer> ids) {
		}

		@WithPermit(key = "provider:#{#ids}", permits = "2")
		void pay(List<Integer> ids) {
		}

		private static List<String> heldKeys() {
			CurrentLock.assertHeld();
			return CurrentLock.leases().leases().stream().map(Lease::key).toList();
		}

	}

}
