package io.dlock.internal.actuate;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

import io.dlock.internal.actuate.LockScanCache.Scan;
import io.dlock.internal.store.LockStore.LockListing;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

/** Tests for {@link LockScanCache}. */
class LockScanCacheTests {

	private static final LockListing COMPLETE = new LockListing(List.of(), true);

	private final AtomicLong nanoTime = new AtomicLong();

	@ParameterizedTest
	@CsvSource({ "1, true, 500", "40, true, 2000", "1000, true, 10000", "1, false, 10000" })
	void scanIsReusedInProportionToItsCost(long durationMillis, boolean complete, long reuseMillis) {
		LockScanCache cache = new LockScanCache(() -> {
			advance(durationMillis);
			return CompletableFuture.completedFuture(new LockListing(List.of(), complete));
		}, this.nanoTime::get);
		cache.get();
		advance(10_000);
		Scan second = cache.get();
		advance(reuseMillis - durationMillis - 1);
		assertThat(cache.get()).isSameAs(second);
		advance(1);
		assertThat(cache.get()).isNotSameAs(second);
	}

	@ParameterizedTest
	@CsvSource({ "0, true", "0, false", "2, true", "2, false" })
	void oneSlowScanDoesNotDelayTheNext(int slowIndex, boolean slowScanIsComplete) {
		AtomicInteger scans = new AtomicInteger();
		LockScanCache cache = new LockScanCache(() -> {
			boolean slow = scans.getAndIncrement() == slowIndex;
			advance(slow ? 400 : 1);
			return CompletableFuture.completedFuture(new LockListing(List.of(), !slow || slowScanIsComplete));
		}, this.nanoTime::get);
		for (int refresh = 1; refresh <= 5; refresh++) {
			cache.get();
			assertThat(scans).hasValue(refresh);
			advance(600);
		}
	}

	@Test
	void slowScanRunsOnceWhilePreviousScanIsReturnedWithItsAge() {
		CompletableFuture<LockListing> slow = new CompletableFuture<>();
		LockScanCache cache = cacheOf(List.of(CompletableFuture.completedFuture(COMPLETE), slow));
		Scan first = cache.get();
		advance(3000);
		assertThat(cache.get()).isSameAs(first);
		assertThat(cache.ageOf(cache.get())).hasSeconds(3);
		slow.complete(COMPLETE);
		assertThat(cache.ageOf(cache.get())).isZero();
	}

	@Test
	void failedScanIsReportedAndRetriedImmediately() {
		LockScanCache cache = cacheOf(List.of(CompletableFuture.completedFuture(COMPLETE),
				CompletableFuture.failedFuture(new IllegalStateException("down")),
				CompletableFuture.completedFuture(COMPLETE)));
		cache.get();
		advance(3000);
		assertThatExceptionOfType(CompletionException.class).isThrownBy(cache::get).withMessageContaining("down");
		assertThat(cache.ageOf(cache.get())).isZero();
	}

	private LockScanCache cacheOf(List<CompletableFuture<LockListing>> results) {
		List<CompletableFuture<LockListing>> remaining = new ArrayList<>(results);
		return new LockScanCache(() -> remaining.remove(0), this.nanoTime::get);
	}

	private void advance(long millis) {
		this.nanoTime.addAndGet(Duration.ofMillis(millis).toNanos());
	}

}
