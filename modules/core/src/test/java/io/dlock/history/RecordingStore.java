package io.dlock.history;

import java.time.Duration;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

import io.dlock.internal.store.AcquireResult;
import io.dlock.internal.store.GrantId;
import io.dlock.internal.store.LockStore;
import io.dlock.internal.store.LockStore.AcquireRequest;
import io.dlock.internal.store.LockStore.RenewRequest;
import io.dlock.internal.store.RenewResult;

/**
 * Records each grant that a store confirms, before the caller receives it.
 */
public final class RecordingStore extends ForwardingStore {

	private final String node;

	private final LongSupplier clock;

	private final Consumer<HistoryEntry> journal;

	public RecordingStore(LockStore store, String node, LongSupplier clock, Consumer<HistoryEntry> journal) {
		super(store);
		this.node = node;
		this.clock = clock;
		this.journal = journal;
	}

	@Override
	public CompletionStage<AcquireResult> acquire(AcquireRequest request) {
		long sentAt = this.clock.getAsLong();
		return super.acquire(request).thenApply((result) -> {
			if (result instanceof AcquireResult.Granted granted) {
				confirmed(request.id(), granted.token(), sentAt, request.ttl());
			}
			if (result instanceof AcquireResult.Queued queued && queued.handover() != null) {
				return queued.withHandover(queued.handover().thenApply((handover) -> {
					confirmed(request.id(), handover.token(), sentAt,
							(handover.ttl().compareTo(request.ttl()) < 0) ? handover.ttl() : request.ttl());
					return handover;
				}));
			}
			return result;
		});
	}

	@Override
	public CompletionStage<RenewResult> renew(RenewRequest request) {
		long sentAt = this.clock.getAsLong();
		return super.renew(request).thenApply((result) -> {
			if (result instanceof RenewResult.Renewed) {
				confirmed(request.id(), request.token(), sentAt, request.ttl());
			}
			return result;
		});
	}

	private void confirmed(GrantId id, long token, long sentAt, Duration ttl) {
		this.journal
			.accept(new HistoryEntry.Confirmed(this.node, id.key(), token, TOKENS_PER_GRANT, sentAt, ttl.toNanos()));
	}

}
