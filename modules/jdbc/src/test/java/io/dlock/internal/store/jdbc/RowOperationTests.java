package io.dlock.internal.store.jdbc;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntFunction;

import io.dlock.internal.store.GrantId;
import io.dlock.internal.store.LockStore.ReleaseRequest;
import io.dlock.internal.store.SerializedLock;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link RowOperation}.
 */
class RowOperationTests {

	private static final String QUEUE = "app:three:1 since 2026-01-01T00:00:00.000000Z until 2026-01-01T00:00:10.000000Z";

	/** Every waiter depends on the new holder, so it must not back off. */
	@Test
	void conflictAfterAHandoverIsRetriedImmediately() {
		for (String instance : List.of("app:one", "app:two")) {
			RowOperation operation = acquisition(instance);
			operation.apply(row(1, ""), 2);
			long dueAtNanos = operation.dueAtNanos;
			operation.retry("conflict");
			assertThat(operation.dueAtNanos == dueAtNanos).as(instance).isEqualTo(instance.equals("app:one"));
		}
	}

	/** A rejected batch is bisected and resent without waiting for the backoff. */
	@Test
	void conflictDuringABackoffDoesNotExtendIt() {
		RowOperation operation = new RowOperation("orders", 0);
		operation.dueAtNanos = System.nanoTime() + Duration.ofHours(1).toNanos();
		operation.retry("conflict");
		assertThat(Duration.ofNanos(operation.dueAtNanos - System.nanoTime())).isLessThan(Duration.ofSeconds(1));
	}

	@Test
	void backoffDoesNotGrowWhileOnlyTheHolderChangesTheRow() {
		assertThat(backoffGrows((attempt) -> row(attempt, ""))).isFalse();
	}

	@Test
	void backoffGrowsWhileOtherWaitersChangeTheRow() {
		assertThat(backoffGrows((attempt) -> row(attempt, QUEUE))).isTrue();
	}

	@Test
	void backoffGrowsWhileTheRowStaysLocked() {
		assertThat(backoffGrows((attempt) -> row(1, ""))).isTrue();
	}

	/** The core answers each report with another release, which would never end. */
	@Test
	void releasedMemberOfExpiredGroupIsNotReportedAsUnclaimed() {
		GrantId member = new GrantId("orders", "app:one", 1);
		RowOperation operation = new RowOperation("orders", 0);
		operation.commands.add(new RowOperation.Command<>(RowOperation.Kind.RELEASE, member, (lock, now) -> {
			lock.release(new ReleaseRequest(member, Duration.ZERO, null), now);
			return true;
		}, new CompletableFuture<>()));
		String expiry = "2026-01-01T00:00:10.000000Z";
		SerializedLock group = new SerializedLock("shared:7", 7, Instant.parse(expiry), false,
				member + " granted until " + expiry, "", null);
		operation.apply(new LockRow("id", "orders", Instant.parse(expiry).plusSeconds(1), 1, group), 2);
		List<GrantId> reported = new ArrayList<>();
		operation.succeed(reported::add);
		assertThat(reported).isEmpty();
	}

	/**
	 * Returns whether any of a waiter's random delays exceeds the initial limit, which is
	 * twice the duration of the attempt.
	 */
	private static boolean backoffGrows(IntFunction<LockRow> rowOfAttempt) {
		RowOperation operation = acquisition("app:two");
		for (int attempt = 1; attempt <= 50; attempt++) {
			long start = System.nanoTime() - Duration.ofMillis(1).toNanos();
			operation.dueAtNanos = start;
			operation.apply(rowOfAttempt.apply(attempt), 100);
			operation.retry("conflict");
			long end = System.nanoTime();
			if (operation.dueAtNanos - end > 2 * (end - start)) {
				return true;
			}
		}
		return false;
	}

	private static RowOperation acquisition(String instance) {
		RowOperation operation = new RowOperation("orders", 0);
		operation.commands.add(new RowOperation.Command<>(RowOperation.Kind.ACQUIRE, new GrantId("orders", instance, 1),
				(lock, now) -> true, new CompletableFuture<>()));
		return operation;
	}

	/** Returns the row of a lock that "app:one" holds. */
	private static LockRow row(long version, String waitQueue) {
		return new LockRow("id", "orders", Instant.EPOCH, version,
				new SerializedLock("app:one:1", 0, null, false, waitQueue, "", null));
	}

}
