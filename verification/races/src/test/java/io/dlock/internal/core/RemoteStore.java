package io.dlock.internal.core;

import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.function.Supplier;

import io.dlock.LockHolder;
import io.dlock.history.ForwardingStore;
import io.dlock.internal.store.AcquireResult;
import io.dlock.internal.store.CommandNotSentException;
import io.dlock.internal.store.GrantId;
import io.dlock.internal.store.Handover;
import io.dlock.internal.store.LockStore.LockStatus;
import io.dlock.internal.store.RenewResult;
import io.dlock.internal.store.StoreListener;
import io.dlock.internal.store.memory.InMemoryLockStore;

/**
 * Makes an in-memory store behave like a server, whose responses and notifications arrive
 * on other threads and whose commands can fail.
 */
final class RemoteStore extends ForwardingStore {

	private final Transport transport;

	private final Executor commands;

	private final Executor notifications;

	private final Queue<RuntimeException> failures = new ConcurrentLinkedQueue<>();

	private final Map<GrantId, CompletableFuture<Handover>> handovers = new ConcurrentHashMap<>();

	RemoteStore(InMemoryLockStore store, Transport transport, Threads threads) {
		super(store);
		this.transport = transport;
		this.commands = (transport == Transport.DIRECT) ? Runnable::run : threads.newEventLoop();
		this.notifications = (transport == Transport.DIRECT) ? Runnable::run : threads.newEventLoop();
	}

	/** Makes one more command fail after it has taken effect. */
	void loseResponse() {
		this.failures.add(new IllegalStateException("timed out"));
	}

	/**
	 * Makes one more command fail without an effect, in a way that waiters give up on.
	 */
	void denyCommand() {
		this.failures.add(new CommandNotSentException("wrong password", null, true));
	}

	@Override
	public void start(String instanceId, StoreListener listener) {
		super.start(instanceId, (id) -> {
			Runnable notification = createNotification(id, listener);
			this.notifications.execute(notification);
		});
		listener.connected();
	}

	private Runnable createNotification(GrantId id, StoreListener listener) {
		CompletableFuture<Handover> handover = this.handovers.remove(id);
		LockStatus status = (handover != null)
				? super.describe(id.key()).toCompletableFuture().exceptionally((stopped) -> null).join() : null;
		LockHolder holder = (status != null) ? status.holder() : null;
		if (holder != null && (GrantId.of(holder).equals(id) || status.members().contains(id))) {
			return () -> handover.complete(new Handover(holder.fencingToken(), Cluster.TTL));
		}
		return () -> listener.changed(id);
	}

	@Override
	public CompletionStage<AcquireResult> acquire(AcquireRequest request) {
		return send(() -> super.acquire(request)).thenApply((result) -> {
			if (this.transport == Transport.HANDOVERS && result instanceof AcquireResult.Queued queued) {
				CompletableFuture<Handover> handover = new CompletableFuture<>();
				this.handovers.put(request.id(), handover);
				return queued.withHandover(handover);
			}
			this.handovers.remove(request.id());
			return result;
		});
	}

	@Override
	public CompletionStage<Void> release(ReleaseRequest request) {
		return send(() -> super.release(request));
	}

	@Override
	public CompletionStage<RenewResult> renew(RenewRequest request) {
		return send(() -> super.renew(request));
	}

	@Override
	public CompletionStage<LockStatus> describe(String key) {
		return send(() -> super.describe(key));
	}

	private <T> CompletionStage<T> send(Supplier<CompletionStage<T>> command) {
		return CompletableFuture.supplyAsync(() -> {
			RuntimeException failure = this.failures.poll();
			if (failure instanceof CommandNotSentException) {
				throw failure;
			}
			T result = command.get().toCompletableFuture().join();
			if (failure != null) {
				throw failure;
			}
			return result;
		}, this.commands);
	}

	enum Transport {

		/** Commands and notifications run on the calling thread. */
		DIRECT,

		/** A notification only makes the waiter send its request again. */
		HINTS,

		/** The grant arrives with the notification, as from a standalone Redis. */
		HANDOVERS

	}

}
