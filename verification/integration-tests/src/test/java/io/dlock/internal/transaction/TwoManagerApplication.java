package io.dlock.internal.transaction;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

import javax.sql.DataSource;

import com.zaxxer.hikari.HikariDataSource;
import io.dlock.Lease;
import io.dlock.LockRegistry;
import io.dlock.annotation.WithLock;
import io.dlock.annotation.WithPermit;
import io.dlock.context.CurrentLock;
import io.dlock.reactive.ReactiveLocks;
import io.dlock.testing.DatabaseServer;
import io.dlock.testing.RedisServer;
import io.dlock.testing.ThreadPerTask;
import io.dlock.testing.application.TestApplication;
import io.r2dbc.pool.ConnectionPool;
import io.r2dbc.pool.ConnectionPoolConfiguration;
import io.r2dbc.spi.Batch;
import io.r2dbc.spi.Connection;
import io.r2dbc.spi.ConnectionFactories;
import io.r2dbc.spi.ConnectionFactory;
import io.r2dbc.spi.Statement;
import org.aopalliance.intercept.MethodInterceptor;
import org.reactivestreams.Publisher;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

import org.springframework.aop.framework.ProxyFactory;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.r2dbc.connection.DelegatingConnectionFactory;
import org.springframework.r2dbc.connection.R2dbcTransactionManager;
import org.springframework.r2dbc.core.DatabaseClient;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.reactive.TransactionalOperator;
import org.springframework.transaction.support.DefaultTransactionDefinition;
import org.springframework.transaction.support.TransactionTemplate;

/**
 * An application that has both a JDBC and an R2DBC transaction manager for the table
 * {@code account}, and locks in Redis. Programs are written once, as publishers. With
 * JDBC, all of their steps run on the subscribing thread.
 */
final class TwoManagerApplication implements AutoCloseable {

	static final String KEY = "account";

	/** The statements of both APIs, before they are rewritten. */
	final List<String> statements = new CopyOnWriteArrayList<>();

	final LockRegistry locks;

	final ConnectionPool pool;

	final DatabaseClient client;

	final ReactiveBank reactiveBank;

	volatile UnaryOperator<String> rewrite = UnaryOperator.identity();

	private final HikariDataSource hikari = new HikariDataSource();

	private final AtomicReference<Hold> hold = new AtomicReference<>(new Hold(""));

	private final JdbcTransactionManager jdbcManager;

	private final R2dbcTransactionManager r2dbcManager;

	private final ConfigurableApplicationContext context;

	TwoManagerApplication(DatabaseServer server, RedisServer redis, String... properties) {
		this(server, redis, r2dbcUrl(server), List.of(properties));
	}

	TwoManagerApplication(DatabaseServer server, RedisServer redis, String r2dbcUrl, List<String> properties) {
		this.hikari.setJdbcUrl(server.url());
		this.hikari.setUsername("dlock");
		this.hikari.setMinimumIdle(0);
		this.jdbcManager = new JdbcTransactionManager((DataSource) intercept(this.hikari));
		this.pool = new ConnectionPool(ConnectionPoolConfiguration.builder(ConnectionFactories.get(r2dbcUrl))
			.initialSize(0)
			.maxSize(4)
			.build());
		ConnectionFactory factory = new DelegatingConnectionFactory(this.pool) {

			@Override
			public Mono<Connection> create() {
				return super.create().map((connection) -> (Connection) intercept(connection));
			}

		};
		this.client = DatabaseClient.create(factory);
		this.r2dbcManager = new R2dbcTransactionManager(factory);
		// The proxies of this class are not among the connections that dlock recognizes.
		String advisoryLocks = "dlock.fence.advisory-locks=";
		Stream<String> defaults = Stream.of("dlock.store=redis", "dlock.host=127.0.0.1", "dlock.port=" + redis.port(),
				advisoryLocks + !properties.contains(advisoryLocks + false));
		this.context = TestApplication.builder(TestApplication.Application.class, Bank.class, ReactiveBank.class)
			.properties("dlock.ttl=1m")
			.initializers((GenericApplicationContext beans) -> {
				beans.registerBean("r2dbc", R2dbcTransactionManager.class, () -> this.r2dbcManager);
				beans.registerBean("jdbc", JdbcTransactionManager.class, () -> this.jdbcManager);
				beans.registerBean(DataSource.class, this.jdbcManager::getDataSource);
			})
			.run(Stream.concat(defaults, properties.stream()).distinct().map("--"::concat).toArray(String[]::new));
		this.locks = this.context.getBean(LockRegistry.class);
		this.reactiveBank = this.context.getBean(ReactiveBank.class);
	}

	static String r2dbcUrl(DatabaseServer server) {
		return server.url().replaceFirst("jdbc:(\\w+://)([^?]*).*", "r2dbc:$1dlock@$2");
	}

	/** Subscribes on a new thread, which a JDBC program occupies until it ends. */
	static CompletableFuture<Void> start(Mono<Void> program) {
		return program.subscribeOn(Schedulers.fromExecutor(ThreadPerTask.EXECUTOR)).toFuture();
	}

	Steps with(Api api) {
		return (api == Api.JDBC) ? new JdbcSteps() : new R2dbcSteps();
	}

	/** Holds back the next call of the connection or statement whose name starts so. */
	Hold hold(String method) {
		Hold next = new Hold(method);
		this.hold.set(next);
		return next;
	}

	private Object intercept(Object target) {
		ProxyFactory proxy = new ProxyFactory(target);
		proxy.addAdvice((MethodInterceptor) (call) -> {
			String method = call.getMethod().getName();
			if (method.matches("(create|prepare)Statement|execute.*|add") && call.getArguments().length > 0
					&& call.getArguments()[0] instanceof String sql) {
				this.statements.add(sql);
				call.getArguments()[0] = this.rewrite.apply(sql);
			}
			Hold held = this.hold.get();
			if (held.method.isEmpty() || !method.startsWith(held.method)
					|| !this.hold.compareAndSet(held, new Hold(""))) {
				Object result = call.proceed();
				boolean hasStatements = result instanceof Statement || result instanceof Batch
						|| result instanceof java.sql.Statement || method.equals("getConnection");
				return (hasStatements && !(target instanceof Statement || target instanceof Batch
						|| target instanceof java.sql.Statement)) ? intercept(result) : result;
			}
			if (!Publisher.class.isAssignableFrom(call.getMethod().getReturnType())) {
				held.block();
				return call.proceed();
			}
			Publisher<?> command = (Publisher<?>) call.proceed();
			// A thread can pause just before the driver receives its statement.
			return method.equals("execute") ? Flux.defer(() -> {
				held.block();
				return command;
			}) : held.reach().then(Mono.from(command));
		});
		return proxy.getProxy();
	}

	@Override
	public void close() {
		this.context.close();
		this.pool.dispose();
		this.hikari.close();
	}

	enum Api {

		JDBC, R2DBC

	}

	/** A point at which a program waits for the test. */
	record Hold(String method, CompletableFuture<Void> reached, CompletableFuture<Void> released) {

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

	/** What a program can do with either API. */
	abstract class Steps {

		abstract Mono<Integer> read();

		abstract Mono<Void> execute(String sql);

		/** Runs an action that may block. */
		abstract Mono<Void> run(Runnable action);

		/** Reports the current lease, and waits until dlock stops the work. */
		abstract Mono<Void> hang(CompletableFuture<Lease> reached);

		abstract Mono<Void> transaction(TransactionDefinition definition, Mono<Void> work);

		abstract Mono<Void> withLock(String key, Mono<Void> work);

		abstract Mono<Void> locked(Mono<Void> work);

		abstract Mono<Void> readLocked(Mono<Void> work);

		abstract Mono<Void> withPermit(Mono<Void> work);

		abstract Mono<Void> lockedTransaction(Mono<Void> work);

		abstract Mono<Void> lockedNewTransaction(Mono<Void> work);

		LockRegistry locks() {
			return TwoManagerApplication.this.locks;
		}

		Mono<Void> transaction(Mono<Void> work) {
			return transaction(TransactionDefinition.withDefaults(), work);
		}

		Mono<Void> transaction(int isolation, Mono<Void> work) {
			DefaultTransactionDefinition definition = new DefaultTransactionDefinition();
			definition.setIsolationLevel(isolation);
			return transaction(definition, work);
		}

		Mono<Void> newTransaction(Mono<Void> work) {
			return transaction(new DefaultTransactionDefinition(TransactionDefinition.PROPAGATION_REQUIRES_NEW), work);
		}

		/** Increments the balance in a way that needs the lock. */
		Mono<Void> deposit() {
			return read().flatMap(this::writeAfter);
		}

		Mono<Void> writeAfter(int balance) {
			return execute("UPDATE account SET balance = " + (balance + 1));
		}

		/** Increments the balance atomically. */
		Mono<Void> add() {
			return execute("UPDATE account SET balance = balance + 1");
		}

	}

	private final class JdbcSteps extends Steps {

		private final JdbcTransactionManager manager = TwoManagerApplication.this.jdbcManager;

		private final JdbcTemplate jdbc = new JdbcTemplate(this.manager.getDataSource());

		private final Bank bank = TwoManagerApplication.this.context.getBean(Bank.class);

		@Override
		Mono<Integer> read() {
			return Mono.fromCallable(() -> this.jdbc.queryForObject("SELECT balance FROM account", Integer.class));
		}

		@Override
		Mono<Void> execute(String sql) {
			return run(() -> this.jdbc.execute(sql));
		}

		@Override
		Mono<Void> run(Runnable action) {
			return Mono.fromRunnable(action);
		}

		@Override
		Mono<Void> hang(CompletableFuture<Lease> reached) {
			return run(() -> Mono.never().doOnSubscribe((_) -> reached.complete(CurrentLock.lease())).block());
		}

		@Override
		Mono<Void> transaction(TransactionDefinition definition, Mono<Void> work) {
			return run(
					() -> new TransactionTemplate(this.manager, definition).executeWithoutResult((_) -> work.block()));
		}

		@Override
		Mono<Void> withLock(String key, Mono<Void> work) {
			return run(() -> locks().obtain(key).run(work::block));
		}

		@Override
		Mono<Void> locked(Mono<Void> work) {
			return run(() -> this.bank.locked(work));
		}

		@Override
		Mono<Void> readLocked(Mono<Void> work) {
			return run(() -> this.bank.readLocked(work));
		}

		@Override
		Mono<Void> withPermit(Mono<Void> work) {
			return run(() -> this.bank.withPermit(work));
		}

		@Override
		Mono<Void> lockedTransaction(Mono<Void> work) {
			return run(() -> this.bank.lockedTransaction(work));
		}

		@Override
		Mono<Void> lockedNewTransaction(Mono<Void> work) {
			return run(() -> this.bank.lockedNewTransaction(work));
		}

	}

	private final class R2dbcSteps extends Steps {

		private final DatabaseClient client = TwoManagerApplication.this.client;

		private final ReactiveBank bank = TwoManagerApplication.this.reactiveBank;

		@Override
		Mono<Integer> read() {
			return this.client.sql("SELECT balance FROM account").mapValue(Integer.class).one();
		}

		@Override
		Mono<Void> execute(String sql) {
			return this.client.sql(sql).then();
		}

		@Override
		Mono<Void> run(Runnable action) {
			return Mono.<Void>fromRunnable(action).subscribeOn(Schedulers.boundedElastic());
		}

		@Override
		Mono<Void> hang(CompletableFuture<Lease> reached) {
			return ReactiveLocks.fromCallable(CurrentLock::lease)
				.flatMap((lease) -> Mono.<Void>never().doOnSubscribe((_) -> reached.complete(lease)));
		}

		@Override
		Mono<Void> transaction(TransactionDefinition definition, Mono<Void> work) {
			return TransactionalOperator.create(TwoManagerApplication.this.r2dbcManager, definition)
				.transactional(work);
		}

		@Override
		Mono<Void> withLock(String key, Mono<Void> work) {
			return ReactiveLocks.withLock(locks().obtain(key), Duration.ofSeconds(20), work);
		}

		@Override
		Mono<Void> locked(Mono<Void> work) {
			return this.bank.locked(work);
		}

		@Override
		Mono<Void> readLocked(Mono<Void> work) {
			return this.bank.readLocked(work);
		}

		@Override
		Mono<Void> withPermit(Mono<Void> work) {
			return this.bank.withPermit(work);
		}

		@Override
		Mono<Void> lockedTransaction(Mono<Void> work) {
			return this.bank.lockedTransaction(work);
		}

		@Override
		Mono<Void> lockedNewTransaction(Mono<Void> work) {
			return this.bank.lockedNewTransaction(work);
		}

	}

	@EnableTransactionManagement
	static class Bank {

		@WithLock(KEY)
		void locked(Mono<Void> work) {
			work.block();
		}

		@WithLock(key = KEY, shared = true)
		void readLocked(Mono<Void> work) {
			work.block();
		}

		@WithPermit(key = "tellers", permits = "1")
		void withPermit(Mono<Void> work) {
			work.block();
		}

		@WithLock(KEY)
		@Transactional("jdbc")
		void lockedTransaction(Mono<Void> work) {
			work.block();
		}

		@WithLock(KEY)
		@Transactional(transactionManager = "jdbc", propagation = Propagation.REQUIRES_NEW)
		void lockedNewTransaction(Mono<Void> work) {
			work.block();
		}

	}

	static class ReactiveBank {

		@WithLock(KEY)
		Mono<Void> locked(Mono<Void> work) {
			return work;
		}

		@WithLock(KEY)
		Flux<Void> lockedStream(Mono<Void> work) {
			return work.flux();
		}

		@WithLock(key = KEY, shared = true)
		Mono<Void> readLocked(Mono<Void> work) {
			return work;
		}

		@WithPermit(key = "tellers", permits = "1")
		Mono<Void> withPermit(Mono<Void> work) {
			return work;
		}

		@WithPermit(key = "tellers", permits = "1", maxHold = "500ms")
		@Transactional("r2dbc")
		Mono<Void> brieflyPermittedTransaction(Mono<Void> work) {
			return work;
		}

		@WithLock(KEY)
		@Transactional("r2dbc")
		Mono<Void> lockedTransaction(Mono<Void> work) {
			return work;
		}

		@WithLock(KEY)
		@Transactional(transactionManager = "r2dbc", propagation = Propagation.SUPPORTS)
		Mono<Void> lockedSupporting(Mono<Void> work) {
			return work;
		}

		@WithLock(KEY)
		@Transactional(transactionManager = "r2dbc", propagation = Propagation.NOT_SUPPORTED)
		Mono<Void> lockedOutsideTransaction(Mono<Void> work) {
			return work;
		}

		@WithLock(KEY)
		@Transactional(transactionManager = "r2dbc", propagation = Propagation.REQUIRES_NEW)
		Mono<Void> lockedNewTransaction(Mono<Void> work) {
			return work;
		}

	}

}
