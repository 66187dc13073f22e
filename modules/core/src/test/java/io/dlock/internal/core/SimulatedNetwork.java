package io.dlock.internal.core;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

import io.dlock.LockHolder;
import io.dlock.history.ForwardingStore;
import io.dlock.internal.store.AcquireResult;
import io.dlock.internal.store.GrantId;
import io.dlock.internal.store.Handover;
import io.dlock.internal.store.LockStore;
import io.dlock.internal.store.LockStore.AcquireRequest;
import io.dlock.internal.store.LockStore.LockStatus;
import io.dlock.internal.store.LockStore.ReleaseRequest;
import io.dlock.internal.store.LockStore.RenewRequest;
import io.dlock.internal.store.RenewResult;
import io.dlock.internal.store.StoreListener;

/**
 * A store behind a simulated network. The test decides when each command, reply and
 * notification arrives, and whether it does. Commands arrive in order. As in Redis, the
 * notification of a handover can carry the grant.
 */
final class SimulatedNetwork extends ForwardingStore {

	private final Deque<Sent<?>> commands = new ArrayDeque<>();

	private final Deque<Runnable> replies = new ArrayDeque<>();

	private final Deque<Runnable> lostReplies = new ArrayDeque<>();

	private final Deque<Runnable> notifications = new ArrayDeque<>();

	/** Whether notifications are delivered. Without them, waiters poll. */
	private final boolean notifies;

	/** The requests to which a notification would deliver the grant. */
	private final Map<GrantId, QueuedRequest> queuedRequests = new HashMap<>();

	private final Simulation simulation;

	SimulatedNetwork(LockStore store, Simulation simulation) {
		super(store);
		this.simulation = simulation;
		this.notifies = simulation.conditions().notifies();
	}

	@Override
	public void start(String instanceId, StoreListener listener) {
		super.start(instanceId, new StoreListener() {

			@Override
			public void changed(GrantId id) {
				if (SimulatedNetwork.this.notifies) {
					SimulatedNetwork.this.notifications.add(createNotification(id, listener));
				}
			}

			@Override
			public void connected() {
				listener.connected();
			}

			@Override
			public void disconnected(Throwable cause) {
				listener.disconnected(cause);
			}

		});
	}

	/** A notification that carries a grant is only a hint when it is redelivered. */
	private Runnable createNotification(GrantId id, StoreListener listener) {
		QueuedRequest request = this.queuedRequests.remove(id);
		LockStatus status = describe(id.key()).toCompletableFuture().join();
		LockHolder holder = status.holder();
		if (request == null || holder == null || !(GrantId.of(holder).equals(id) || status.members().contains(id))) {
			return () -> listener.changed(id);
		}
		Handover handover = new Handover(holder.fencingToken(),
				Duration.ofNanos(request.expiresAt() - this.simulation.now()));
		return () -> {
			if (!request.handover().complete(handover)) {
				listener.changed(id);
			}
		};
	}

	@Override
	public CompletionStage<AcquireResult> acquire(AcquireRequest request) {
		return isProbe(request.id()) ? super.acquire(request) : send("acquire " + request.id(),
				() -> super.acquire(request).thenApply((result) -> adapt(request, result)));
	}

	/**
	 * Tells a queued request whether it is notified, and lets most receive their grant.
	 */
	private AcquireResult adapt(AcquireRequest request, AcquireResult result) {
		this.queuedRequests.remove(request.id());
		if (!(result instanceof AcquireResult.Queued place)) {
			return result;
		}
		CompletableFuture<Handover> handover = null;
		if (this.notifies && this.simulation.chance(75)) {
			handover = new CompletableFuture<>();
			this.queuedRequests.put(request.id(),
					new QueuedRequest(this.simulation.now() + request.ttl().toNanos(), handover));
		}
		return new AcquireResult.Queued(place.holder(), place.remaining(), place.position(), this.notifies, handover);
	}

	@Override
	public CompletionStage<Void> release(ReleaseRequest request) {
		return isProbe(request.id()) ? super.release(request)
				: send("release " + request.id(), () -> super.release(request));
	}

	/** Returns whether the ID belongs to an outage probe, which bypasses the network. */
	private static boolean isProbe(GrantId id) {
		return id.key().endsWith(OutageTracker.PROBE_SUFFIX);
	}

	@Override
	public CompletionStage<RenewResult> renew(RenewRequest request) {
		return send("renew " + request, () -> super.renew(request));
	}

	boolean hasCommand() {
		return !this.commands.isEmpty();
	}

	boolean hasReply() {
		return !this.replies.isEmpty();
	}

	boolean hasNotification() {
		return !this.notifications.isEmpty();
	}

	String nextCommand() {
		return this.commands.element().what;
	}

	void deliverCommand() {
		execute(this.commands.remove());
	}

	void loseCommand() {
		this.commands.remove().timeOut();
	}

	void deliverReply() {
		this.lostReplies.remove();
		this.replies.remove().run();
	}

	void loseReply() {
		this.replies.remove();
		this.lostReplies.remove().run();
	}

	void deliverNotification() {
		this.notifications.remove().run();
	}

	void loseNotification() {
		this.notifications.remove();
	}

	void duplicateNotification() {
		this.notifications.add(this.notifications.element());
	}

	private <T> CompletionStage<T> send(String what, Supplier<CompletionStage<T>> command) {
		Sent<T> sent = new Sent<>(what, command, new CompletableFuture<>());
		this.commands.add(sent);
		return sent.reply;
	}

	private <T> void execute(Sent<T> sent) {
		T result = sent.command.get().toCompletableFuture().join();
		this.replies.add(() -> sent.reply.complete(result));
		this.lostReplies.add(sent::timeOut);
	}

	private record QueuedRequest(long expiresAt, CompletableFuture<Handover> handover) {
	}

	private record Sent<T>(String what, Supplier<CompletionStage<T>> command, CompletableFuture<T> reply) {

		void timeOut() {
			this.reply.completeExceptionally(new IllegalStateException("timed out"));
		}

	}

}
