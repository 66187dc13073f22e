package io.dlock.internal.store;

import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.stream.IntStream;

import io.dlock.LossReason;
import io.dlock.internal.store.LockStore.AcquireRequest;
import io.dlock.internal.store.LockStore.LockListing;
import io.dlock.internal.store.LockStore.LockStatus;
import io.dlock.internal.store.LockStore.RenewRequest;
import io.dlock.testing.Timing;
import io.dlock.testing.UnusualKeys;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

/**
 * Tests that every {@link LockStore} must pass. Three instances compete for a lock.
 */
public abstract class LockStoreContract {

	/**
	 * A TTL that is short enough to wait for, but does not expire prematurely under load.
	 */
	public static final Duration SHORT_TTL = Duration.ofMillis(500);

	/** Longer than a few commands take. */
	static final Duration MOMENT = Duration.ofSeconds(1);

	/** A TTL that does not expire during a test. */
	public static final Duration LONG_TTL = Duration.ofMinutes(1);

	protected static final String KEY = "orders:42";

	/** The limit of a read lock. */
	private static final int READER = Integer.MAX_VALUE;

	private static final RenewResult RENEWED = new RenewResult.Renewed();

	private final StoreFixture store;

	private final List<StoreClient> clients = new ArrayList<>();

	protected StoreClient one;

	protected StoreClient two;

	protected StoreClient three;

	protected LockStoreContract(StoreFixture store) {
		this.store = store;
	}

	@BeforeEach
	void startClients() {
		this.one = start("app:one");
		this.two = start("app:two");
		this.three = start("app:three");
	}

	@AfterEach
	void stopClients() {
		this.clients.forEach(StoreClient::close);
	}

	final StoreClient start(String id) {
		return start(id, this.store.newStore());
	}

	protected final StoreClient start(String id, LockStore added) {
		StoreClient client = StoreClient.start(id, added);
		this.clients.add(this.store.notifies() ? client : client.withoutNotifications());
		this.store.awaitListening(client);
		return client;
	}

	protected final void stop(StoreClient client) {
		client.close();
		this.store.awaitStopped(client);
	}

	/** The time until the lock expires, unless it is renewed. */
	final Duration remaining() {
		return this.one.holder(KEY).orElseThrow().remaining();
	}

	// Granting

	@Test
	void describeReturnsHolder() {
		assertThat(this.two.holder(KEY)).isEmpty();
		AcquireResult.Granted granted = this.one.acquire(KEY, 7, LONG_TTL);
		assertThat(this.two.holder(KEY)).hasValueSatisfying((holder) -> {
			assertThat(holder.key()).isEqualTo(KEY);
			assertThat(holder.instanceId()).isEqualTo("app:one");
			assertThat(GrantId.of(holder)).hasToString("app:one:7");
			assertThat(holder.fencingToken()).isEqualTo(granted.token());
			assertThat(holder.remaining()).isPositive().isLessThanOrEqualTo(LONG_TTL);
		});
		this.one.release(KEY, 7);
		assertThat(this.two.holder(KEY)).isEmpty();
	}

	@Test
	void acquireIsIdempotent() {
		AcquireResult first = this.one.acquire(KEY, 1, LONG_TTL);
		assertThat(this.one.acquire(KEY, 1, LONG_TTL)).isEqualTo(first);
		assertThat(this.one.tryAcquire(KEY, 1, LONG_TTL)).isEqualTo(first);
	}

	@Test
	void acquireByHolderRestartsTtl() {
		this.one.acquire(KEY, 1, LONG_TTL);
		this.store.passTime(MOMENT);
		assertThat(remaining()).isLessThanOrEqualTo(LONG_TTL.minus(MOMENT));
		this.one.acquire(KEY, 1, LONG_TTL);
		assertThat(remaining()).isGreaterThan(LONG_TTL.minus(MOMENT));
	}

	@Test
	void acquireWithSecondIdOfHolderWaitsForRelease() {
		this.one.acquire(KEY, 1, LONG_TTL);
		assertThat(this.one.tryAcquire(KEY, 2, LONG_TTL)).isInstanceOf(AcquireResult.Held.class);
		assertThat(this.one.queue(KEY, 2, LONG_TTL).holder()).isEqualTo("app:one");
		this.one.release(KEY, 1);
		this.one.awaitNotification(KEY, 2);
		assertThat(this.one.tryAcquire(KEY, 2, LONG_TTL)).isInstanceOf(AcquireResult.Granted.class);
	}

	// Single attempts

	@Test
	void tryAcquireDoesNotEnterQueue() {
		this.one.acquire(KEY, 1, LONG_TTL);
		this.two.tryAcquire(KEY, 1, LONG_TTL);
		assertThat(this.three.queue(KEY, 1, LONG_TTL).position()).isEqualTo(1);
		this.one.release(KEY, 1);
		this.three.awaitNotification(KEY, 1);
		assertThat(this.two.listener().notifications()).isEmpty();
	}

	@Test
	void tryAcquireDoesNotOvertakeWaiter() {
		this.one.acquire(KEY, 1, SHORT_TTL);
		this.two.queue(KEY, 1, LONG_TTL);
		this.store.passTime(SHORT_TTL);
		assertThat(this.three.tryAcquire(KEY, 1, LONG_TTL)).isInstanceOfSatisfying(AcquireResult.Held.class,
				(held) -> assertThat(held.holder()).isEqualTo("app:two"));
		this.two.awaitNotification(KEY, 1);
	}

	@Test
	void tryAcquireIgnoresStoppedWaiter() {
		this.one.acquire(KEY, 1, SHORT_TTL);
		this.two.queue(KEY, 1, this.store.stoppedWaiterTtl());
		stop(this.two);
		this.store.passTime(SHORT_TTL);
		assertThat(this.three.tryAcquire(KEY, 1, LONG_TTL)).isInstanceOf(AcquireResult.Granted.class);
	}

	/** A late notification can make an instance release a grant twice. */
	@Test
	void duplicateReleaseDoesNotFreeRetainedLock() {
		this.one.acquire(KEY, 1, LONG_TTL);
		this.one.releaseWithRetention(KEY, 1, LONG_TTL);
		this.one.release(KEY, 1);
		assertThat(this.two.tryAcquire(KEY, 1, LONG_TTL)).isInstanceOf(AcquireResult.Held.class);
	}

	// Waiting

	@Test
	void waitersAreQueuedInRequestOrder() {
		this.one.acquire(KEY, 1, LONG_TTL);
		AcquireResult.Queued second = this.two.queue(KEY, 1, LONG_TTL);
		assertThat(second.position()).isEqualTo(1);
		assertThat(second.holder()).isEqualTo("app:one");
		assertThat(second.remaining()).isPositive().isLessThanOrEqualTo(LONG_TTL.plusMillis(1));
		assertThat(second.notified()).isEqualTo(this.store.notifies());
		assertThat(this.three.queue(KEY, 1, LONG_TTL).position()).isEqualTo(2);
	}

	@Test
	void releaseHandsOverToFirstWaiterAndNotifiesIt() {
		this.one.acquire(KEY, 1, LONG_TTL);
		this.two.queue(KEY, 1, LONG_TTL);
		this.three.queue(KEY, 1, LONG_TTL);
		this.one.release(KEY, 1);
		this.two.awaitNotification(KEY, 1);
		assertThat(this.three.queue(KEY, 1, LONG_TTL).position()).isEqualTo(1);
		assertThat(this.three.listener().notifications()).isEmpty();
		this.two.acquire(KEY, 1, LONG_TTL);
	}

	@Test
	void handoverUsesTtlOfWaiter() {
		this.one.acquire(KEY, 1, LONG_TTL);
		this.two.queue(KEY, 1, SHORT_TTL);
		this.one.release(KEY, 1);
		this.two.awaitNotification(KEY, 1);
		assertThat(this.three.holder(KEY))
			.hasValueSatisfying((holder) -> assertThat(holder.remaining()).isLessThanOrEqualTo(SHORT_TTL));
		this.store.passTime(SHORT_TTL);
		assertThat(this.three.holder(KEY)).isEmpty();
	}

	@Test
	void acquireWhenLockHasExpiredHandsOverToFirstWaiter() {
		this.one.acquire(KEY, 1, SHORT_TTL);
		this.two.queue(KEY, 1, LONG_TTL);
		this.three.queue(KEY, 1, LONG_TTL);
		this.store.passTime(SHORT_TTL);
		assertThat(this.three.queue(KEY, 1, LONG_TTL).holder()).isEqualTo("app:two");
		this.two.awaitNotification(KEY, 1);
		this.two.acquire(KEY, 1, LONG_TTL);
	}

	@Test
	void grantRemovesWaiterFromQueue() {
		this.one.acquire(KEY, 1, SHORT_TTL);
		this.two.queue(KEY, 1, LONG_TTL);
		this.store.passTime(SHORT_TTL);
		this.two.acquire(KEY, 1, LONG_TTL);
		assertThat(this.three.queue(KEY, 1, LONG_TTL).position()).isEqualTo(1);
		this.two.release(KEY, 1);
		this.three.awaitNotification(KEY, 1);
		assertThat(this.two.listener().notifications()).isEmpty();
	}

	@Test
	void releaseRemovesWaiterFromQueue() {
		this.one.acquire(KEY, 1, LONG_TTL);
		this.two.queue(KEY, 1, LONG_TTL);
		this.three.queue(KEY, 1, LONG_TTL);
		this.two.release(KEY, 1);
		assertThat(this.three.queue(KEY, 1, LONG_TTL).position()).isEqualTo(1);
		this.one.release(KEY, 1);
		this.three.awaitNotification(KEY, 1);
		assertThat(this.two.listener().notifications()).isEmpty();
	}

	@Test
	void handoverSkipsExpiredWaiter() {
		this.one.acquire(KEY, 1, LONG_TTL);
		this.two.queue(KEY, 1, SHORT_TTL);
		this.three.queue(KEY, 1, LONG_TTL);
		this.store.passTime(SHORT_TTL.plusMillis(50));
		this.one.release(KEY, 1);
		this.three.awaitNotification(KEY, 1);
		assertThat(this.two.listener().notifications()).isEmpty();
	}

	@Test
	void resendingRequestKeepsWaiterInQueue() {
		Duration ttl = MOMENT.multipliedBy(3);
		this.one.acquire(KEY, 1, LONG_TTL);
		this.two.queue(KEY, 1, ttl);
		this.store.passTime(MOMENT.multipliedBy(2));
		this.two.queue(KEY, 1, ttl);
		this.store.passTime(MOMENT.plusMillis(50));
		this.one.release(KEY, 1);
		this.two.awaitNotification(KEY, 1);
	}

	@Test
	void handoverSkipsStoppedWaiter() {
		this.one.acquire(KEY, 1, LONG_TTL);
		this.two.queue(KEY, 1, this.store.stoppedWaiterTtl());
		this.three.queue(KEY, 1, LONG_TTL);
		stop(this.two);
		this.one.release(KEY, 1);
		this.three.awaitNotification(KEY, 1);
	}

	// Releasing

	@Test
	void releaseAffectsOnlyGivenGrant() {
		this.one.acquire(KEY, 1, LONG_TTL);
		this.two.queue(KEY, 1, LONG_TTL);
		this.two.release(KEY, 2);
		this.three.release(KEY, 1);
		this.one.release(KEY, 2);
		assertThat(this.three.holder(KEY))
			.hasValueSatisfying((holder) -> assertThat(GrantId.of(holder)).hasToString("app:one:1"));
		assertThat(this.two.queue(KEY, 1, LONG_TTL).position()).isEqualTo(1);
	}

	@Test
	void longestWaitingRequestIsQueuedFirst() {
		this.one.acquire(KEY, 1, LONG_TTL);
		this.two.queue(KEY, 1, LONG_TTL);
		assertThat(this.three.sendAcquire(KEY, 1, LONG_TTL, MOMENT)).isInstanceOfSatisfying(AcquireResult.Queued.class,
				(queued) -> assertThat(queued.position()).isEqualTo(1));
		this.one.release(KEY, 1);
		this.three.awaitNotification(KEY, 1);
	}

	// Renewing

	@Test
	void renewRestartsTtl() {
		AcquireResult.Granted granted = this.one.acquire(KEY, 1, LONG_TTL);
		this.store.passTime(MOMENT);
		assertThat(remaining()).isLessThanOrEqualTo(LONG_TTL.minus(MOMENT));
		assertThat(this.one.renew(this.one.renewal(KEY, 1, granted, LONG_TTL))).isEqualTo(new RenewResult.Renewed());
		assertThat(remaining()).isGreaterThan(LONG_TTL.minus(MOMENT));
	}

	@Test
	void renewWhenExpiredReturnsLost() {
		AcquireResult.Granted granted = this.one.acquire(KEY, 1, SHORT_TTL);
		this.store.passTime(SHORT_TTL);
		assertThat(this.one.renew(this.one.renewal(KEY, 1, granted, SHORT_TTL))).isInstanceOfSatisfying(
				RenewResult.Lost.class, (lost) -> assertThat(lost.reason()).isEqualTo(LossReason.DELETED));
		assertThat(this.one.holder(KEY)).isEmpty();
	}

	@Test
	void renewWhenHeldByAnotherInstanceReturnsLost() {
		AcquireResult.Granted granted = this.one.acquire(KEY, 1, SHORT_TTL);
		this.store.passTime(SHORT_TTL);
		this.two.acquire(KEY, 5, LONG_TTL);
		assertThat(this.one.renew(this.one.renewal(KEY, 1, granted, SHORT_TTL)))
			.isEqualTo(new RenewResult.Lost(LossReason.TAKEN_OVER, "held by app:two"));
	}

	@Test
	void renewWithOlderTokenReturnsLost() {
		AcquireResult.Granted granted = this.one.acquire(KEY, 1, LONG_TTL);
		RenewRequest older = new RenewRequest(this.one.grant(KEY, 1), granted.token() - 1, LONG_TTL,
				LockStore.EXCLUSIVE);
		assertThat(this.one.renew(older)).isInstanceOfSatisfying(RenewResult.Lost.class, (lost) -> {
			assertThat(lost.reason()).isEqualTo(LossReason.TAKEN_OVER);
			assertThat(lost.detail()).contains("app:one");
		});
	}

	@Test
	void concurrentRenewalsHaveIndividualResults() {
		List<RenewRequest> requests = IntStream.range(0, 250).mapToObj((i) -> {
			AcquireResult.Granted granted = this.one.acquire(KEY + i, i, LONG_TTL);
			return this.one.renewal(KEY + i, i, granted, LONG_TTL);
		}).toList();
		this.one.release(KEY + 120, 120);
		var sent = requests.stream().map(this.one.store()::renew).toList();
		List<RenewResult> results = sent.stream().map((result) -> result.toCompletableFuture().join()).toList();
		assertThat(results.get(120)).isInstanceOf(RenewResult.Lost.class);
		assertThat(results).filteredOn(RenewResult.Renewed.class::isInstance).hasSize(249);
	}

	@Test
	void renewAfterDataLossRestoresGrant() {
		AcquireResult.Granted granted = this.one.acquire(KEY, 1, LONG_TTL);
		this.store.loseData();
		assertThat(this.one.renew(this.one.renewal(KEY, 1, granted, LONG_TTL))).isEqualTo(new RenewResult.Renewed());
		assertThat(this.two.holder(KEY)).hasValueSatisfying((holder) -> {
			assertThat(GrantId.of(holder)).hasToString("app:one:1");
			assertThat(holder.fencingToken()).isEqualTo(granted.token());
		});
		this.one.release(KEY, 1);
		assertThat(this.two.acquire(KEY, 1, LONG_TTL).token()).isGreaterThan(granted.token() + 63);
	}

	@Test
	void renewAfterDataLossWhenHeldByAnotherInstanceReturnsLost() {
		AcquireResult.Granted granted = this.one.acquire(KEY, 1, LONG_TTL);
		this.store.loseData();
		this.two.acquire(KEY, 1, LONG_TTL);
		assertThat(this.one.renew(this.one.renewal(KEY, 1, granted, LONG_TTL)))
			.isEqualTo(new RenewResult.Lost(LossReason.TAKEN_OVER, "held by app:two"));
	}

	// Revoking

	@Test
	void revokedLockIsHandedOverOnlyAfterRelease() {
		AcquireResult.Granted granted = this.one.acquire(KEY, 1, LONG_TTL);
		this.two.queue(KEY, 1, LONG_TTL);
		assertThat(this.three.revoke(KEY, "app:one", 1)).isTrue();
		this.one.awaitNotification(KEY, 1);
		assertThat(this.one.renew(this.one.renewal(KEY, 1, granted, LONG_TTL)))
			.isEqualTo(new RenewResult.Lost(LossReason.REVOKED, "it was force-released"));
		assertThat(this.two.queue(KEY, 1, LONG_TTL).holder()).isEqualTo("app:one");
		assertThat(this.three.revoke(KEY, "app:one", 1)).as("again").isTrue();
		assertThat(this.three.describe(KEY).revoked()).isTrue();
		this.one.release(KEY, 1);
		this.two.awaitNotification(KEY, 1);
		assertThat(this.three.describe(KEY).revoked()).isFalse();
	}

	@Test
	void revokeAffectsOnlyGivenGrant() {
		assertThat(this.three.revoke(KEY, "app:one", 1)).as("free").isFalse();
		AcquireResult.Granted granted = this.one.acquire(KEY, 2, LONG_TTL);
		this.two.queue(KEY, 1, LONG_TTL);
		assertThat(this.three.revoke(KEY, "app:one", 1)).isFalse();
		assertThat(this.three.revoke(KEY, "app:two", 1)).isFalse();
		assertThat(this.one.renew(this.one.renewal(KEY, 2, granted, LONG_TTL))).isEqualTo(new RenewResult.Renewed());
	}

	// Describing

	@Test
	void describeReturnsHolderWaitersAndTime() {
		LockStatus free = this.one.describe("free");
		assertThat(free).isEqualTo(new LockStatus(null, List.of(), Map.of(), free.time()).withEpoch(free.epoch()));
		assertThat(free.time()).isCloseTo(Instant.now(), within(1, ChronoUnit.MINUTES));
		AcquireResult.Granted granted = this.one.acquire(KEY, 1, LONG_TTL);
		this.three.queue(KEY, 1, LONG_TTL);
		this.two.queue(KEY, 1, LONG_TTL);
		LockStatus status = this.two.describe(KEY);
		assertThat(status.holder().fencingToken()).isEqualTo(granted.token());
		assertThat(status.holder().acquiredAt()).isCloseTo(Instant.now(), within(10, ChronoUnit.SECONDS));
		assertThat(status.waiters()).containsExactly("app:three", "app:two");
	}

	@Test
	void describeOmitsExpiredWaiter() {
		this.one.acquire(KEY, 1, LONG_TTL);
		this.two.queue(KEY, 1, SHORT_TTL);
		this.three.queue(KEY, 1, LONG_TTL);
		this.store.passTime(SHORT_TTL.plusMillis(50));
		assertThat(this.one.describe(KEY).waiters()).containsExactly("app:three");
	}

	@Test
	void listLocksReturnsHeldLocks() {
		assertThat(this.two.listLocks(10)).isEqualTo(new LockListing(List.of(), true));
		UnusualKeys.all().forEach((name) -> this.one.acquire(name, 1, LONG_TTL));
		this.one.release("a", 1);
		this.two.queue(" ", 1, LONG_TTL);
		LockListing found = this.two.listLocks(100);
		assertThat(found.complete()).isTrue();
		assertThat(found.locks()).extracting((lock) -> lock.holder().key())
			.containsExactlyInAnyOrderElementsOf(UnusualKeys.all().filter((name) -> !name.equals("a")).toList());
		assertThat(found.locks()).filteredOn((lock) -> lock.holder().key().equals(" "))
			.extracting(LockStatus::waiters)
			.containsExactly(List.of("app:two"));
		assertThat(this.two.listLocks(3)).satisfies((some) -> {
			assertThat(some.complete()).isFalse();
			assertThat(some.locks()).hasSize(3);
		});
	}

	// Tokens

	@Test
	void tokensIncrease() {
		long last = 0;
		for (int i = 0; i < 20; i++) {
			StoreClient client = (i % 2 == 0) ? this.one : this.two;
			long token = client.acquire(KEY, i, LONG_TTL).token();
			assertThat(token).isGreaterThan(last);
			last = token + LockStore.TOKENS_PER_GRANT - 1;
			client.release(KEY, i);
		}
	}

	@Test
	void tokensExceedMaxSeenToken() {
		long future = this.one.acquire(KEY, 1, LONG_TTL).token() + 3_600_000_000L;
		this.two.setMaxSeenToken(future);
		AcquireResult.Granted granted = this.two.acquire("another", 1, LONG_TTL);
		assertThat(granted.token()).isEqualTo(future + 1);
		this.two.release("another", 1);
		assertThat(this.one.acquire("another", 2, LONG_TTL).token()).isEqualTo(future + 1 + LockStore.TOKENS_PER_GRANT);
	}

	// Metadata and retention

	@Test
	void acquireAndReleaseWriteMetadata() {
		AcquireResult granted = this.one.tryAcquireWithMetadata(KEY, 1, 0, "begins\nnow");
		long token = ((AcquireResult.Granted) granted).token();
		assertThat(this.two.describe(KEY).metadata()).isEqualTo(Map.of("state", token + " begins\nnow"));
		assertThat(this.one.tryAcquireWithMetadata(KEY, 1, 0, "begins\nnow")).as("again").isEqualTo(granted);
		assertThat(this.two.tryAcquireWithMetadata(KEY, 1, token, "second")).isInstanceOf(AcquireResult.Held.class);
		this.one.releaseWithMetadata(KEY, 1, granted, "ends");
		assertThat(this.two.describe(KEY).metadata()).isEqualTo(Map.of("state", token + " ends"));
		assertThat(this.two.describe(KEY).holder()).isNull();
	}

	/** Metadata can include an error message that quotes a binary file. */
	@Test
	void metadataMayContainAnyCharacter() {
		assertThat(this.one.tryAcquireWithMetadata(KEY, 1, 0, "PK\3\4\0 \ud800 ł 🔑 ' \\"))
			.isInstanceOf(AcquireResult.Granted.class);
		assertThat(this.two.describe(KEY).metadata().get("state")).contains("PK", " ł 🔑 ' \\");
	}

	@Test
	void acquireWithStaleMetadataReturnsHeld() {
		AcquireResult first = this.one.tryAcquireWithMetadata(KEY, 1, 0, "first");
		this.one.releaseWithMetadata(KEY, 1, first, "first");
		assertThat(this.two.tryAcquireWithMetadata(KEY, 1, 0, "late")).isEqualTo(new AcquireResult.Held(null));
		assertThat(this.two.describe(KEY).holder()).isNull();
		long token = ((AcquireResult.Granted) first).token();
		assertThat(this.two.tryAcquireWithMetadata(KEY, 2, token, "second")).isInstanceOf(AcquireResult.Granted.class);
	}

	@Test
	void lateReleaseWritesMetadataUnlessStale() {
		AcquireResult first = this.one.tryAcquireWithMetadata(KEY, 1, 0, "first");
		this.store.expire(KEY);
		this.one.releaseWithMetadata(KEY, 1, first, "first ends");
		long token = ((AcquireResult.Granted) first).token();
		assertThat(this.two.describe(KEY).metadata()).containsValue(token + " first ends");
		this.two.tryAcquireWithMetadata(KEY, 1, token, "second");
		this.one.releaseWithMetadata(KEY, 1, first, "first ends");
		assertThat(this.two.describe(KEY).metadata().get("state")).endsWith(" second");
	}

	/** A failover may lose the latest entries, so the requester may know a newer one. */
	@Test
	void acquireReplacesOlderMetadata() {
		AcquireResult first = this.one.tryAcquireWithMetadata(KEY, 1, 0, "first");
		this.one.releaseWithMetadata(KEY, 1, first, "first");
		assertThat(this.two.tryAcquireWithMetadata(KEY, 1, Long.MAX_VALUE / 1024, "later"))
			.isInstanceOf(AcquireResult.Granted.class);
	}

	@Test
	void revokeWritesMetadata() {
		AcquireResult granted = this.one.tryAcquireWithMetadata(KEY, 1, 0, "first");
		long token = ((AcquireResult.Granted) granted).token();
		assertThat(this.two.store()
			.revoke(this.one.grant(KEY, 1), StoreClient.metadata(token, "stopped"))
			.toCompletableFuture()
			.join()).isTrue();
		assertThat(this.two.describe(KEY).metadata()).containsValue(token + " stopped");
	}

	@Test
	void releaseDoesNotReplaceMetadataOfRevocation() {
		AcquireResult granted = this.one.tryAcquireWithMetadata(KEY, 1, 0, "first");
		long token = ((AcquireResult.Granted) granted).token();
		assertThat(this.two.store().revoke(this.one.grant(KEY, 1), StoreClient.metadata(token + 1, "stopped")))
			.succeedsWithin(LONG_TTL);
		for (int i = 0; i < 2; i++) {
			this.one.releaseWithMetadata(KEY, 1, granted, "fails");
			assertThat(this.two.describe(KEY).metadata()).containsValue(token + 1 + " stopped");
		}
		assertThat(this.two.tryAcquireWithMetadata(KEY, 1, token, "second")).isEqualTo(new AcquireResult.Held(null));
		assertThat(this.two.tryAcquireWithMetadata(KEY, 2, token + 1, "second"))
			.isInstanceOf(AcquireResult.Granted.class);
	}

	@Test
	void releaseWithRetentionKeepsLockTaken() {
		// Longer than a cluster needs to detect that the instance has stopped.
		Duration retention = Duration.ofSeconds(2);
		this.one.acquire(KEY, 1, LONG_TTL);
		this.one.releaseWithRetention(KEY, 1, retention);
		stop(this.one);
		assertThat(this.two.tryAcquire(KEY, 1, LONG_TTL)).isInstanceOfSatisfying(AcquireResult.Held.class,
				(held) -> assertThat(held.holder()).isEqualTo("app:one"));
		this.store.passTime(retention);
		assertThat(this.two.tryAcquire(KEY, 2, LONG_TTL)).isInstanceOf(AcquireResult.Granted.class);
	}

	@Test
	void retentionCountsFromRelease() {
		this.one.acquire(KEY, 1, LONG_TTL);
		// Real time, because a store may have cached the time of the grant.
		Timing.sleep(Duration.ofMillis(300));
		long releasedAt = System.nanoTime();
		this.one.releaseWithRetention(KEY, 1, LONG_TTL);
		Duration remaining = this.two.holder(KEY).orElseThrow().remaining();
		assertThat(remaining.plusNanos(System.nanoTime() - releasedAt)).isGreaterThan(LONG_TTL.minusMillis(100));
	}

	@Test
	void releaseWithRetentionNotifiesWaiters() {
		this.one.acquire(KEY, 1, LONG_TTL);
		this.two.queue(KEY, 1, LONG_TTL);
		Duration retention = LONG_TTL.dividedBy(6); // Allows for a busy machine.
		this.one.releaseWithRetention(KEY, 1, retention);
		this.two.awaitNotification(KEY, 1);
		assertThat(this.two.queue(KEY, 1, LONG_TTL).remaining()).isLessThanOrEqualTo(retention.plusMillis(1));
	}

	@Test
	void revokeFreesRetainedLock() {
		this.one.acquire(KEY, 1, LONG_TTL);
		this.one.releaseWithRetention(KEY, 1, LONG_TTL);
		assertThat(this.two.revoke(KEY, "app:one", 0)).isTrue();
		assertThat(this.two.tryAcquire(KEY, 1, LONG_TTL)).isInstanceOf(AcquireResult.Granted.class);
	}

	// Shared grants

	@Test
	void groupAdmitsMembersUpToLimit() {
		long token = this.one.join(KEY, 1, LONG_TTL, 3);
		assertThat(this.one.join(KEY, 2, LONG_TTL, 3)).isEqualTo(token);
		assertThat(this.two.tryAcquireShared(KEY, 1, LONG_TTL, 3)).isEqualTo(new AcquireResult.Granted(token));
		assertThat(this.two.join(KEY, 1, LONG_TTL, 3)).as("again").isEqualTo(token);
		assertThat(this.three.tryAcquireShared(KEY, 1, LONG_TTL, 3)).isEqualTo(new AcquireResult.Held("shared"));
		assertThat(this.three.tryAcquire(KEY, 2, LONG_TTL)).isEqualTo(new AcquireResult.Held("shared"));
		assertThat(this.three.listLocks(10).locks()).singleElement().satisfies((lock) -> {
			assertThat(lock.holder().instanceId()).isEqualTo("shared");
			assertThat(lock.holder().fencingToken()).isEqualTo(token);
			assertThat(lock.members()).containsExactlyInAnyOrder(this.one.grant(KEY, 1), this.one.grant(KEY, 2),
					this.two.grant(KEY, 1));
			assertThat(lock.waiters()).isEmpty();
		});
	}

	@Test
	void groupEndsWithLastMemberAndHasTokenBetweenOtherHolders() {
		long before = this.one.acquire(KEY, 1, LONG_TTL).token();
		assertThat(this.two.tryAcquireShared(KEY, 1, LONG_TTL, READER)).isEqualTo(new AcquireResult.Held("app:one"));
		this.one.release(KEY, 1);
		long token = this.one.join(KEY, 2, LONG_TTL, READER);
		this.two.join(KEY, 2, LONG_TTL, READER);
		this.one.release(KEY, 2);
		this.one.release(KEY, 2);
		assertThat(this.one.members(KEY)).containsExactly("app:two:2");
		this.two.release(KEY, 2);
		assertThat(this.one.holder(KEY)).isEmpty();
		assertThat(token).isGreaterThanOrEqualTo(before + LockStore.TOKENS_PER_GRANT);
		assertThat(this.one.acquire(KEY, 3, LONG_TTL).token()).isGreaterThan(token);
	}

	@Test
	void releaseOfMemberHandsOverToFirstWaiterOnly() {
		long token = this.one.join(KEY, 1, LONG_TTL, 2);
		this.one.join(KEY, 2, LONG_TTL, 2);
		assertThat(this.two.queueShared(KEY, 1, LONG_TTL, 2).holder()).isEqualTo("shared");
		assertThat(this.three.queueShared(KEY, 1, LONG_TTL, 2).position()).isEqualTo(2);
		this.one.release(KEY, 1);
		this.two.awaitNotification(KEY, 1);
		assertThat(this.three.queueShared(KEY, 1, LONG_TTL, 2).position()).isEqualTo(1);
		assertThat(this.two.join(KEY, 1, LONG_TTL, 2)).isEqualTo(token);
	}

	@Test
	void readersAndWritersTakeTurnsInQueueOrder() {
		this.one.acquire(KEY, 1, LONG_TTL);
		this.two.queueShared(KEY, 1, LONG_TTL, READER);
		this.three.queueShared(KEY, 1, LONG_TTL, READER);
		this.one.queue(KEY, 2, LONG_TTL);
		this.two.queueShared(KEY, 2, LONG_TTL, READER);
		this.one.release(KEY, 1);
		this.two.awaitNotification(KEY, 1);
		this.three.awaitNotification(KEY, 1);
		assertThat(this.three.tryAcquireShared(KEY, 2, LONG_TTL, READER)).isInstanceOf(AcquireResult.Held.class);
		assertThat(this.one.members(KEY)).containsExactlyInAnyOrder("app:two:1", "app:three:1");
		this.two.release(KEY, 1);
		this.three.release(KEY, 1);
		this.one.awaitNotification(KEY, 2);
		assertThat(this.two.queueShared(KEY, 2, LONG_TTL, READER).holder()).isEqualTo("app:one");
		assertThat(this.one.members(KEY)).isEmpty();
	}

	@Test
	void writerThatLeavesQueueAdmitsReadersBehindIt() {
		this.one.join(KEY, 1, LONG_TTL, READER);
		this.two.queue(KEY, 1, LONG_TTL);
		this.three.queueShared(KEY, 1, LONG_TTL, READER);
		this.two.release(KEY, 1);
		this.three.awaitNotification(KEY, 1);
	}

	@Test
	void expiredWriterDoesNotBlockReaders() {
		long token = this.one.join(KEY, 1, LONG_TTL, READER);
		this.two.queue(KEY, 1, SHORT_TTL);
		this.store.passTime(SHORT_TTL.plusMillis(50));
		assertThat(this.three.tryAcquireShared(KEY, 1, LONG_TTL, READER)).isEqualTo(new AcquireResult.Granted(token));
	}

	@Test
	void eachRequestIsJudgedByItsOwnLimitInQueueOrder() {
		this.one.join(KEY, 1, LONG_TTL, 1);
		this.two.join(KEY, 1, LONG_TTL, 3);
		this.one.queueShared(KEY, 2, LONG_TTL, 1);
		this.two.queueShared(KEY, 2, LONG_TTL, 3);
		this.one.release(KEY, 1);
		assertThat(this.one.members(KEY)).containsExactly("app:two:1");
		this.two.release(KEY, 1);
		assertThat(this.one.members(KEY)).containsExactlyInAnyOrder("app:one:2", "app:two:2");
	}

	@Test
	void expiredMemberIsReplacedWhileOthersRemain() {
		long token = this.one.join(KEY, 1, LONG_TTL, 2);
		this.two.join(KEY, 1, MOMENT, 2);
		AcquireResult result = this.three.acquireShared(KEY, 1, LONG_TTL, 2);
		if (result instanceof AcquireResult.Queued queued) { // Unless the machine
																// stalled.
			assertThat(queued.remaining()).isLessThanOrEqualTo(MOMENT);
		}
		assertThat(remaining()).isGreaterThan(MOMENT);
		this.store.passTime(MOMENT.plusMillis(50));
		assertThat(this.three.join(KEY, 1, LONG_TTL, 2)).isEqualTo(token);
		assertThat(this.two.renewShared(KEY, 1, token, MOMENT, 2))
			.isEqualTo(new RenewResult.Lost(LossReason.TAKEN_OVER, "held by shared"));
		assertThat(this.one.members(KEY)).containsExactlyInAnyOrder("app:one:1", "app:three:1");
	}

	@Test
	void groupExpiresWithLastMember() {
		this.one.join(KEY, 1, LONG_TTL, 2);
		long token = this.two.join(KEY, 1, SHORT_TTL, 2);
		this.one.release(KEY, 1);
		this.store.passTime(SHORT_TTL.plusMillis(50));
		assertThat(this.two.renewShared(KEY, 1, token, SHORT_TTL, 2)).isInstanceOf(RenewResult.Lost.class);
		assertThat(this.three.tryAcquire(KEY, 1, LONG_TTL)).isInstanceOf(AcquireResult.Granted.class);
	}

	@Test
	void renewExtendsMemberEvenIfGroupIsFullAndWriterWaits() {
		long token = this.one.join(KEY, 1, LONG_TTL, 1);
		this.two.queue(KEY, 1, LONG_TTL);
		this.store.passTime(MOMENT);
		assertThat(remaining()).isLessThanOrEqualTo(LONG_TTL.minus(MOMENT));
		assertThat(this.one.renewShared(KEY, 1, token, LONG_TTL, 1)).isEqualTo(RENEWED);
		assertThat(remaining()).isGreaterThan(LONG_TTL.minus(MOMENT));
	}

	@Test
	void renewAfterDataLossRestoresMembersWhileThereIsRoom() {
		long token = this.one.join(KEY, 1, LONG_TTL, 3);
		this.one.join(KEY, 2, LONG_TTL, 3);
		this.two.join(KEY, 1, LONG_TTL, 3);
		this.store.loseData();
		assertThat(this.one.renewShared(KEY, 1, token, LONG_TTL, 3)).isEqualTo(RENEWED);
		assertThat(this.two.renewShared(KEY, 1, token, LONG_TTL, 3)).isEqualTo(RENEWED);
		assertThat(this.three.join(KEY, 1, LONG_TTL, 3)).isEqualTo(token);
		assertThat(this.one.renewShared(KEY, 2, token, LONG_TTL, 3)).isInstanceOf(RenewResult.Lost.class);
	}

	@Test
	void membersOfEndedGroupDoNotCountInNextOne() {
		long ended = this.one.join(KEY, 1, LONG_TTL, 2);
		this.store.expire(KEY);
		assertThat(this.one.members(KEY)).isEmpty();
		assertThat(this.two.join(KEY, 1, LONG_TTL, 2)).isGreaterThan(ended);
		assertThat(this.one.renewShared(KEY, 1, ended, LONG_TTL, 2)).isInstanceOf(RenewResult.Lost.class);
		assertThat(this.one.members(KEY)).containsExactly("app:two:1");
	}

	@Test
	void revokedGroupAdmitsNoOneUntilAllMembersHaveReleased() {
		long token = this.one.join(KEY, 1, LONG_TTL, 5);
		this.two.join(KEY, 1, LONG_TTL, 5);
		assertThat(this.three.revoke(KEY, "shared", token)).isTrue();
		for (StoreClient member : List.of(this.one, this.two)) {
			member.awaitNotification(KEY, 1);
			assertThat(member.renewShared(KEY, 1, token, LONG_TTL, 5))
				.isEqualTo(new RenewResult.Lost(LossReason.REVOKED, "it was force-released"));
			this.three.queueShared(KEY, 1, LONG_TTL, 5);
			member.release(KEY, 1);
		}
		this.three.awaitNotification(KEY, 1);
		long next = this.three.join(KEY, 1, LONG_TTL, 5);
		assertThat(next).isGreaterThan(token);
		assertThat(this.three.renewShared(KEY, 1, next, LONG_TTL, 5)).isEqualTo(RENEWED);
	}

	@Test
	void instanceWhoseIdResemblesGroupHoldsExclusively() {
		start("shared:7-app").acquire(KEY, 1, LONG_TTL);
		assertThat(this.one.tryAcquireShared(KEY, 1, LONG_TTL, READER))
			.isEqualTo(new AcquireResult.Held("shared:7-app"));
	}

	@Test
	void claimOfJobDoesNotJoinGroup() {
		this.one.join(KEY, 1, LONG_TTL, READER);
		assertThat(this.two.tryAcquireWithMetadata(KEY, 1, 0, "claim")).isEqualTo(new AcquireResult.Held("shared"));
		assertThat(this.two.describe(KEY).metadata()).isEmpty();
	}

	@Test
	void burstOfSharedRequestsRespectsLimit() {
		var results = IntStream.rangeClosed(1, 60).mapToObj((i) -> {
			StoreClient client = (i % 4 == 0) ? this.two : this.one;
			return client.store()
				.acquire(new AcquireRequest(client.grant(KEY, i), LONG_TTL, 0, Duration.ZERO, null, 40));
		}).toList();
		assertThat(results.stream().map(LockStoreContract::join)).filteredOn(AcquireResult.Granted.class::isInstance)
			.hasSize(40);
		assertThat(this.three.describe(KEY).waiters()).hasSize(20);
	}

	// Starting and stopping

	@Test
	void commandWhenNotStartedIsNotSent() {
		LockStore store = this.store.newStore();
		assertThatThrownBy(() -> join(store.describe(KEY))).hasCauseInstanceOf(CommandNotSentException.class);
		stop(this.one);
		assertThatThrownBy(() -> join(this.one.store().describe(KEY)))
			.hasCauseInstanceOf(CommandNotSentException.class);
	}

	private static <T> T join(CompletionStage<T> stage) {
		return stage.toCompletableFuture().join();
	}

}
