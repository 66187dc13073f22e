package io.dlock.internal.transaction;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import java.util.function.UnaryOperator;

import io.dlock.DistributedLock;
import io.dlock.Lease;
import io.dlock.LockLostException;
import io.dlock.LockOptions;
import io.dlock.StaleLockException;
import io.dlock.context.CurrentLock;
import io.dlock.internal.core.Operator;
import io.dlock.internal.core.PinnedLeases;
import io.dlock.internal.core.TransactionLeaseView;
import io.dlock.internal.reactive.ReactiveTransactionCallbackTests;
import io.dlock.internal.transaction.TwoManagerApplication.Api;
import io.dlock.internal.transaction.TwoManagerApplication.Hold;
import io.dlock.internal.transaction.TwoManagerApplication.Steps;
import io.dlock.reactive.ReactiveLocks;
import io.dlock.testing.DatabaseServer;
import io.dlock.testing.RedisServer;
import io.r2dbc.spi.Connection;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.params.AfterParameterizedClassInvocation;
import org.junit.jupiter.params.BeforeParameterizedClassInvocation;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;
import reactor.util.context.ContextView;

import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.reactive.TransactionSynchronization;
import org.springframework.transaction.reactive.TransactionSynchronizationManager;
import org.springframework.transaction.support.DefaultTransactionDefinition;

import static io.dlock.internal.transaction.TwoManagerApplication.KEY;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeFalse;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

/**
 * Tests for what only R2DBC has: cancellation, and the queues and options of its drivers.
 * The rules that it shares with JDBC are in {@link TransactionContractTests}.
 */
@Tag("slow")
@ParameterizedClass(name = "{0}")
@ValueSource(strings = { "postgres", "mariadb", "mysql" })
@EnabledIf(value = "io.dlock.testing.RedisServer#isInstalled", disabledReason = RedisServer.NOT_INSTALLED)
class R2dbcTransactionTests {

	private static RedisServer redis;

	private static DatabaseServer server;

	private static TwoManagerApplication first;

	private static Steps steps;

	private final boolean postgres;

	R2dbcTransactionTests(String database) {
		this.postgres = database.equals("postgres");
	}

	@BeforeParameterizedClassInvocation
	static void startInstances(String database) {
		redis = RedisServer.start();
		server = DatabaseServer.start(database);
		assumeTrue(!server.url().startsWith("jdbc:h2"), DatabaseServer.NO_POSTGRES);
		server.execute("CREATE TABLE account (balance INT)", "INSERT INTO account VALUES (0)");
		first = new TwoManagerApplication(server, redis);
		steps = first.with(Api.R2DBC);
	}

	@AfterParameterizedClassInvocation
	static void stopInstances() throws Exception {
		for (AutoCloseable resource : new AutoCloseable[] { first, server, redis }) {
			if (resource != null) {
				resource.close();
			}
		}
		first = null;
		server = null;
	}

	@BeforeEach
	void clearAccount() {
		server.execute("UPDATE account SET balance = 0");
	}

	@AfterEach
	void awaitRelease() {
		await().until(() -> first.locks.leases().isEmpty());
	}

	/**
	 * Each prepared statement of dlock would be another one, as they contain the keys.
	 */
	@Test
	void statementsOfDlockAreNotPrepared() {
		boolean mariaDb = server.url().startsWith("jdbc:mariadb");
		String url = TwoManagerApplication.r2dbcUrl(server) + (this.postgres ? "?fetchSize=100"
				: mariaDb ? "?useServerPrepStmts=true" : "?useServerPrepareStatement=true");
		String prepared = this.postgres ? "SELECT 0"
				: "SELECT variable_value FROM " + (mariaDb ? "information_schema" : "performance_schema")
						+ ".global_status WHERE variable_name = 'Prepared_stmt_count'";
		try (var application = new TwoManagerApplication(server, redis, url, List.of())) {
			Steps own = application.with(Api.R2DBC);
			Flux.range(0, 10).concatMap((key) -> own.transaction(own.withLock("item:" + key, own.add()))).blockLast();
			assertThat(server.queryForInt(prepared)).isLessThan(5);
			assertThat(application.statements).filteredOn((sql) -> sql.matches("(?s).*(set_config|@dlock_released).*"))
				.hasSize(10);
		}
		assertThat(balance()).isEqualTo(10);
	}

	@Test
	void cancelledWaitForLockDoesNotFailTransaction() {
		try (Lease _ = first.locks.obtain(KEY).acquireAsync().join()) {
			steps.transaction(steps.locked(steps.add()).timeout(Duration.ofMillis(100), steps.add())).block();
		}
		assertThat(balance()).isOne();
	}

	/** A retry would repeat the transaction that has committed. */
	@Test
	void lossInTransactionOfAfterCommitCallbackIsNotRetryable() {
		CompletableFuture<Lease> lease = new CompletableFuture<>();
		Mono<Void> loss = Mono.fromRunnable(() -> lease.join().reportStaleToken(lease.join().fencingToken() + 1));
		Mono<Void> callback = ReactiveTransactionCallbackTests.Callback.AFTER_COMMIT
			.register(steps.newTransaction(loss.then(Mono.delay(Duration.ofMillis(500))).then(steps.add())));
		Mono<Void> call = steps.locked(ReactiveLocks.fromCallable(() -> lease.complete(CurrentLock.lease()))
			.then(steps.transaction(steps.add().then(callback))));
		assertThatExceptionOfType(LockLostException.class).isThrownBy(call::block);
		assertThat(balance()).isOne();
	}

	@Test
	void lockPerRowOfStreamingResultDoesNotStall() {
		assumeTrue(this.postgres, "On MySQL, these locks are late");
		Flux<Integer> rows = first.client.sql("SELECT generate_series(1, 600)").mapValue(Integer.class).all();
		steps.transaction(rows.concatMap((row) -> steps.withLock("row:" + row, Mono.empty())).then(steps.add()))
			.block();
		assertThat(balance()).isOne();
	}

	/** The drivers queue 256 statements, which is also the concurrency of flatMap. */
	@Test
	void lockPerItemLeavesQueueOfDriverToApplication() {
		assumeFalse(server.url().startsWith("jdbc:mysql"), "This driver can hang under several threads");
		Flux<Void> items = Flux.range(0, 250).flatMap((item) -> steps.withLock("item:" + item, steps.add()));
		steps.transaction(TransactionDefinition.ISOLATION_READ_COMMITTED, items.then()).block(Duration.ofSeconds(30));
		assertThat(balance()).isEqualTo(250);
	}

	@ParameterizedTest
	@ValueSource(booleans = { false, true })
	void statementThatIsStartingIsRolledBackWithCancelledTransaction(boolean lost) {
		CompletableFuture<Lease> lease = new CompletableFuture<>();
		CompletableFuture<Integer> status = new CompletableFuture<>();
		CompletableFuture<Void> started = new CompletableFuture<>();
		Mono<Void> work = ReactiveLocks.fromCallable(() -> lease.complete(CurrentLock.lease()))
			.then(onCompletion(status))
			.then(steps.add())
			.doOnSuccess((_) -> started.complete(null));
		CompletableFuture<Void> proceed = new CompletableFuture<>();
		Mono<Void> straggler = Mono.fromFuture(proceed).publishOn(Schedulers.boundedElastic()).then(steps.add());
		Disposable call = (lost ? steps.lockedTransaction(work.then(straggler)).flux()
				: first.reactiveBank.lockedStream(steps.transaction(work.then(straggler))))
			.onErrorComplete()
			.subscribe();
		started.join();
		Hold statement = first.hold("execute");
		proceed.complete(null);
		statement.reached().join();
		if (lost) {
			Operator.expire(lease.join());
		}
		else {
			call.dispose();
		}
		await().during(Duration.ofMillis(200)).until(() -> !status.isDone());
		statement.released().complete(null);
		assertThat(status.join()).isEqualTo(TransactionSynchronization.STATUS_ROLLED_BACK);
		await().during(Duration.ofMillis(200)).failFast(() -> balance() != 0).until(() -> balance() == 0);
	}

	@Test
	void resultThatCancellationHasDroppedDoesNotBlockRollback() {
		String rows = "WITH RECURSIVE t (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM t WHERE n < 900) SELECT n FROM t";
		Mono<?> dropped = first.client
			.inConnection((connection) -> Mono.from(connection.createStatement(rows).execute()));
		Mono<Void> call = steps
			.lockedTransaction(steps.add().then(dropped).then(Mono.error(new ArithmeticException())));
		assertThatExceptionOfType(ArithmeticException.class).isThrownBy(() -> call.block(Duration.ofSeconds(30)));
		assertThat(balance()).isZero();
	}

	/** These statements also follow the end of the transaction, but are intended. */
	@Test
	void callbacksCanWriteAfterCommitAndAfterRollback() {
		Mono<Void> stillLocked = steps.deposit().doOnSuccess((_) -> assertThat(first.locks.leases()).hasSize(1));
		steps.transaction(ReactiveTransactionCallbackTests.Callback.AFTER_COMMIT.register(steps.locked(stillLocked
			.then(Mono.fromCallable(R2dbcTransactionTests::balance).subscribeOn(Schedulers.boundedElastic()))
			.doOnNext((committed) -> assertThat(committed).isOne())
			.then()))).block();
		Hold never = new Hold("");
		Mono<Void> work = ReactiveTransactionCallbackTests.Callback.AFTER_COMPLETION.register(steps.add())
			.then(steps.add())
			.then(never.reach());
		Disposable call = first.reactiveBank.lockedStream(steps.transaction(work)).subscribe();
		never.reached().join();
		call.dispose();
		await().until(() -> balance() == 2);
	}

	@Test
	void checkedExceptionBeforeCommitReleasesLock() {
		Mono<Void> failure = ReactiveTransactionCallbackTests.Callback.BEFORE_COMMIT
			.register(Mono.error(new TimeoutException()));
		steps.lockedTransaction(steps.add().then(failure)).onErrorComplete().block();
		await().until(() -> !redis.hasLock(KEY));
	}

	@ParameterizedTest
	@ValueSource(strings = { "beginTransaction", "commitTransaction" })
	void suspendedTransactionReleasesItsLockWhenCancelled(String step) {
		// Spring can leak the connections of this instance.
		try (var instance = new TwoManagerApplication(server, redis)) {
			Steps own = instance.with(Api.R2DBC);
			CompletableFuture<Hold> inner = new CompletableFuture<>();
			Disposable call = own
				.transaction(own.locked(own.add())
					.doOnSuccess((_) -> inner.complete(instance.hold(step)))
					.then(own.newTransaction(Mono.empty())))
				.subscribe();
			inner.join().reached().join();
			assertThat(redis.hasLock(KEY)).isTrue();
			call.dispose();
			await().until(() -> !redis.hasLock(KEY));
			inner.join().released().complete(null);
		}
		steps.lockedTransaction(steps.deposit()).block();
		assertThat(balance()).isOne();
	}

	@Test
	void suspendedTransactionKeepsItsLockUntilItCommits() {
		Hold inner = new Hold("");
		CompletableFuture<Void> call = steps
			.transaction(steps.locked(steps.add()).then(steps.newTransaction(inner.reach())))
			.toFuture();
		inner.reached().join();
		await().during(Duration.ofMillis(300)).until(() -> redis.hasLock(KEY));
		inner.released().complete(null);
		call.join();
		assertThat(balance()).isOne();
	}

	/** A cancellation would roll the nested transactions back at the same time. */
	@Test
	void lossDuringNestedTransactionsLetsThemEndInOrder() {
		DistributedLock lock = first.locks.obtain(KEY, LockOptions.defaults().withUntilCommit(false));
		TransactionDefinition none = new DefaultTransactionDefinition(TransactionDefinition.PROPAGATION_NOT_SUPPORTED);
		List<UnaryOperator<Mono<Void>>> scopes = List.of(steps::newTransaction,
				(work) -> steps.transaction(none, work));
		for (UnaryOperator<Mono<Void>> scope : scopes) {
			for (boolean inTransaction : List.of(true, false)) {
				CompletableFuture<Lease> lease = new CompletableFuture<>();
				Hold written = new Hold("");
				Mono<Void> nested = ReactiveLocks.fromCallable(() -> lease.complete(CurrentLock.lease()))
					.then(scope.apply(steps.newTransaction(steps.add().then(written.reach()))));
				Mono<Void> caller = ReactiveLocks
					.withLock(lock, Duration.ofSeconds(20), inTransaction ? nested : steps.transaction(nested))
					.onErrorComplete(StaleLockException.class);
				CompletableFuture<Void> call = (inTransaction
						? steps.transaction(caller.then(steps.add()).then(Mono.error(new ArithmeticException())))
						: caller)
					.onErrorComplete(ArithmeticException.class)
					.toFuture();
				written.reached().join();
				lease.join().reportStaleToken(lease.join().fencingToken() + 1);
				await().during(Duration.ofMillis(300)).until(() -> !call.isDone());
				written.released().complete(null);
				assertThat(call).succeedsWithin(Duration.ofSeconds(30));
				assertThat(balance()).isZero();
				await().until(() -> first.pool.getMetrics().orElseThrow().acquiredSize() == 0);
			}
		}
	}

	@Test
	void lossEndsWaitForConnection() {
		List<Connection> taken = Flux.range(0, 3).concatMap((_) -> first.pool.create()).collectList().block();
		try {
			CompletableFuture<Lease> lease = new CompletableFuture<>();
			Mono<Void> work = ReactiveLocks.fromCallable(() -> lease.complete(CurrentLock.lease()))
				.then(steps.newTransaction(steps.add()));
			CompletableFuture<Void> call = steps.withLock(KEY, steps.transaction(work)).toFuture();
			await().until(() -> first.pool.getMetrics().orElseThrow().pendingAcquireSize() == 1);
			lease.join().reportStaleToken(lease.join().fencingToken() + 1);
			assertThat(call).failsWithin(Duration.ofSeconds(30))
				.withThrowableThat()
				.withCauseInstanceOf(StaleLockException.class);
		}
		finally {
			Flux.fromIterable(taken).flatMap(Connection::close).blockLast();
		}
		await().until(() -> first.pool.getMetrics().orElseThrow().acquiredSize() == 0);
	}

	/** No error ends this work, so it is cancelled after one TTL. */
	@Test
	void lossStopsParallelTransactionsThatHangOrIgnoreErrors() {
		DistributedLock lock = first.locks.obtain(KEY, LockOptions.defaults().withTtl(Duration.ofSeconds(3)));
		for (Mono<Void> branch : List.of(steps.transaction(steps.read().then(Mono.<Void>never())),
				steps.transaction(steps.read().then()).onErrorComplete().repeat().then())) {
			CompletableFuture<Lease> lease = new CompletableFuture<>();
			Mono<Void> work = ReactiveLocks.fromCallable(() -> lease.complete(CurrentLock.lease()))
				.then(Mono.when(branch, branch, branch));
			CompletableFuture<Void> call = ReactiveLocks.withLock(lock, Duration.ofSeconds(20), work).toFuture();
			await().until(() -> first.pool.getMetrics().orElseThrow().acquiredSize() == 3);
			lease.join().reportStaleToken(lease.join().fencingToken() + 1);
			assertThat(call).failsWithin(Duration.ofSeconds(30))
				.withThrowableThat()
				.havingCause()
				.isInstanceOfAny(StaleLockException.class, LockLostException.class);
			await().until(() -> first.pool.getMetrics().orElseThrow().acquiredSize() == 0);
		}
	}

	@Test
	void workIsCancelledAtOnceAfterItsTransactionHasEnded() {
		CompletableFuture<Lease> lease = new CompletableFuture<>();
		// The timer lets Spring return from its cleanup first.
		CompletableFuture<Void> call = steps
			.locked(steps.transaction(steps.add()).then(Mono.delay(Duration.ofMillis(100))).then(steps.hang(lease)))
			.toFuture();
		Operator.expire(lease.join());
		assertThat(call).failsWithin(Duration.ofSeconds(30))
			.withThrowableThat()
			.withCauseInstanceOf(LockLostException.class);
		assertThat(balance()).isOne();
	}

	@Test
	void batchThatHandlesFailuresIsCancelledOnceItsTransactionHasFailed() {
		for (UnaryOperator<Mono<Void>> lock : List.<UnaryOperator<Mono<Void>>>of(steps::locked,
				first.reactiveBank::lockedOutsideTransaction)) {
			CompletableFuture<Lease> lease = new CompletableFuture<>();
			Hold remoteCall = new Hold("");
			Mono<Void> item = steps.transaction(remoteCall.reach().then(steps.add()))
				.onErrorResume((_) -> Mono.delay(Duration.ofSeconds(5)).then(steps.add()));
			CompletableFuture<Void> call = lock
				.apply(ReactiveLocks.fromCallable(() -> lease.complete(CurrentLock.lease())).then(item))
				.toFuture();
			remoteCall.reached().join();
			Operator.expire(lease.join());
			await().during(Duration.ofMillis(300)).until(() -> !call.isDone());
			remoteCall.released().complete(null);
			assertThat(call).failsWithin(Duration.ofSeconds(30));
			assertThat(balance()).isZero();
		}
	}

	@Test
	void workThatIgnoresItsCancellationCannotBeginTransaction() {
		CompletableFuture<Lease> lease = new CompletableFuture<>();
		CompletableFuture<ContextView> context = new CompletableFuture<>();
		CompletableFuture<Void> call = steps
			.locked(Mono.deferContextual((own) -> Mono.just(context.complete(own))).then(steps.hang(lease)))
			.toFuture();
		Operator.expire(lease.join());
		assertThat(call).failsWithin(Duration.ofSeconds(30));
		assertThat(steps.transaction(steps.add()).contextWrite(context.join()).toFuture())
			.failsWithin(Duration.ofSeconds(30))
			.withThrowableThat()
			.withRootCauseInstanceOf(LockLostException.class);
		assertThat(balance()).isZero();
	}

	/** A coroutine does this in a {@code finally} block with {@code NonCancellable}. */
	@Test
	void transactionThatBeginsDuringCancellationIsRefused() {
		CompletableFuture<Lease> lease = new CompletableFuture<>();
		CompletableFuture<Throwable> refusal = new CompletableFuture<>();
		Mono<Void> work = Mono.deferContextual((context) -> steps.add()
			.then(steps.hang(lease))
			.doOnCancel(
					() -> steps.newTransaction(steps.add()).contextWrite(context).subscribe(null, refusal::complete)));
		CompletableFuture<Void> call = steps.lockedTransaction(work).toFuture();
		Operator.expire(lease.join());
		assertThat(call).failsWithin(Duration.ofSeconds(30))
			.withThrowableThat()
			.withCauseInstanceOf(StaleLockException.class);
		assertThat(refusal).succeedsWithin(Duration.ofSeconds(30)).isInstanceOf(LockLostException.class);
		await().until(() -> first.pool.getMetrics().orElseThrow().acquiredSize() == 0);
		assertThat(balance()).isZero();
	}

	@Test
	void stoppedMethodFailsTransactionThatItHasJoined() {
		Mono<Void> half = first.reactiveBank.brieflyPermittedTransaction(steps.add().then(Mono.never()));
		assertThatExceptionOfType(LockLostException.class)
			.isThrownBy(steps.transaction(half.onErrorComplete(LockLostException.class))::block);
		assertThat(balance()).isZero();
	}

	@ParameterizedTest
	@ValueSource(strings = { "beginTransaction", "rollbackTransaction", "close" })
	void callerThatHandlesLossOfInnerTransactionContinuesInItsOwn(String delayedStep) {
		DistributedLock lock = first.locks.obtain(KEY, LockOptions.defaults().withUntilCommit(false));
		for (boolean commits : List.of(false, true)) {
			CompletableFuture<Lease> lease = new CompletableFuture<>();
			CompletableFuture<Throwable> handled = new CompletableFuture<>();
			Hold written = new Hold("");
			Hold outerBegun = new Hold("");
			Mono<?> report = ReactiveLocks.fromCallable(() -> lease.complete(CurrentLock.lease()));
			// An annotated method sees its lease only after its transaction has begun.
			Mono<Void> inner = delayedStep.equals("beginTransaction")
					? ReactiveLocks.withLock(lock, Duration.ofSeconds(20),
							report.then(steps.newTransaction(steps.add())))
					: steps.lockedNewTransaction(report.then(steps.add()).then(written.reach()));
			CompletableFuture<Void> call = steps
				.transaction(outerBegun.reach()
					.then(inner)
					.doOnError(handled::complete)
					.onErrorComplete()
					.then(steps.add())
					.then(commits ? Mono.empty() : Mono.error(new ArithmeticException())))
				.onErrorComplete(ArithmeticException.class)
				.toFuture();
			outerBegun.reached().join();
			Hold step = first.hold(delayedStep);
			outerBegun.released().complete(null);
			CompletableFuture.anyOf(step.reached(), written.reached()).join();
			redis.deleteLock(KEY);
			TransactionLeaseView lost = PinnedLeases.unwrap(List.of(lease.join())).getFirst();
			await().until(() -> {
				lost.revalidate().join(); // This stands for the next renewal.
				return !lost.isValid();
			});
			step.reached().join();
			try {
				await().during(Duration.ofMillis(300)).until(() -> !handled.isDone());
			}
			finally {
				step.released().complete(null);
			}
			assertThat(call).succeedsWithin(Duration.ofSeconds(30));
			assertThat(handled.join()).isInstanceOf(StaleLockException.class);
			assertThat(balance()).isEqualTo(commits ? 1 : 0);
			await().until(() -> first.pool.getMetrics().orElseThrow().acquiredSize() == 0);
		}
	}

	@Test
	void cancellationWhileTransactionBeginsReturnsConnection() {
		Hold begin = first.hold("beginTransaction");
		Disposable call = first.reactiveBank.lockedStream(steps.transaction(steps.add())).subscribe();
		begin.reached().join();
		call.dispose();
		// Another caller would otherwise share the session with the late BEGIN.
		await().during(Duration.ofMillis(200)).until(() -> first.pool.getMetrics().orElseThrow().acquiredSize() == 1);
		begin.released().complete(null);
		await().until(() -> first.pool.getMetrics().orElseThrow().acquiredSize() == 0);
	}

	private static Mono<Void> onCompletion(CompletableFuture<Integer> result) {
		return TransactionSynchronizationManager.forCurrentTransaction()
			.doOnNext((manager) -> manager.registerSynchronization(new TransactionSynchronization() {

				@Override
				public Mono<Void> afterCompletion(int status) {
					return Mono.fromRunnable(() -> result.complete(status));
				}

			}))
			.then();
	}

	private static int balance() {
		return server.queryForInt("SELECT balance FROM account");
	}

}
