package io.dlock.internal.reactive;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

import javax.sql.DataSource;

import io.dlock.Lease;
import io.dlock.LockLostException;
import io.dlock.LockRegistry;
import io.dlock.StaleLockException;
import io.dlock.annotation.WithLock;
import io.dlock.context.CurrentLock;
import io.dlock.reactive.ReactiveLocks;
import io.dlock.testing.DatabaseServer;
import io.dlock.testing.RedisServer;
import io.dlock.testing.SchemaScripts;
import io.dlock.testing.application.TestApplication;
import io.r2dbc.pool.ConnectionPool;
import io.r2dbc.pool.ConnectionPoolConfiguration;
import io.r2dbc.spi.Connection;
import io.r2dbc.spi.ConnectionFactories;
import io.r2dbc.spi.Statement;
import org.aopalliance.intercept.MethodInterceptor;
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
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.reactivestreams.Publisher;
import reactor.core.Disposable;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

import org.springframework.aop.framework.ProxyFactory;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.r2dbc.connection.DelegatingConnectionFactory;
import org.springframework.r2dbc.connection.R2dbcTransactionManager;
import org.springframework.r2dbc.core.DatabaseClient;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Isolation;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.reactive.TransactionSynchronization;
import org.springframework.transaction.reactive.TransactionSynchronizationManager;
import org.springframework.transaction.reactive.TransactionalOperator;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeFalse;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

/**
 * Tests for R2DBC transactions on real servers, with two instances and locks in Redis.
 */
@Tag("slow")
@ParameterizedClass(name = "{0}")
@ValueSource(strings = { "postgres", "mariadb", "mysql" })
@ExtendWith(OutputCaptureExtension.class)
@EnabledIf(value = "io.dlock.testing.RedisServer#isInstalled", disabledReason = RedisServer.NOT_INSTALLED)
class R2dbcTransactionTests {

	private static final String KEY = "account";

	private static final String NO_SNAPSHOT = "PostgreSQL uses READ_COMMITTED by default";

	private static RedisServer redis;

	private static DatabaseServer server;

	private static Instance first;

	private static Instance second;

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
		SchemaScripts.run(new DriverManagerDataSource(server.url(), "dlock", ""));
		first = new Instance();
		second = new Instance();
	}

	@AfterParameterizedClassInvocation
	static void stopInstances() throws Exception {
		for (AutoCloseable resource : new AutoCloseable[] { first, second, server, redis }) {
			if (resource != null) {
				resource.close();
			}
		}
		first = null;
		second = null;
		server = null;
	}

	@BeforeEach
	void clearAccount() {
		server.execute("UPDATE account SET balance = 0");
	}

	@AfterEach
	void awaitRelease() {
		await().until(() -> first.locks.leases().isEmpty() && second.locks.leases().isEmpty());
	}

	@ParameterizedTest
	@EnumSource
	void nextHolderWaitsForDelayedCommit(Shape shape) {
		assertWaitsForCommit(shape, shape);
	}

	@Test
	void holdersOfEitherKindWaitForEachOther() {
		assertWaitsForCommit(Shape.OWN_TRANSACTION, Shape.JDBC);
		awaitRelease();
		clearAccount();
		assertWaitsForCommit(Shape.JDBC, Shape.OWN_TRANSACTION);
	}

	@Test
	void holdersWaitForEachOtherIfJdbcUsesFenceTable() {
		try (Instance one = new Instance("dlock.fence.table=dlock_fence");
				Instance two = new Instance("dlock.fence.table=dlock_fence")) {
			assertWaitsForCommit(one, Shape.OWN_TRANSACTION, two, Shape.JDBC);
			clearAccount();
			assertWaitsForCommit(one, Shape.JDBC, two, Shape.OWN_TRANSACTION);
			assertThat(server.queryForInt("SELECT COUNT(*) FROM dlock_fence")).isOne();
		}
	}

	private void assertWaitsForCommit(Shape holder, Shape successor) {
		assertWaitsForCommit(first, holder, second, successor);
	}

	private void assertWaitsForCommit(Instance first, Shape holder, Instance second, Shape successor) {
		Hold commit = first.hold("commitTransaction");
		CompletableFuture<Void> delayed = holder.deposit.apply(first).onErrorComplete().toFuture();
		commit.reached.join();
		redis.deleteLock(KEY);
		CompletableFuture<Void> next = successor.deposit.apply(second).toFuture();
		String waiters = this.postgres ? "SELECT COUNT(*) FROM pg_stat_activity WHERE wait_event = 'advisory'"
				: "SELECT COUNT(*) FROM information_schema.processlist WHERE state = 'User lock'";
		await().until(() -> next.isDone() || server.queryForInt(waiters) > 0);
		commit.released.complete(null);
		CompletableFuture.allOf(delayed, next).join();
		assertThat(balance()).isEqualTo(2);
	}

	@Test
	void transactionThatBeginsInsideLockedMethodIsVerified() {
		Mono<Void> loss = Mono.<Void>fromRunnable(() -> redis.deleteLock(KEY))
			.subscribeOn(Schedulers.boundedElastic())
			// A commit trusts a very recent response of the store.
			.then(Mono.delay(Duration.ofSeconds(2)))
			.then();
		CompletableFuture<Integer> status = new CompletableFuture<>();
		Mono<Void> transaction = first.operator.transactional(onCompletion(status).then(first.deposit()).then(loss));
		assertThatExceptionOfType(RuntimeException.class).isThrownBy(first.bank.locked(transaction)::block)
			.isInstanceOfAny(StaleLockException.class, LockLostException.class);
		assertThat(status.join()).isEqualTo(TransactionSynchronization.STATUS_ROLLED_BACK);
		assertThat(balance()).isZero();
	}

	@Test
	void failedStatementForAdvisoryLockRejectsTransaction() {
		first.rewrite = (sql) -> sql.matches("(?is).*(advisory|get_lock).*") ? "SELECT (SELECT 1 UNION SELECT 2)" : sql;
		try {
			Mono<Void> call = first.bank.transaction(first.bank.locked(first.add()).onErrorComplete());
			assertThatExceptionOfType(StaleLockException.class).isThrownBy(call::block);
		}
		finally {
			first.rewrite = UnaryOperator.identity();
		}
		assertThat(balance()).isZero();
	}

	@Test
	void serverWithoutAdvisoryLocksCommitsAfterWarning(CapturedOutput output) {
		try (Instance instance = new Instance()) {
			instance.rewrite = (sql) -> sql.replaceAll("pg_advisory_xact_lock|IS_FREE_LOCK", "no_such_function");
			instance.bank.lockedTransaction(instance.deposit()).repeat(1).blockLast();
		}
		assertThat(balance()).isEqualTo(2);
		assertThat(output).containsOnlyOnce("A delayed commit of transaction manager");
	}

	@Test
	void lateLockFailsItsTransactionEvenIfErrorIsHandled() {
		assumeFalse(this.postgres, NO_SNAPSHOT);
		// A statement that changes no row must not hide the query before it.
		Mono<Void> early = first.add().then(first.execute("UPDATE account SET balance = 0 WHERE balance < 0"));
		Mono<Void> call = first.bank.transaction(early.then(first.bank.locked(first.deposit()).onErrorComplete()));
		assertThatIllegalStateException().isThrownBy(call::block).withMessageContaining("'account'");
		assertThat(balance()).isZero();
	}

	@Test
	void timelyLockThatResemblesLateOneIsAccepted() {
		Bank bank = first.bank;
		Mono<Void> lockAfterStatement = first.add().then(bank.lockedTransaction(first.deposit()));
		bank.lockedTransaction(lockAfterStatement).block();
		bank.locked(bank.transaction(lockAfterStatement)).block();
		bank.readCommitted(lockAfterStatement).block();
		bank.transaction(first.withLock("other", bank.locked(first.deposit()))).block();
		assertThat(balance()).isEqualTo(7);
	}

	@Test
	void protectionCanBeRelaxed(CapturedOutput output) {
		try (Instance instance = new Instance("dlock.fence.late-locks=log", "dlock.fence.advisory-locks=false")) {
			instance.bank.transaction(instance.add().then(instance.bank.locked(instance.add()))).repeat(1).blockLast();
			assertThat(instance.statements).hasSize(4);
		}
		assertThat(balance()).isEqualTo(4);
		assertThat(output.getOut().lines()).filteredOn((line) -> line.contains("Accepted a late lock"))
			.hasSize(this.postgres ? 0 : 1);
	}

	@Test
	void lockPerRowOfStreamingResultDoesNotStall() {
		assumeTrue(this.postgres, "On MySQL, these locks are late");
		Flux<Integer> rows = first.client.sql("SELECT generate_series(1, 600)").mapValue(Integer.class).all();
		first.bank.transaction(rows.concatMap((row) -> first.withLock("row:" + row, Mono.empty())).then(first.add()))
			.block();
		assertThat(balance()).isOne();
	}

	/** The drivers queue 256 statements, which is also the concurrency of flatMap. */
	@Test
	void lockPerItemLeavesQueueOfDriverToApplication() {
		assumeFalse(server.url().startsWith("jdbc:mysql"), "This driver can hang under several threads");
		Flux<Void> items = Flux.range(0, 250).flatMap((item) -> first.withLock("item:" + item, first.add()));
		first.bank.readCommitted(items.then()).block(Duration.ofSeconds(30));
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
			.then(first.add())
			.doOnSuccess((_) -> started.complete(null));
		CompletableFuture<Void> proceed = new CompletableFuture<>();
		Mono<Void> straggler = Mono.fromFuture(proceed).publishOn(Schedulers.boundedElastic()).then(first.add());
		Disposable call = first.bank.lockedStream(first.operator.transactional(work.then(straggler)))
			.onErrorComplete()
			.subscribe();
		started.join();
		Hold statement = first.hold("execute");
		proceed.complete(null);
		statement.reached.join();
		if (lost) {
			lease.join().reportStaleToken(lease.join().fencingToken() + 1);
		}
		else {
			call.dispose();
		}
		await().until(call::isDisposed);
		statement.released.complete(null);
		assertThat(status.join()).isEqualTo(TransactionSynchronization.STATUS_ROLLED_BACK);
		await().during(Duration.ofMillis(200)).failFast(() -> balance() != 0).until(() -> balance() == 0);
	}

	/** These statements also follow the end of the transaction, but are intended. */
	@Test
	void callbacksCanWriteAfterCommitAndAfterRollback() {
		Mono<Void> stillLocked = first.deposit().doOnSuccess((_) -> assertThat(first.locks.leases()).hasSize(1));
		first.bank
			.transaction(ReactiveTransactionCallbackTests.Callback.AFTER_COMMIT.register(first.bank.locked(stillLocked
				.then(Mono.fromCallable(R2dbcTransactionTests::balance).subscribeOn(Schedulers.boundedElastic()))
				.doOnNext((committed) -> assertThat(committed).isOne())
				.then())))
			.block();
		Hold never = new Hold("");
		Mono<Void> work = ReactiveTransactionCallbackTests.Callback.AFTER_COMPLETION.register(first.add())
			.then(first.add())
			.then(never.reach());
		Disposable call = first.bank.lockedStream(first.operator.transactional(work)).subscribe();
		never.reached.join();
		call.dispose();
		await().until(() -> balance() == 2);
	}

	@Test
	void checkedExceptionBeforeCommitReleasesLock() {
		Mono<Void> failure = ReactiveTransactionCallbackTests.Callback.BEFORE_COMMIT
			.register(Mono.error(new TimeoutException()));
		first.bank.lockedTransaction(first.add().then(failure)).onErrorComplete().block();
		await().until(() -> !redis.hasLock(KEY));
	}

	@ParameterizedTest
	@ValueSource(strings = { "beginTransaction", "commitTransaction" })
	void suspendedTransactionReleasesItsLockWhenCancelled(String step) {
		try (Instance instance = new Instance()) { // Spring can leak its connections.
			CompletableFuture<Hold> inner = new CompletableFuture<>();
			Disposable call = instance.bank
				.transaction(instance.bank.locked(instance.add())
					.doOnSuccess((_) -> inner.complete(instance.hold(step)))
					.then(instance.bank.newTransaction(Mono.empty())))
				.subscribe();
			inner.join().reached.join();
			assertThat(redis.hasLock(KEY)).isTrue();
			call.dispose();
			await().until(() -> !redis.hasLock(KEY));
			inner.join().released.complete(null);
		}
		second.bank.lockedTransaction(second.deposit()).block();
		assertThat(balance()).isOne();
	}

	@Test
	void suspendedTransactionKeepsItsLockUntilItCommits() {
		Hold inner = new Hold("");
		CompletableFuture<Void> call = first.bank
			.transaction(first.bank.locked(first.add()).then(first.bank.newTransaction(inner.reach())))
			.toFuture();
		inner.reached.join();
		await().during(Duration.ofMillis(300)).until(() -> redis.hasLock(KEY));
		inner.released.complete(null);
		call.join();
		assertThat(balance()).isOne();
	}

	@Test
	void cancellationWhileTransactionBeginsReturnsConnection() {
		Hold begin = first.hold("beginTransaction");
		Disposable call = first.bank.lockedStream(first.bank.transaction(first.add())).subscribe();
		begin.reached.join();
		call.dispose();
		begin.released.complete(null);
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

	/** The ways to make a deposit under the lock. */
	enum Shape {

		OWN_TRANSACTION((each) -> each.bank.lockedTransaction(each.deposit())),

		OWN_NEW_TRANSACTION((each) -> each.bank.transaction(each.bank.lockedNewTransaction(each.deposit()))),

		CALLERS_TRANSACTION((each) -> each.bank.transaction(each.bank.locked(each.deposit()))),

		PART_OF_PIPELINE((each) -> each.operator.transactional(each.withLock(KEY, each.deposit()))),

		OPERATOR_INSIDE((each) -> each.withLock(KEY, each.operator.transactional(each.deposit()))),

		SNAPSHOT_INSIDE((each) -> each.bank.locked(each.bank.repeatableRead(each.deposit()))),

		BLOCKING_CALLER((each) -> Mono
			.<Void>fromRunnable(() -> each.locks.obtain(KEY).run(each.bank.transaction(each.deposit())::block))
			.subscribeOn(Schedulers.boundedElastic())),

		JDBC((each) -> Mono.<Void>fromRunnable(each::depositWithJdbc).subscribeOn(Schedulers.boundedElastic()));

		@SuppressWarnings("ImmutableEnumChecker") // The functions are stateless.
		private final Function<Instance, Mono<Void>> deposit;

		Shape(Function<Instance, Mono<Void>> deposit) {
			this.deposit = deposit;
		}

	}

	/** Holds back a call of the driver. */
	private record Hold(String method, CompletableFuture<Void> reached, CompletableFuture<Void> released) {

		Hold(String method) {
			this(method, new CompletableFuture<>(), new CompletableFuture<>());
		}

		Mono<Void> reach() {
			return Mono.fromRunnable(() -> this.reached.complete(null)).then(Mono.fromFuture(this.released, true));
		}

		void block() {
			this.reached.complete(null);
			this.released.join();
		}

	}

	/** An application that has both an R2DBC and a JDBC transaction manager. */
	private static final class Instance extends DelegatingConnectionFactory
			implements AutoCloseable, TransactionExecutionListener {

		private final ConnectionPool pool = (ConnectionPool) getTargetConnectionFactory();

		private final DatabaseClient client = DatabaseClient.create(this);

		private final R2dbcTransactionManager manager = new R2dbcTransactionManager(this);

		private final TransactionalOperator operator = TransactionalOperator.create(this.manager);

		private final JdbcTransactionManager jdbcManager = new JdbcTransactionManager(
				new DriverManagerDataSource(server.url(), "dlock", ""));

		private final List<String> statements = new CopyOnWriteArrayList<>();

		private final AtomicReference<Hold> hold = new AtomicReference<>(new Hold(""));

		private final ConfigurableApplicationContext context;

		private final LockRegistry locks;

		private final Bank bank;

		private volatile UnaryOperator<String> rewrite = UnaryOperator.identity();

		Instance(String... properties) {
			super(new ConnectionPool(ConnectionPoolConfiguration
				.builder(ConnectionFactories
					.get(server.url().replaceFirst("jdbc:(\\w+://)([^?]*).*", "r2dbc:$1dlock@$2")))
				.initialSize(0)
				.maxSize(4)
				.build()));
			Stream<String> defaults = Stream.of("dlock.store=redis", "dlock.host=127.0.0.1",
					"dlock.port=" + redis.port(), "dlock.ttl=1m");
			this.context = TestApplication.builder(TestApplication.Application.class, Bank.class)
				.initializers((GenericApplicationContext beans) -> {
					beans.registerBean("r2dbc", R2dbcTransactionManager.class, () -> this.manager,
							(definition) -> definition.setPrimary(true));
					beans.registerBean("jdbc", JdbcTransactionManager.class, () -> this.jdbcManager);
					beans.registerBean(DataSource.class, this.jdbcManager::getDataSource);
				})
				.run(Stream.concat(defaults, Stream.of(properties)).map("--"::concat).toArray(String[]::new));
			this.locks = this.context.getBean(LockRegistry.class);
			this.bank = this.context.getBean(Bank.class);
			this.jdbcManager.addListener(this);
		}

		Mono<Void> deposit() {
			return this.client.sql("SELECT balance FROM account")
				.mapValue(Integer.class)
				.one()
				.flatMap((balance) -> execute("UPDATE account SET balance = " + (balance + 1)));
		}

		void depositWithJdbc() {
			JdbcTemplate jdbc = new JdbcTemplate(this.jdbcManager.getDataSource());
			this.locks.obtain(KEY)
				.run(() -> new TransactionTemplate(this.jdbcManager)
					.executeWithoutResult((_) -> jdbc.update("UPDATE account SET balance = ?",
							jdbc.queryForObject("SELECT balance + 1 FROM account", Integer.class))));
		}

		Mono<Void> add() {
			return execute("UPDATE account SET balance = balance + 1");
		}

		Mono<Void> execute(String sql) {
			return this.client.sql(sql).then();
		}

		Mono<Void> withLock(String key, Mono<Void> work) {
			return ReactiveLocks.withLock(this.locks.obtain(key), Duration.ofSeconds(20), work);
		}

		/** Holds back the next call of a method of a connection or a statement. */
		Hold hold(String method) {
			this.hold.set(new Hold(method));
			return this.hold.get();
		}

		private Hold takeHold(String method) {
			return this.hold.get().method.equals(method) ? this.hold.getAndSet(new Hold("")) : null;
		}

		@Override
		public void beforeCommit(TransactionExecution jdbcTransaction) {
			Hold commit = takeHold("commitTransaction");
			if (commit != null) {
				commit.block();
			}
		}

		@Override
		public Mono<Connection> create() {
			return super.create().map((connection) -> (Connection) intercept(connection));
		}

		private Object intercept(Object target) {
			ProxyFactory proxy = new ProxyFactory(target);
			proxy.addAdvice((MethodInterceptor) (call) -> {
				String method = call.getMethod().getName();
				if (method.equals("createStatement")
						|| (method.equals("add") && target instanceof io.r2dbc.spi.Batch)) {
					this.statements.add((String) call.getArguments()[0]);
					call.getArguments()[0] = this.rewrite.apply((String) call.getArguments()[0]);
				}
				Object result = call.proceed();
				Hold held = takeHold(method);
				if (held != null && result instanceof Publisher<?> command) {
					// A thread can pause just before the driver receives its statement.
					return method.equals("execute") ? Flux.defer(() -> {
						held.block();
						return command;
					}) : held.reach().then(Mono.from(command));
				}
				return ((result instanceof Statement || result instanceof io.r2dbc.spi.Batch)
						&& target instanceof Connection) ? intercept(result) : result;
			});
			return proxy.getProxy();
		}

		@Override
		public void close() {
			this.context.close();
			this.pool.dispose();
		}

	}

	@EnableTransactionManagement
	static class Bank {

		@WithLock(KEY)
		Mono<Void> locked(Mono<Void> work) {
			return work;
		}

		@WithLock(KEY)
		Flux<Void> lockedStream(Mono<Void> work) {
			return work.flux();
		}

		@WithLock(KEY)
		@Transactional
		Mono<Void> lockedTransaction(Mono<Void> work) {
			return work;
		}

		@WithLock(KEY)
		@Transactional(propagation = Propagation.REQUIRES_NEW)
		Mono<Void> lockedNewTransaction(Mono<Void> work) {
			return work;
		}

		@Transactional
		Mono<Void> transaction(Mono<Void> work) {
			return work;
		}

		@Transactional(propagation = Propagation.REQUIRES_NEW)
		Mono<Void> newTransaction(Mono<Void> work) {
			return work;
		}

		@Transactional(isolation = Isolation.READ_COMMITTED)
		Mono<Void> readCommitted(Mono<Void> work) {
			return work;
		}

		@Transactional(isolation = Isolation.REPEATABLE_READ)
		Mono<Void> repeatableRead(Mono<Void> work) {
			return work;
		}

	}

}
