package io.dlock.internal.transaction.comparison;

import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;

import io.dlock.LockOptions;
import io.dlock.annotation.WithLock;
import io.dlock.autoconfigure.DlockAutoConfiguration;
import io.dlock.internal.transaction.comparison.Step.Api;
import io.dlock.internal.transaction.comparison.Step.Manager;
import io.dlock.internal.transaction.comparison.Step.Phase;
import io.dlock.internal.transaction.comparison.Step.Transaction;
import io.dlock.reactive.ReactiveLocks;
import io.dlock.testing.ThreadPerTask;
import io.r2dbc.pool.ConnectionPool;
import io.r2dbc.pool.ConnectionPoolConfiguration;
import io.r2dbc.spi.ConnectionFactories;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;
import reactor.util.context.Context;
import reactor.util.context.ContextView;

import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.Primary;
import org.springframework.core.Ordered;
import org.springframework.r2dbc.connection.R2dbcTransactionManager;
import org.springframework.r2dbc.core.DatabaseClient;
import org.springframework.transaction.NoTransactionException;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.reactive.TransactionContext;
import org.springframework.transaction.reactive.TransactionSynchronization;
import org.springframework.transaction.reactive.TransactionSynchronizationManager;
import org.springframework.transaction.reactive.TransactionalOperator;
import org.springframework.transaction.support.DefaultTransactionDefinition;

/**
 * An instance with R2DBC. Each body runs on a new thread, and subscribes to its steps
 * with the context of the enclosing publisher, as {@code then} would. dlock therefore
 * learns of locks and transactions only through that context.
 */
final class ReactiveInstance extends Instance {

	private static final ThreadLocal<ContextView> enclosing = ThreadLocal.withInitial(Context::empty);

	ReactiveInstance(List<String> properties) {
		super(Beans.class, properties);
	}

	private static Mono<Void> publisher(Runnable body) {
		return Mono.deferContextual((context) -> Mono.<Void>fromRunnable(() -> {
			enclosing.set(context);
			body.run();
		}).subscribeOn(Schedulers.fromExecutor(ThreadPerTask.EXECUTOR)));
	}

	private static <T> @Nullable T block(Mono<T> step) {
		return step.contextWrite(enclosing.get()).block();
	}

	private R2dbcTransactionManager manager(Manager manager) {
		return this.context.getBean(manager.name(), R2dbcTransactionManager.class);
	}

	private ConnectionPool pool(Manager database) {
		return this.context.getBean((database == Manager.FIRST) ? "firstPool" : "secondPool", ConnectionPool.class);
	}

	/**
	 * In a callback, Spring would not return the connection of a statement that is
	 * outside the completed transaction, with or without dlock.
	 */
	private <T> @Nullable T execute(Manager database, Mono<T> statement) {
		TransactionContext transaction = enclosing.get().getOrDefault(TransactionContext.class, null);
		boolean bound = transaction != null
				&& new TransactionSynchronizationManager(transaction).hasResource(pool(database));
		return bound ? block(statement) : statement.block();
	}

	@Override
	void update(Manager database, String sql) {
		DatabaseClient client = DatabaseClient.create(pool(database));
		// PostgreSQL's driver learns of an aborted transaction just after it has
		// signalled the error, and then skips savepoints. A further request ends that
		// race.
		execute(database,
				client.sql(sql)
					.then()
					.onErrorResume((ex) -> client.sql("SELECT 1").then().onErrorComplete().then(Mono.error(ex))));
	}

	@Override
	List<String> query(Manager database, String sql) {
		return Objects.requireNonNull(execute(database,
				DatabaseClient.create(pool(database))
					.sql(sql)
					.map((row) -> String.valueOf(row.get(0)))
					.all()
					.collectList()));
	}

	@Override
	int connectionsInUse(Manager database) {
		return pool(database).getMetrics().orElseThrow().acquiredSize();
	}

	@Override
	void transact(Transaction transaction, Runnable body) {
		DefaultTransactionDefinition definition = new DefaultTransactionDefinition(transaction.propagation().value());
		definition.setIsolationLevel(transaction.isolation().value());
		definition.setReadOnly(transaction.readOnly());
		block(TransactionalOperator.create(manager(transaction.manager()), definition).transactional(publisher(body)));
	}

	@Override
	void call(List<String> keys, Transaction transaction, Runnable body) {
		LockedMethods methods = (transaction.manager() == Manager.FIRST) ? this.context.getBean(First.class)
				: this.context.getBean(Second.class);
		Mono<Void> work = publisher(body);
		block(switch (transaction.propagation()) {
			case REQUIRED -> methods.required(keys, work);
			case REQUIRES_NEW -> methods.requiresNew(keys, work);
			case NESTED -> methods.nested(keys, work);
			case MANDATORY -> methods.mandatory(keys, work);
			case SUPPORTS -> methods.supports(keys, work);
			case NOT_SUPPORTED -> methods.notSupported(keys, work);
			case NEVER -> methods.never(keys, work);
		});
	}

	/** {@link ReactiveLocks} stands in for all blocking APIs. */
	@Override
	void lock(Api api, List<String> keys, Runnable body) {
		Mono<Void> work = publisher(body);
		if (api == Api.ANNOTATION) {
			block(this.context.getBean(First.class).withoutTransaction(keys, work));
			return;
		}
		LockOptions options = LockOptions.defaults().withUntilCommit(api != Api.NOT_UNTIL_COMMIT);
		for (String key : keys.reversed()) {
			work = ReactiveLocks.withLock(locks().obtain(key, options), Duration.ofSeconds(30), work);
		}
		block(work);
	}

	@Override
	boolean synchronize(int order, Consumer<Phase> callback) {
		TransactionSynchronizationManager manager = block(TransactionSynchronizationManager.forCurrentTransaction()
			.onErrorComplete(NoTransactionException.class));
		if (manager == null || !manager.isSynchronizationActive()) {
			return false;
		}
		manager.registerSynchronization(new Synchronization(order, callback));
		return true;
	}

	private record Synchronization(int getOrder,
			Consumer<Phase> callback) implements TransactionSynchronization, Ordered {

		@Override
		public Mono<Void> beforeCommit(boolean readOnly) {
			return report(Phase.BEFORE_COMMIT);
		}

		@Override
		public Mono<Void> afterCommit() {
			return report(Phase.AFTER_COMMIT_CALLBACK);
		}

		@Override
		public Mono<Void> afterCompletion(int status) {
			return switch (status) {
				case STATUS_COMMITTED -> report(Phase.AFTER_COMMIT_LISTENER);
				case STATUS_ROLLED_BACK -> report(Phase.AFTER_ROLLBACK_LISTENER);
				default -> Mono.empty();
			};
		}

		private Mono<Void> report(Phase phase) {
			return publisher(() -> this.callback.accept(phase));
		}

	}

	@ImportAutoConfiguration(DlockAutoConfiguration.class)
	@EnableTransactionManagement(proxyTargetClass = true)
	@Import({ First.class, Second.class })
	static class Beans {

		@Bean(destroyMethod = "dispose")
		ConnectionPool firstPool(@Value("${first.url}") String url) {
			return pool(url);
		}

		@Bean(destroyMethod = "dispose")
		ConnectionPool secondPool(@Value("${second.url}") String url) {
			return pool(url);
		}

		private static ConnectionPool pool(String jdbcUrl) {
			String url = jdbcUrl.replaceFirst("jdbc:(\\w+://)([^?]*).*", "r2dbc:$1dlock@$2");
			return new ConnectionPool(ConnectionPoolConfiguration.builder(ConnectionFactories.get(url))
				.initialSize(0)
				.maxSize(20)
				.build());
		}

		@Bean("FIRST")
		@Primary
		R2dbcTransactionManager first(@Qualifier("firstPool") ConnectionPool pool) {
			return new R2dbcTransactionManager(pool);
		}

		@Bean("SECOND")
		R2dbcTransactionManager second(@Qualifier("secondPool") ConnectionPool pool) {
			return new R2dbcTransactionManager(pool);
		}

	}

	/** The qualifier of a subclass selects the transaction manager. */
	abstract static class LockedMethods {

		@WithLock("#{#keys}")
		public Mono<Void> withoutTransaction(List<String> keys, Mono<Void> work) {
			return work;
		}

		@WithLock("#{#keys}")
		@Transactional(propagation = Propagation.REQUIRED)
		public Mono<Void> required(List<String> keys, Mono<Void> work) {
			return work;
		}

		@WithLock("#{#keys}")
		@Transactional(propagation = Propagation.REQUIRES_NEW)
		public Mono<Void> requiresNew(List<String> keys, Mono<Void> work) {
			return work;
		}

		@WithLock("#{#keys}")
		@Transactional(propagation = Propagation.NESTED)
		public Mono<Void> nested(List<String> keys, Mono<Void> work) {
			return work;
		}

		@WithLock("#{#keys}")
		@Transactional(propagation = Propagation.MANDATORY)
		public Mono<Void> mandatory(List<String> keys, Mono<Void> work) {
			return work;
		}

		@WithLock("#{#keys}")
		@Transactional(propagation = Propagation.SUPPORTS)
		public Mono<Void> supports(List<String> keys, Mono<Void> work) {
			return work;
		}

		@WithLock("#{#keys}")
		@Transactional(propagation = Propagation.NOT_SUPPORTED)
		public Mono<Void> notSupported(List<String> keys, Mono<Void> work) {
			return work;
		}

		@WithLock("#{#keys}")
		@Transactional(propagation = Propagation.NEVER)
		public Mono<Void> never(List<String> keys, Mono<Void> work) {
			return work;
		}

	}

	static class First extends LockedMethods {

	}

	@Qualifier("SECOND")
	static class Second extends LockedMethods {

	}

}
