package io.dlock.internal.transaction.reactive;

import java.util.Deque;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.function.Supplier;

import io.dlock.Lease;
import io.dlock.internal.core.DefaultLeaseGroup;
import io.dlock.internal.core.LeaseTasks;
import io.dlock.internal.core.PinnedLeases;
import io.dlock.internal.core.TransactionLeaseView;
import io.dlock.internal.fence.GateHealth;
import io.dlock.internal.transaction.CommitVerifier;
import io.r2dbc.spi.Connection;
import io.r2dbc.spi.IsolationLevel;
import io.r2dbc.spi.Result;
import io.r2dbc.spi.TransactionDefinition;
import io.r2dbc.spi.Wrapped;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;
import reactor.util.context.ContextView;

import org.springframework.r2dbc.connection.R2dbcTransactionManager;
import org.springframework.transaction.reactive.TransactionContext;

/**
 * Protects the transaction on one R2DBC connection, whose statements it sees. The
 * {@linkplain io.dlock.internal.transaction.reactive package} explains its states. This
 * class is thread-safe.
 */
final class R2dbcTransaction {

	/**
	 * The key of the transactions that have a connection among Spring's resources,
	 * innermost last.
	 */
	static final String OPEN = "io.dlock.r2dbc-transactions";

	final Connection connection;

	final ReactiveCommitCheck check;

	/** Completes when nothing more can be committed. */
	final CompletableFuture<Void> finished = new CompletableFuture<>();

	/**
	 * Completes when Spring has returned the connection and resumed what it suspended.
	 */
	final CompletableFuture<Void> cleanedUp = new CompletableFuture<>();

	/** Null until a lock is requested in this transaction. */
	volatile @Nullable ReactiveTransactionLeases keeper;

	private final Object factory;

	private final TransactionContext context;

	/** The driver's connection, without the wrappers of a pool or a proxy. */
	private final Connection session;

	/** Cached, so that the connection is returned only once. */
	private final Mono<Void> closing;

	private final R2dbcGate gate;

	private final CommitVerifier verifier;

	private final Deque<R2dbcTransaction> open;

	/** The keys whose earlier commits the next statement has to wait for. */
	private final Set<String> newKeys = ConcurrentHashMap.newKeySet();

	/** Completes when all statements have reached the driver. Written under a monitor. */
	private volatile CompletableFuture<?> lastTurn = CompletableFuture.completedFuture(null);

	/** Null unless the transaction has begun, and has not ended. */
	private volatile @Nullable TransactionDefinition definition;

	private volatile @Nullable Object lastResult;

	private volatile boolean hasExecuted;

	private volatile boolean closed;

	/**
	 * Creates a transaction that has not begun yet.
	 * @param factory the application's connection factory
	 * @param check has the leases under which it begins
	 * @param health null if advisory locks are disabled
	 */
	R2dbcTransaction(Object factory, Connection connection, TransactionContext context, ReactiveCommitCheck check,
			CommitVerifier verifier, @Nullable GateHealth health) {
		this.factory = factory;
		this.connection = connection;
		this.context = context;
		this.session = unwrap(connection);
		this.closing = Mono.defer(() -> Mono.from(connection.close())).cache();
		this.gate = new R2dbcGate(connection, this.session, health);
		this.verifier = verifier;
		this.check = check;
		this.open = openIn(context);
		var _ = this.finished.thenRun(check::end);
		check.leases().forEach((lease) -> this.newKeys.add(lease.key()));
	}

	private static Connection unwrap(Connection connection) {
		return (connection instanceof Wrapped<?> wrapper && wrapper.unwrap() instanceof Connection target)
				? unwrap(target) : connection;
	}

	@SuppressWarnings("unchecked")
	private static Deque<R2dbcTransaction> openIn(TransactionContext context) {
		return (Deque<R2dbcTransaction>) context.getResources()
			.computeIfAbsent(OPEN, (_) -> new ConcurrentLinkedDeque<>());
	}

	/**
	 * Called when a subscriber cancels while a transaction begins. Spring then neither
	 * resumes nor rolls back the transactions that it has suspended for that one.
	 */
	static void abandonSuspended(TransactionContext context) {
		if (context.getSynchronizations() == null) {
			openIn(context).forEach(R2dbcTransaction::abandon);
		}
	}

	/** Closing the session frees the rows for the next holder, and prevents a commit. */
	private void abandon() {
		if (this.hasExecuted && !this.check.leases().isEmpty()) {
			Mono.from(this.session.close()).onErrorComplete().subscribe();
		}
		this.finished.complete(null);
	}

	/** Takes the first turn, so that a close either prevents it or waits for it. */
	Mono<Void> begin(TransactionDefinition definition) {
		return Mono.deferContextual((subscriber) -> {
			CompletableFuture<Void> turn = new CompletableFuture<>();
			this.lastTurn = turn;
			if (this.closed) { // The subscriber has cancelled.
				turn.complete(null);
				return Mono.<Void>never();
			}
			this.definition = definition;
			this.open.add(this);
			return Mono.fromFuture(
					awaitNewKeys(false).then(Mono.defer(() -> Mono.from(this.connection.beginTransaction(definition))))
						.contextWrite(subscriber)
						.toFuture()
						.whenComplete((_, _) -> turn.complete(null)),
					true);
		});
	}

	/** Whether it is beginning, is suspended, or is running Spring's callbacks. */
	boolean isBusy() {
		return !this.finished.isDone() && !(equals(this.open.peekLast()) && this.context.getSynchronizations() != null
				&& this.context.isActualTransactionActive());
	}

	/** Spring would wrap a failure of the begin, so the next statement reports it. */
	private Mono<Void> awaitNewKeys(boolean begun) {
		List<String> keys = (this.definition != null) ? List.copyOf(this.newKeys) : List.of();
		keys.forEach(this.newKeys::remove);
		return Mono.deferContextual(this::checkStatement)
			.then(Mono.defer(() -> this.gate.await(keys, begun)))
			.doOnError(RuntimeException.class, this.check::reject)
			.onErrorComplete();
	}

	boolean isJoinedBy(@Nullable Object manager) {
		return !(manager instanceof R2dbcTransactionManager r2dbc
				&& r2dbc.getConnectionFactory() instanceof ObservedConnectionFactory other)
				|| this.factory.equals(other.getWrappedObject());
	}

	/**
	 * Adds a lease that has been acquired in this transaction.
	 * @throws IllegalStateException if the transaction's snapshot may precede the lock
	 */
	void join(TransactionLeaseView lease, List<Lease> entered) {
		TransactionDefinition current = this.definition;
		if (current == null || !this.check.add(lease)) {
			return;
		}
		this.newKeys.add(lease.key());
		if (this.hasExecuted && isMySql() && !isReadOnly(current)
				&& current.getAttribute(TransactionDefinition.ISOLATION_LEVEL) == null
				&& IsolationLevel.REPEATABLE_READ.equals(this.session.getTransactionIsolationLevel())
				&& entered.stream().map(Lease::key).noneMatch(lease.key()::equals)) {
			this.verifier.reportLateLock(current.getAttribute(TransactionDefinition.NAME), lease.key(),
					this.open.stream().anyMatch((enclosing) -> enclosing.definition == null));
		}
	}

	/** One driver reports a description of the server's build as the product's name. */
	private boolean isMySql() {
		return (this.session.getClass().getName() + this.session.getMetadata().getDatabaseProductName())
			.matches("(?i).*(mysql|mariadb).*");
	}

	private static boolean isReadOnly(TransactionDefinition definition) {
		return Boolean.TRUE.equals(definition.getAttribute(TransactionDefinition.READ_ONLY));
	}

	/**
	 * Sends a statement in its turn. Drivers send a statement even if its subscriber has
	 * cancelled. Here, it either sees the cancellation, or the rollback waits for it. A
	 * cancellation waits until the driver has accepted the statement, or MySQL's would
	 * hang.
	 */
	<T> Flux<T> execute(Publisher<T> statement) {
		return Flux.from((subscriber) -> {
			this.hasExecuted = true;
			CompletableFuture<Void> turn = new CompletableFuture<>();
			CompletableFuture<Void> sent = new CompletableFuture<>();
			Mono.fromFuture(turn, true)
				.then(Mono.deferContextual(this::checkStatement))
				.thenMany(Flux.from(statement)
					.doOnNext((result) -> this.lastResult = result)
					.cancelOn(Schedulers.fromExecutor((cancellation) -> {
						var _ = sent.thenRun(cancellation);
					})))
				.subscribe(subscriber);
			CompletableFuture<Void> queued = new CompletableFuture<>();
			synchronized (this) {
				// Dependent stages run in a loop, so many turns cannot overflow the
				// stack.
				this.lastTurn = CompletableFuture.allOf(this.lastTurn, queued)
					.thenCompose((_) -> awaitNewKeys(true).toFuture())
					.handle((_, _) -> turn.complete(null))
					.thenRun(() -> sent.complete(null));
			}
			queued.complete(null); // Nothing runs under the monitor.
		});
	}

	/** The statements of Spring's callbacks follow the end, and are never rejected. */
	private Mono<Void> checkStatement(ContextView subscriber) {
		if (this.definition != null || this.closed) {
			WorkCancellation work = WorkCancellation.of(subscriber);
			RuntimeException stopReason = (work != null) ? work.stopReason() : null;
			if (stopReason != null) {
				this.check.verify(); // The loss of the transaction's own lock is
										// retryable.
				this.check.reject(stopReason);
			}
			this.check.assertNotRejected();
		}
		return Mono.empty();
	}

	private Mono<Void> afterLastTurn(Supplier<Publisher<Void>> command) {
		return Mono.fromFuture(() -> this.lastTurn, true).then(Mono.defer(() -> Mono.from(command.get())));
	}

	@SuppressWarnings("FutureReturnValueIgnored") // A release reports its own failure.
	Mono<Void> commit(Supplier<Publisher<Void>> command) {
		return afterLastTurn(() -> {
			TransactionDefinition current = this.definition;
			if (current == null) {
				return command.get();
			}
			this.check.verify();
			// A call that ends meanwhile must not release its locks during the commit.
			return Mono.using(() -> PinnedLeases.pinAll(this.check.leases()),
					(_) -> (isReadOnly(current) ? Mono.empty() : fence())
						.then(Mono.deferContextual(this::checkStatement))
						.then(Mono.fromRunnable(this.check::pass))
						.then(afterLastTurn(command))
						.then(end()),
					DefaultLeaseGroup::releaseAsync);
		});
	}

	private Mono<Void> fence() {
		// A transaction can outlive the call that has begun it, and thus its locks.
		List<TransactionLeaseView> leases = this.check.leases().stream().filter(Lease::isValid).toList();
		return this.gate.lock(leases)
			.then(Mono.fromFuture(() -> LeaseTasks.onEventThread(this.verifier.revalidate(leases), leases), true));
	}

	Mono<Void> rollback() {
		Mono<Void> end = end().then(Mono.fromRunnable(() -> this.finished.complete(null)));
		return Mono
			.fromRunnable(() -> this.check.reject(new CancellationException("The transaction is being rolled back")))
			.then(afterLastTurn(this::drainAndRollBack))
			.onErrorResume((ex) -> end.then(Mono.error(ex)))
			.then(end);
	}

	/**
	 * A cancellation can drop a result before anything has subscribed to its rows, behind
	 * which the rollback would wait forever. A second subscription merely fails.
	 */
	private Publisher<Void> drainAndRollBack() {
		if (this.lastResult instanceof Result result) {
			Flux.defer(result::getRowsUpdated).onErrorComplete().subscribe();
		}
		return this.connection.rollbackTransaction();
	}

	Mono<Void> close() {
		return Mono.fromRunnable(() -> this.closed = true)
			.then(afterLastTurn(() -> (this.definition != null) ? rollback().onErrorComplete() : Mono.empty()))
			.then(Mono.fromRunnable(() -> this.finished.complete(null)))
			.then(Mono.fromRunnable(() -> this.open.remove(this)))
			.then(this.closing);
	}

	/** Returns a connection that Spring has given up. */
	void discard() {
		close().onErrorComplete().subscribe();
	}

	private Mono<Void> end() {
		return this.gate.unlock().then(Mono.fromRunnable(() -> this.definition = null));
	}

}
