package io.dlock.history;

import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;

import io.dlock.LockHolder;
import io.dlock.internal.store.AcquireResult;
import io.dlock.internal.store.GrantId;
import io.dlock.internal.store.Handover;
import io.dlock.internal.store.LockStore;
import io.dlock.internal.store.LockStore.AcquireRequest;
import io.dlock.internal.store.LockStore.ReleaseRequest;

/**
 * Deliberate bugs in a store or its client, which prove that the {@link Checker} can
 * fail.
 */
public enum SeededBug {

	/** Every request is granted, even if the lock is held. */
	SET_WITHOUT_NX,

	/** A semaphore admits one holder too many. */
	LIMIT_OFF_BY_ONE,

	/** A release deletes the lock even if another instance holds it. */
	RELEASE_WITHOUT_COMPARE,

	/** A waiter relies on notifications and never polls. */
	WAKE_UP_BY_PUSH_ONLY,

	/** A waiter ignores that a handover has granted less than the requested TTL. */
	HANDOVER_WITH_FULL_TTL,

	/** A grant whose reply was lost is not released. */
	NO_CLEAN_UP_AFTER_A_TIMEOUT;

	/** Returns whether the bug is in the store rather than in its client. */
	public boolean affectsStore() {
		return this == SET_WITHOUT_NX || this == LIMIT_OFF_BY_ONE || this == RELEASE_WITHOUT_COMPARE;
	}

	/** Returns a store with this bug. */
	public LockStore applyTo(LockStore store) {
		return switch (this) {
			case SET_WITHOUT_NX -> new ForwardingStore(store) {

				@Override
				public CompletionStage<AcquireResult> acquire(AcquireRequest request) {
					return super.acquire(request).thenCompose((result) -> (result instanceof AcquireResult.Queued)
							? grant(request.id()) : CompletableFuture.completedFuture(result));
				}

				// The token follows the store's clock, which a simulation controls.
				private CompletionStage<AcquireResult> grant(GrantId id) {
					return describe(id.key()).thenApply(
							(status) -> new AcquireResult.Granted(status.time().toEpochMilli() * 1000 + id.counter()));
				}

			};
			case LIMIT_OFF_BY_ONE -> new ForwardingStore(store) {

				@Override
				public CompletionStage<AcquireResult> acquire(AcquireRequest request) {
					boolean isPermit = request.limit() > 0 && request.limit() < Integer.MAX_VALUE;
					return super.acquire(new AcquireRequest(request.id(), request.ttl(), request.maxSeenToken(),
							request.waited(), request.metadata(), isPermit ? request.limit() + 1 : request.limit()));
				}

			};
			case RELEASE_WITHOUT_COMPARE -> new ForwardingStore(store) {

				@Override
				public CompletionStage<Void> release(ReleaseRequest request) {
					GrantId grant = request.id();
					return describe(grant.key()).thenCompose((status) -> super.release(new ReleaseRequest(
							(status.holder() != null) ? idOf(status.holder()) : grant, request.retention(), null)));
				}

			};
			case WAKE_UP_BY_PUSH_ONLY -> new ForwardingStore(store) {

				private final Map<GrantId, AcquireResult.Queued> queued = new ConcurrentHashMap<>();

				@Override
				public CompletionStage<AcquireResult> acquire(AcquireRequest request) {
					AcquireResult.Queued before = this.queued.get(request.id());
					if (before != null) {
						return CompletableFuture.completedFuture(before);
					}
					return super.acquire(request).thenApply((result) -> {
						if (result instanceof AcquireResult.Queued now && now.notified()) {
							// Replaying a completed handover would make the waiter resend
							// its request endlessly.
							this.queued.put(request.id(), now.withHandover(null));
						}
						return result;
					});
				}

			};
			case HANDOVER_WITH_FULL_TTL -> new ForwardingStore(store) {

				@Override
				public CompletionStage<AcquireResult> acquire(AcquireRequest request) {
					return super.acquire(request).thenApply((result) -> {
						if (result instanceof AcquireResult.Queued queued && queued.handover() != null) {
							return queued.withHandover(queued.handover()
								.thenApply((handover) -> new Handover(handover.token(), request.ttl())));
						}
						return result;
					});
				}

			};
			case NO_CLEAN_UP_AFTER_A_TIMEOUT -> new ForwardingStore(store) {

				private final Set<GrantId> granted = ConcurrentHashMap.newKeySet();

				@Override
				public CompletionStage<AcquireResult> acquire(AcquireRequest request) {
					return super.acquire(request).whenComplete((result, failure) -> {
						if (failure == null) {
							this.granted.add(request.id());
						}
					});
				}

				@Override
				public CompletionStage<Void> release(ReleaseRequest request) {
					return this.granted.contains(request.id()) ? super.release(request)
							: CompletableFuture.completedFuture(null);
				}

			};
		};
	}

	private static GrantId idOf(LockHolder holder) {
		long counter = GrantId.of(holder).counter();
		return new GrantId(holder.key(), holder.instanceId(), counter);
	}

}
