package io.dlock.internal.transaction;

import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiFunction;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

import io.dlock.DistributedLock;
import io.dlock.Lease;
import io.dlock.LockLostException;
import io.dlock.LockOptions;
import io.dlock.StaleLockException;
import io.dlock.internal.core.Operator;
import io.dlock.internal.core.PinnedLeases;
import io.dlock.internal.core.TransactionLeaseView;
import io.dlock.internal.transaction.TwoManagerApplication.Api;
import io.dlock.internal.transaction.TwoManagerApplication.Hold;
import io.dlock.internal.transaction.TwoManagerApplication.Steps;
import io.dlock.testing.DatabaseServer;
import io.dlock.testing.RedisServer;
import io.dlock.testing.SchemaScripts;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.AfterParameterizedClassInvocation;
import org.junit.jupiter.params.BeforeParameterizedClassInvocation;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import reactor.core.publisher.Mono;

import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.DefaultTransactionDefinition;

import static io.dlock.internal.transaction.TwoManagerApplication.KEY;
import static io.dlock.internal.transaction.TwoManagerApplication.start;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

/**
 * The contract that JDBC and R2DBC transactions both fulfill, with two instances and
 * locks in Redis. The sections follow the cases of the guide to transactions. Each
 * intended difference is a call of {@link #differs}, and is also listed in the reactive
 * guide.
 * <p>
 * R2DBC has no counterpart to the rows about JPA entities, JTA and the caches of an ORM,
 * which {@code LoadedEntityTests}, {@code TransactionOutcomeTests} and the stacks cover.
 */
@Tag("slow")
@ParameterizedClass(name = "{0}")
@ValueSource(strings = { "postgres", "mariadb", "mysql" })
@ExtendWith(OutputCaptureExtension.class)
@EnabledIf(value = "io.dlock.testing.RedisServer#isInstalled", disabledReason = RedisServer.NOT_INSTALLED)
class TransactionContractTests {

	private static final String WARNING = "A delayed commit of transaction manager";

	private static final String ANY_DATABASE = "The database makes no difference";

	private static RedisServer redis;

	private static DatabaseServer server;

	private static TwoManagerApplication first;

	private static TwoManagerApplication second;

	/** Has no advisory locks, and only logs late locks. */
	private static TwoManagerApplication relaxed;

	private final String database;

	private final boolean postgres;

	TransactionContractTests(String database) {
		this.database = database;
		this.postgres = database.equals("postgres");
	}

	@BeforeParameterizedClassInvocation
	static void startInstances(String database) {
		redis = RedisServer.start();
		server = DatabaseServer.start(database);
		assumeTrue(!server.url().startsWith("jdbc:h2"), DatabaseServer.NO_POSTGRES);
		server.execute("CREATE TABLE account (balance INT)", "INSERT INTO account VALUES (0)");
		SchemaScripts.run(new DriverManagerDataSource(server.url(), "dlock", ""));
		first = new TwoManagerApplication(server, redis);
		second = new TwoManagerApplication(server, redis);
		relaxed = new TwoManagerApplication(server, redis, "dlock.fence.advisory-locks=false",
				"dlock.fence.late-locks=log");
	}

	@AfterParameterizedClassInvocation
	static void stopInstances() throws Exception {
		for (AutoCloseable resource : new AutoCloseable[] { first, second, relaxed, server, redis }) {
			if (resource != null) {
				resource.close();
			}
		}
		first = null;
		second = null;
		relaxed = null;
		server = null;
	}

	@BeforeEach
	void clearAccount() {
		server.execute("UPDATE account SET balance = 0");
	}

	@AfterEach
	void awaitRelease() {
		first.rewrite = UnaryOperator.identity();
		await().until(() -> Stream.of(first, second, relaxed).allMatch((each) -> each.locks.leases().isEmpty())
				&& !redis.hasLock(KEY));
	}

	// The transaction begins under the lock or acquires it, and its commit is delayed

	@ParameterizedTest
	@MethodSource("shapes")
	void nextHolderWaitsForDelayedCommit(Api api, Shape shape) {
		assertThat(depositDuringDelayedCommit(first, shape.deposit(first.with(api)), shape.deposit(second.with(api))))
			.isEqualTo(2);
	}

	@EachApi
	void nextHolderOfOtherApiWaitsForDelayedCommit(Api api) {
		assertThat(depositDuringDelayedCommit(first, deposit(first, api), deposit(second, other(api)))).isEqualTo(2);
	}

	@EachApi
	void lockThatTransactionAcquiresIsHeldUntilItCompletes(Api api) {
		Steps steps = first.with(api);
		Hold commit = first.hold("commit");
		CompletableFuture<Void> call = start(steps.transaction(steps.locked(steps.deposit())));
		commit.reached().join();
		assertThat(second.locks.obtain(KEY).tryAcquire()).isEmpty();
		commit.released().complete(null);
		call.join();
		assertThat(balance()).isOne();
	}

	@EachApi
	void silentHolderIsDisconnectedAfterOneTtl(Api api) {
		Steps steps = first.with(api);
		DistributedLock brief = first.locks.obtain(KEY, LockOptions.defaults().withTtl(Duration.ofSeconds(2)));
		Hold commit = first.hold("commit");
		CompletableFuture<Void> silent = start(underAcquiredLease(brief, steps.transaction(steps.deposit())));
		commit.reached().join();
		redis.deleteLock(KEY);
		start(deposit(second, api)).join();
		commit.released().complete(null);
		assertThat(failureOf(silent)).isNotNull();
		assertThat(balance()).isOne();
	}

	// The lock is lost before the commit

	@ParameterizedTest
	@MethodSource("shapes")
	void lockThatStoreHasForgottenRejectsCommit(Api api, Shape shape) {
		assumeTrue(this.postgres, ANY_DATABASE);
		Steps steps = first.with(api);
		Mono<Void> work = steps.deposit().then(steps.run(TransactionContractTests::forgetLock));
		// dlock interrupts a callback, which then no longer waits for its publisher.
		boolean retryable = shape != Shape.BLOCKING_CALLBACK || differs(api, true, false);
		assertThat(failureOf(start(shape.around(steps, work))))
			.isInstanceOf(retryable ? StaleLockException.class : Exception.class);
		server.execute("UPDATE account SET balance = balance"); // Awaits the outcome.
		assertThat(balance()).isZero();
	}

	@EachApi
	void lockThatStoreHasForgottenRejectsCommitWithoutAdvisoryLocks(Api api) {
		assumeTrue(this.postgres, ANY_DATABASE);
		Steps steps = relaxed.with(api);
		assertRejected(steps.lockedTransaction(steps.deposit().then(steps.run(TransactionContractTests::forgetLock))));
	}

	@EachApi
	void workThatLossHasStoppedIsRetryable(Api api) {
		assumeTrue(this.postgres, ANY_DATABASE);
		for (Shape shape : List.of(Shape.OWN_TRANSACTION, Shape.CALLERS_TRANSACTION)) {
			assertHangingWorkIsRetryable(first.with(api), shape);
		}
		// With R2DBC, this shape is cancelled only after one TTL.
		try (var brief = new TwoManagerApplication(server, redis, "dlock.ttl=" + differs(api, "1m", "5s"))) {
			assertHangingWorkIsRetryable(brief.with(api), Shape.TRANSACTION_INSIDE);
		}
	}

	private static void assertHangingWorkIsRetryable(Steps steps, Shape shape) {
		CompletableFuture<Lease> reached = new CompletableFuture<>();
		CompletableFuture<Void> call = start(shape.around(steps, steps.deposit().then(steps.hang(reached))));
		TransactionLeaseView lease = PinnedLeases.unwrap(List.of(reached.join())).getFirst();
		forgetLock();
		lease.revalidate().join(); // This stands for the next renewal.
		assertThat(call).as(shape.name())
			.failsWithin(Duration.ofSeconds(30))
			.withThrowableThat()
			.withCauseInstanceOf(StaleLockException.class);
		assertThat(balance()).isZero();
	}

	@EachApi
	void workThatFailsAfterLossIsRetryable(Api api) {
		Steps steps = first.with(api);
		// The transaction that has committed in between does not change that.
		assertRejected(steps.lockedTransaction(steps.deposit()
			.then(steps.newTransaction(steps.read().then()))
			.then(steps.run(() -> revoke(KEY)))
			.then(Mono.error(new ArithmeticException()))));
	}

	@EachApi
	void lossAfterCommitIsNotRetryable(Api api) {
		Steps steps = first.with(api);
		Mono<Void> call = steps.locked(steps.transaction(steps.deposit()).then(steps.run(() -> revoke(KEY))));
		assertThat(failureOf(start(call))).isInstanceOf(LockLostException.class);
		assertThat(balance()).isOne();
	}

	@EachApi
	void lossDuringCommitIsNotRetryable(Api api) {
		Hold commit = first.hold("commit");
		CompletableFuture<Void> call = start(deposit(first, api));
		commit.reached().join();
		revoke(KEY);
		commit.released().complete(null);
		assertThat(failureOf(call)).isInstanceOf(LockLostException.class);
		assertThat(balance()).isOne();
	}

	// A statement precedes the lock

	@EachApi
	void lateLockFailsItsTransactionOnMySqlEvenIfErrorIsHandled(Api api) {
		Steps steps = first.with(api);
		Throwable failure = failureOf(
				start(steps.transaction(steps.add().then(steps.locked(steps.deposit()).onErrorComplete()))));
		if (this.postgres) {
			assertThat(failure).isNull();
		}
		else {
			assertThat(failure).isInstanceOf(IllegalStateException.class).hasMessageContaining("'account'");
		}
		assertThat(balance()).isEqualTo(this.postgres ? 2 : 0);
	}

	@EachApi
	void timelyLockThatResemblesLateOneIsAccepted(Api api) {
		Steps steps = first.with(api);
		Mono<Void> lockAfterStatement = steps.add().then(steps.lockedTransaction(steps.deposit()));
		DefaultTransactionDefinition readOnly = new DefaultTransactionDefinition();
		readOnly.setReadOnly(true);
		start(steps.lockedTransaction(lockAfterStatement)).join();
		start(steps.locked(steps.transaction(lockAfterStatement))).join();
		start(steps.transaction(TransactionDefinition.ISOLATION_READ_COMMITTED, lockAfterStatement)).join();
		start(steps.transaction(steps.withLock("other", steps.locked(steps.deposit())))).join();
		start(steps.transaction(readOnly, steps.read().then(steps.locked(steps.read().then())))).join();
		assertThat(balance()).isEqualTo(7);
	}

	@EachApi
	void lateLockCanBeLoggedInstead(Api api, CapturedOutput output) {
		Steps steps = relaxed.with(api);
		Mono<Void> call = steps.transaction(steps.add().then(steps.withLock(api + ":1", steps.add())));
		start(call.repeat(1).then()).join();
		assertThat(balance()).isEqualTo(4);
		assertThat(output.getOut().lines()).filteredOn((line) -> line.contains("Lock '" + api + ":1' cannot protect"))
			.hasSize(this.postgres ? 0 : 1);
		assertThat(relaxed.statements).noneMatch((sql) -> sql.matches("(?is).*(advisory|_lock\\(|_timeout).*"));
	}

	@EachApi
	void refusedUpgradeFailsItsTransactionEvenIfErrorIsHandled(Api api) {
		Steps steps = first.with(api);
		AtomicInteger statements = new AtomicInteger();
		Mono<Void> work = steps.readLocked(Mono.empty())
			.then(steps.locked(Mono.empty()).onErrorComplete())
			.then(steps.add().doOnSuccess((_) -> statements.incrementAndGet()).onErrorComplete());
		assertThat(failureOf(start(steps.transaction(work)))).isInstanceOf(IllegalStateException.class);
		assertThat(balance()).isZero();
		assertThat(statements).as("statements after a rejection").hasValue(differs(api, 1, 0));
	}

	// What is not protected

	/** This also stands for a cache that outlasts the transaction. */
	@EachApi
	void valueThatWasReadBeforeLockIsNotProtected(Api api) {
		Steps steps = first.with(api);
		start(steps.read()
			.flatMap((balance) -> steps.run(() -> start(deposit(second, api)).join())
				.then(steps.lockedTransaction(steps.writeAfter(balance)))))
			.join();
		assertThat(balance()).isOne();
	}

	@EachApi
	void declaredSnapshotThatPrecedesLockIsNotProtected(Api api) {
		Steps steps = first.with(api);
		AtomicInteger seen = new AtomicInteger(-1);
		start(steps.transaction(TransactionDefinition.ISOLATION_REPEATABLE_READ,
				steps.read()
					.then(steps.run(() -> start(deposit(second, api)).join()))
					.then(steps.locked(steps.read().doOnNext(seen::set).then()))))
			.join();
		assertThat(seen).hasValue(0);
		assertThat(balance()).isOne();
	}

	@EachApi
	void snapshotOfTransactionThatLocksFirstFollowsDelayedCommit(Api api) {
		Steps steps = second.with(api);
		AtomicInteger seen = new AtomicInteger(-1);
		depositDuringDelayedCommit(first, deposit(first, api),
				steps.transaction(TransactionDefinition.ISOLATION_REPEATABLE_READ,
						steps.locked(steps.read().doOnNext(seen::set).then())));
		assertThat(seen).hasValue(this.postgres ? differs(api, 1, 0) : 1);
	}

	@EachApi
	void delayedCommitWithoutAdvisoryLocksIsNotProtected(Api api) {
		Hold commit = relaxed.hold("commit");
		CompletableFuture<Void> delayed = start(deposit(relaxed, api));
		commit.reached().join();
		redis.deleteLock(KEY);
		Steps steps = second.with(api);
		AtomicInteger seen = new AtomicInteger(-1);
		start(steps.lockedTransaction(steps.read().doOnNext(seen::set).then())).join();
		commit.released().complete(null);
		failureOf(delayed);
		assertThat(seen).hasValue(0);
		assertThat(balance()).isOne();
	}

	/** This also stands for a remote call, which no rollback undoes. */
	@EachApi
	void statementOutsideTransactionIsNotProtected(Api api) {
		assumeTrue(this.postgres, ANY_DATABASE);
		Steps steps = first.with(api);
		start(steps.locked(steps.run(TransactionContractTests::forgetLock).then(steps.deposit()))).join();
		assertThat(balance()).isOne();
	}

	@EachApi
	void permitTakesNoPartInTransaction(Api api) {
		Steps steps = first.with(api);
		Mono<Void> anotherPermit = steps.run(() -> start(second.with(api).withPermit(Mono.empty())).join());
		start(steps.transaction(steps.add().then(steps.withPermit(steps.add())).then(anotherPermit))).join();
		assertThat(balance()).isEqualTo(2);
	}

	// The fence table

	@Test
	void holdersOfEitherApiWaitForEachOtherBesideFenceTable() {
		try (var fenced = new TwoManagerApplication(server, redis, "dlock.fence.table=dlock_fence")) {
			server.execute("DELETE FROM dlock_fence");
			for (Api api : List.of(Api.R2DBC, Api.JDBC)) {
				clearAccount();
				assertThat(depositDuringDelayedCommit(fenced, deposit(fenced, api), deposit(second, other(api))))
					.isEqualTo(2);
				assertThat(server.queryForInt("SELECT COUNT(*) FROM dlock_fence")).isEqualTo(differs(api, 1, 0));
			}
			clearAccount();
			assertThat(depositDuringDelayedCommit(second, deposit(second, Api.R2DBC), deposit(fenced, Api.JDBC)))
				.isEqualTo(2);
		}
	}

	/** These are the settings of the upgrade step in the changelog. */
	@Test
	void commitWithOnlyFenceTableDoesNotWaitForStore() {
		assumeTrue(this.postgres, ANY_DATABASE);
		try (var fenced = new TwoManagerApplication(server, redis, "dlock.fence.table=dlock_fence",
				"dlock.fence.advisory-locks=false")) {
			for (Api api : Api.values()) {
				Steps steps = fenced.with(api);
				Hold commit = fenced.hold("commit");
				CompletableFuture<Void> paused = new CompletableFuture<>();
				CompletableFuture<Void> call = start(steps.lockedTransaction(steps.deposit().then(steps.run(() -> {
					redis.pause();
					awaitEndOfTrust();
					paused.complete(null);
				}))));
				paused.join();
				try {
					await().during(Duration.ofMillis(200))
						.until(() -> commit.reached().isDone() == differs(api, true, false));
				}
				finally {
					redis.resume();
					commit.released().complete(null);
				}
				call.join();
			}
		}
		assertThat(balance()).isEqualTo(2);
	}

	// A replica

	@Test
	void lockedTransactionReadsFromReplica(CapturedOutput output) {
		int earlierWarnings = warnings(output);
		try (DatabaseServer replica = DatabaseServer.start(this.database)) {
			replica.execute("CREATE TABLE account (balance INT)", "INSERT INTO account VALUES (7)");
			replica.becomeReplica();
			DefaultTransactionDefinition readOnly = new DefaultTransactionDefinition();
			readOnly.setReadOnly(true);
			try (var application = new TwoManagerApplication(replica, redis)) {
				for (Api api : Api.values()) {
					Steps steps = application.with(api);
					AtomicInteger sum = new AtomicInteger();
					Mono<Void> read = steps.read().doOnNext(sum::addAndGet).then();
					start(steps.locked(steps.transaction(readOnly, read))).join();
					start(steps.transaction(readOnly, steps.locked(read))).join();
					assertThat(sum).as(api.name()).hasValue(14);
				}
			}
		}
		assertThat(warnings(output)).isEqualTo(earlierWarnings);
	}

	// The health of the advisory locks

	@EachApi
	void failedStatementForAdvisoryLockRejectsTransactionEvenIfErrorIsHandled(Api api) {
		Steps steps = first.with(api);
		first.rewrite = (sql) -> sql.replaceAll("pg_is_in_recovery\\(\\)|IS_FREE_LOCK\\('.*?'\\)",
				"(SELECT TRUE UNION SELECT FALSE)");
		assertRejected(steps.transaction(steps.locked(steps.add()).onErrorComplete()));
	}

	@EachApi
	void deniedStatementCostsNoTransactionAndCausesOneWarning(Api api, CapturedOutput output) {
		int earlierWarnings = warnings(output);
		// The first function is part of the wait, and the second of the commit.
		for (String function : List.of("pg_is_in_recovery|IS_FREE_LOCK", "set_config|\\bMOD(?=\\()")) {
			try (var application = new TwoManagerApplication(server, redis)) {
				application.rewrite = (sql) -> sql.replaceAll(function, "no_such_function");
				start(Shape.CALLERS_TRANSACTION.deposit(application.with(api)).repeat(1).then()).join();
			}
		}
		assertThat(balance()).isEqualTo(4);
		assertThat(warnings(output) - earlierWarnings).isEqualTo(2);
	}

	@EachApi
	void sessionBehindProxyIsNotChanged(Api api, CapturedOutput output) {
		int earlierWarnings = warnings(output);
		try (var application = new TwoManagerApplication(server, redis)) {
			application.rewrite = (sql) -> sql.replace("CONNECTION_ID()", "0")
				.replace("current_setting('server_version')", "'another'");
			start(deposit(application, api).repeat(1).then()).join();
			assertThat(application.statements).noneMatch((sql) -> sql.contains("_timeout"));
		}
		assertThat(balance()).isEqualTo(2);
		assertThat(warnings(output) - earlierWarnings).isOne();
	}

	@EachApi
	void ordinaryCommitLeavesNoLockAndNoWarning(Api api, CapturedOutput output) {
		int earlierWarnings = warnings(output);
		start(deposit(first, api)).join();
		Steps steps = second.with(api);
		// This would wait for 30 seconds for a lock that had stayed on the session.
		assertThat(start(steps.lockedTransaction(steps.deposit()))).succeedsWithin(Duration.ofSeconds(20));
		assertThat(warnings(output)).isEqualTo(earlierWarnings);
	}

	/** Returns the expected result for an API where the two are meant to differ. */
	private static <T> T differs(Api api, T withJdbc, T withR2dbc) {
		return (api == Api.JDBC) ? withJdbc : withR2dbc;
	}

	/** Returns the balance after the lock has expired during the holder's commit. */
	private int depositDuringDelayedCommit(TwoManagerApplication application, Mono<Void> holder, Mono<Void> successor) {
		Hold commit = application.hold("commit");
		CompletableFuture<Void> delayed = start(holder.onErrorComplete(LockLostException.class));
		commit.reached().join();
		redis.deleteLock(KEY);
		CompletableFuture<Void> next = start(successor);
		// A successor that has read too early waits for the row instead.
		String waiters = this.postgres ? "SELECT COUNT(*) FROM pg_locks WHERE NOT granted"
				: "SELECT COUNT(*) FROM information_schema.processlist WHERE state = 'User lock' OR info LIKE 'UPDATE%'";
		await().until(() -> next.isDone() || server.queryForInt(waiters) > 0);
		commit.released().complete(null);
		CompletableFuture.allOf(delayed, next).join();
		return balance();
	}

	private static void assertRejected(Mono<Void> program) {
		assertThat(failureOf(start(program))).isInstanceOf(StaleLockException.class);
		assertThat(balance()).isZero();
	}

	private static Throwable failureOf(CompletableFuture<Void> call) {
		Throwable failure = call.handle((_, ex) -> ex).join();
		return (failure instanceof CompletionException) ? failure.getCause() : failure;
	}

	/** The instance does not learn of this loss before it asks the store. */
	private static void forgetLock() {
		redis.deleteLock(KEY);
		awaitEndOfTrust();
	}

	/** A commit trusts a response of the store for 200 ms. */
	private static void awaitEndOfTrust() {
		await().pollDelay(Duration.ofMillis(220)).until(() -> true);
	}

	/** Ignores the interrupt with which dlock stops blocking work. */
	private static void revoke(String key) {
		start(Mono.fromRunnable(() -> {
			Operator.revoke(first.locks, key);
			await().until(() -> first.locks.leases().isEmpty());
		})).join();
	}

	private static Mono<Void> deposit(TwoManagerApplication application, Api api) {
		return Shape.OWN_TRANSACTION.deposit(application.with(api));
	}

	private static Mono<Void> underAcquiredLease(DistributedLock lock, Mono<Void> work) {
		return Mono.fromCallable(() -> {
			try (Lease _ = lock.acquire()) {
				return work.block();
			}
		});
	}

	private static Api other(Api api) {
		return (api == Api.JDBC) ? Api.R2DBC : Api.JDBC;
	}

	private static int warnings(CapturedOutput output) {
		return (int) output.getOut().lines().filter((line) -> line.contains(WARNING)).count();
	}

	private static int balance() {
		return server.queryForInt("SELECT balance FROM account");
	}

	static Stream<Arguments> shapes() {
		return Stream.of(Api.values())
			.flatMap((api) -> Stream.of(Shape.values()).map((shape) -> Arguments.of(api, shape)));
	}

	@Retention(RetentionPolicy.RUNTIME)
	@ParameterizedTest
	@EnumSource(Api.class)
	@interface EachApi {

	}

	/** The ways to run work in a transaction and under the lock. */
	enum Shape {

		OWN_TRANSACTION(Steps::lockedTransaction),

		OWN_NEW_TRANSACTION((steps, work) -> steps.transaction(steps.lockedNewTransaction(work))),

		CALLERS_TRANSACTION((steps, work) -> steps.transaction(steps.locked(work))),

		TRANSACTION_INSIDE((steps, work) -> steps.withLock(KEY, steps.transaction(work))),

		SNAPSHOT_INSIDE((steps, work) -> steps
			.locked(steps.transaction(TransactionDefinition.ISOLATION_REPEATABLE_READ, work))),

		AFTER_ACQUIRE((steps, work) -> underAcquiredLease(steps.locks().obtain(KEY), steps.transaction(work))),

		AFTER_LOCK((steps, work) -> Mono.fromRunnable(() -> {
			DistributedLock lock = steps.locks().obtain(KEY);
			lock.lock();
			try {
				steps.transaction(work).block();
			}
			finally {
				lock.unlock();
			}
		})),

		BLOCKING_CALLBACK((steps, work) -> Mono
			.fromRunnable(() -> steps.locks().obtain(KEY).run(steps.transaction(work)::block)));

		@SuppressWarnings("ImmutableEnumChecker") // The functions are stateless.
		private final BiFunction<Steps, Mono<Void>, Mono<Void>> program;

		Shape(BiFunction<Steps, Mono<Void>, Mono<Void>> program) {
			this.program = program;
		}

		Mono<Void> around(Steps steps, Mono<Void> work) {
			return this.program.apply(steps, work);
		}

		Mono<Void> deposit(Steps steps) {
			return around(steps, steps.deposit());
		}

	}

}
