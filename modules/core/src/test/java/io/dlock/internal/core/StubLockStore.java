package io.dlock.internal.core;

import java.time.Duration;
import java.time.Instant;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;

import io.dlock.LossReason;
import io.dlock.internal.store.AcquireResult;
import io.dlock.internal.store.CommandNotSentException;
import io.dlock.internal.store.GrantId;
import io.dlock.internal.store.LockStore;
import io.dlock.internal.store.LockStore.AcquireRequest;
import io.dlock.internal.store.LockStore.LockListing;
import io.dlock.internal.store.LockStore.LockStatus;
import io.dlock.internal.store.LockStore.Metadata;
import io.dlock.internal.store.LockStore.ReleaseRequest;
import io.dlock.internal.store.LockStore.RenewRequest;
import io.dlock.internal.store.RenewResult;
import io.dlock.internal.store.StoreListener;
import org.awaitility.Awaitility;

/**
 * A store that records each command and lets the test choose its response.
 */
final class StubLockStore implements LockStore {

	private final Deque<Command> sent = new ConcurrentLinkedDeque<>();

	private StoreListener listener;

	/** Whether outage probes succeed. */
	boolean available = true;

	/** The failure of the outage probes that do not succeed. */
	RuntimeException probeFailure = new CommandNotSentException("no connection", null, false);

	/** Selects the keys whose probes fail even while the store is available. */
	Predicate<String> rejectedKeys = (key) -> false;

	/** Maps each key to its server. */
	UnaryOperator<String> servers = (key) -> description();

	/** The response to each query. */
	CompletableFuture<LockStatus> status = CompletableFuture
		.completedFuture(new LockStatus(null, List.of(), Map.of(), Instant.EPOCH));

	private Runnable releaseCheck = () -> {
	};

	@Override
	public void start(String instanceId, StoreListener listener) {
		this.listener = listener;
	}

	@Override
	public void stop() {
		this.listener = null;
	}

	/** Outage probes are handled here and hidden from the test. */
	@Override
	public CompletionStage<AcquireResult> acquire(AcquireRequest request) {
		if (request.id().key().endsWith(OutageTracker.PROBE_SUFFIX)) {
			boolean accepted = this.available && !this.rejectedKeys.test(request.id().key());
			return accepted ? CompletableFuture.completedFuture(new AcquireResult.Held("other"))
					: CompletableFuture.failedFuture(this.probeFailure);
		}
		return send(new Acquire(request, new CompletableFuture<>())).result();
	}

	@Override
	public CompletionStage<Void> release(ReleaseRequest request) {
		if (request.id().key().endsWith(OutageTracker.PROBE_SUFFIX)) {
			return CompletableFuture.completedFuture(null);
		}
		this.releaseCheck.run();
		return send(new Release(request, new CompletableFuture<>())).result();
	}

	@Override
	public CompletionStage<RenewResult> renew(RenewRequest request) {
		return send(new Renew(request, new CompletableFuture<>())).result();
	}

	@Override
	public CompletionStage<Boolean> revoke(GrantId grant, Metadata metadata) {
		throw new UnsupportedOperationException();
	}

	@Override
	public CompletionStage<LockStatus> describe(String key) {
		return this.status;
	}

	@Override
	public CompletionStage<LockListing> listLocks(int limit) {
		return this.status.thenApply((status) -> new LockListing(List.of(), true));
	}

	@Override
	public String description() {
		return "the stub store";
	}

	@Override
	public String server(String key) {
		return this.servers.apply(key);
	}

	StoreListener listener() {
		return this.listener;
	}

	/** Returns the next command, which must be of the expected type. */
	<C extends Command> C next(Class<C> type) {
		Command next = this.sent.poll();
		if (!type.isInstance(next)) {
			throw new AssertionError("expected " + type.getSimpleName() + ", but the store was sent " + next);
		}
		return type.cast(next);
	}

	/** Removes all commands, and returns those of the given type. */
	<C extends Command> List<C> drain(Class<C> type) {
		List<C> commands = this.sent.stream().filter(type::isInstance).map(type::cast).toList();
		this.sent.clear();
		return commands;
	}

	/** Waits for the next command of another thread. */
	<C extends Command> C await(Class<C> type) {
		Awaitility.await("a " + type.getSimpleName()).until(() -> !isIdle());
		return next(type);
	}

	/** Sets an action to run before each release is recorded. */
	void beforeRelease(Runnable action) {
		this.releaseCheck = action;
	}

	boolean isIdle() {
		return this.sent.isEmpty();
	}

	@Override
	public String toString() {
		return this.sent.toString();
	}

	private <C extends Command> C send(C command) {
		this.sent.add(command);
		return command;
	}

	sealed interface Command {

		CompletableFuture<?> result();

		default void timeOut() {
			result().completeExceptionally(new IllegalStateException("timed out"));
		}

		default void failNotSent() {
			result().completeExceptionally(new CommandNotSentException("no connection", null, false));
		}

	}

	record Acquire(AcquireRequest request, CompletableFuture<AcquireResult> result) implements Command {

		GrantId id() {
			return this.request.id();
		}

		void granted(long firstToken) {
			this.result.complete(new AcquireResult.Granted(firstToken));
		}

		void queued(Duration remaining) {
			this.result.complete(new AcquireResult.Queued("other", remaining, 1, true));
		}

		void held() {
			this.result.complete(new AcquireResult.Held("other"));
		}

		void deny() {
			this.result.completeExceptionally(new CommandNotSentException("wrong password", null, true));
		}

	}

	record Release(ReleaseRequest request, CompletableFuture<Void> result) implements Command {

		GrantId id() {
			return this.request.id();
		}

		Duration retention() {
			return this.request.retention();
		}

		void confirmed() {
			this.result.complete(null);
		}

	}

	record Renew(RenewRequest request, CompletableFuture<RenewResult> result) implements Command {

		void renewed() {
			this.result.complete(new RenewResult.Renewed());
		}

		void lost(LossReason reason, String detail) {
			this.result.complete(new RenewResult.Lost(reason, detail));
		}

	}

}
