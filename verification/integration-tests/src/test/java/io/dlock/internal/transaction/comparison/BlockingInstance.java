package io.dlock.internal.transaction.comparison;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.function.Consumer;

import javax.sql.DataSource;

import com.zaxxer.hikari.HikariDataSource;
import com.zaxxer.hikari.HikariPoolMXBean;
import io.dlock.Lease;
import io.dlock.LeaseGroup;
import io.dlock.LockOptions;
import io.dlock.annotation.WithLock;
import io.dlock.autoconfigure.DlockAutoConfiguration;
import io.dlock.internal.transaction.comparison.Step.Api;
import io.dlock.internal.transaction.comparison.Step.Manager;
import io.dlock.internal.transaction.comparison.Step.Phase;
import io.dlock.internal.transaction.comparison.Step.Transaction;
import jakarta.persistence.EntityManagerFactory;

import org.springframework.batch.infrastructure.support.transaction.ResourcelessTransactionManager;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBooleanProperty;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.Primary;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Isolation;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/**
 * An instance with JDBC, or with JPA for its first database.
 */
final class BlockingInstance extends Instance {

	private static final Map<Manager, Class<? extends LockedMethods>> METHODS = Map.of(Manager.FIRST, First.class,
			Manager.SECOND, Second.class, Manager.RESOURCELESS, Resourceless.class);

	BlockingInstance(List<String> properties) {
		super(Beans.class, properties);
	}

	@Override
	void update(Manager database, String sql) {
		new JdbcTemplate(dataSource(database)).update(sql);
	}

	@Override
	List<String> query(Manager database, String sql) {
		return new JdbcTemplate(dataSource(database)).queryForList(sql, String.class);
	}

	@Override
	int connectionsInUse(Manager database) {
		HikariPoolMXBean pool = pool(database).getHikariPoolMXBean();
		return (pool != null) ? pool.getActiveConnections() : 0;
	}

	private DataSource dataSource(Manager database) {
		return this.context.getBean((database == Manager.FIRST) ? "firstSource" : "secondSource", DataSource.class);
	}

	private HikariDataSource pool(Manager database) {
		return this.context.getBean((database == Manager.FIRST) ? "firstPool" : "secondPool", HikariDataSource.class);
	}

	@Override
	void transact(Transaction transaction, Runnable body) {
		TransactionTemplate template = new TransactionTemplate(
				this.context.getBean(transaction.manager().name(), PlatformTransactionManager.class));
		template.setPropagationBehavior(transaction.propagation().value());
		template.setIsolationLevel(transaction.isolation().value());
		template.setReadOnly(transaction.readOnly());
		template.executeWithoutResult((_) -> body.run());
	}

	@Override
	void call(List<String> keys, Transaction transaction, Runnable body) {
		LockedMethods methods = this.context.getBean(Objects.requireNonNull(METHODS.get(transaction.manager())));
		switch (transaction.propagation()) {
			case REQUIRED -> methods.required(keys, body);
			case REQUIRES_NEW -> {
				if (transaction.isolation() == Isolation.REPEATABLE_READ) {
					methods.requiresNewAtRepeatableRead(keys, body);
				}
				else {
					methods.requiresNew(keys, body);
				}
			}
			case NESTED -> methods.nested(keys, body);
			case MANDATORY -> methods.mandatory(keys, body);
			case SUPPORTS -> methods.supports(keys, body);
			case NOT_SUPPORTED -> methods.notSupported(keys, body);
			case NEVER -> methods.never(keys, body);
		}
	}

	@Override
	void lock(Api api, List<String> keys, Runnable body) {
		Runnable rest = (keys.size() == 1) ? body : () -> lock(api, keys.subList(1, keys.size()), body);
		String key = keys.getFirst();
		switch (api) {
			case ANNOTATION -> this.context.getBean(First.class).withoutTransaction(keys, body);
			case CALLBACK -> locks().obtain(key).run(rest::run);
			case NOT_UNTIL_COMMIT -> locks().obtain(key, LockOptions.defaults().withUntilCommit(false)).run(rest::run);
			case LOCK -> {
				await(() -> {
					locks().obtain(key).lockInterruptibly();
					return key;
				});
				try {
					rest.run();
				}
				finally {
					locks().obtain(key).unlock();
				}
			}
			case ACQUIRE -> {
				try (Lease _ = await(locks().obtain(key)::acquire)) {
					rest.run();
				}
			}
			case ACQUIRE_ASYNC_AND_RUN -> {
				try (Lease lease = await(locks().obtain(key).acquireAsync()::get)) {
					lease.run(rest::run);
				}
			}
			case ACQUIRE_AND_RUN -> {
				try (LeaseGroup leases = await(
						() -> locks().acquireAll(Duration.ofSeconds(30), keys.toArray(String[]::new)))) {
					leases.run(body::run);
				}
			}
		}
	}

	static <T> T await(Callable<T> request) {
		try {
			return request.call();
		}
		catch (RuntimeException ex) {
			throw ex;
		}
		catch (Exception ex) {
			throw new AssertionError("The request was interrupted or has failed", ex);
		}
	}

	@Override
	boolean synchronize(int order, Consumer<Phase> callback) {
		if (!TransactionSynchronizationManager.isSynchronizationActive()) {
			return false;
		}
		TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {

			@Override
			public int getOrder() {
				return order;
			}

			@Override
			public void beforeCommit(boolean readOnly) {
				callback.accept(Phase.BEFORE_COMMIT);
			}

			@Override
			public void afterCommit() {
				callback.accept(Phase.AFTER_COMMIT_CALLBACK);
			}

			@Override
			public void afterCompletion(int status) {
				if (status != STATUS_UNKNOWN) {
					callback.accept(
							(status == STATUS_COMMITTED) ? Phase.AFTER_COMMIT_LISTENER : Phase.AFTER_ROLLBACK_LISTENER);
				}
			}

		});
		return true;
	}

	@ImportAutoConfiguration(DlockAutoConfiguration.class)
	@EnableTransactionManagement(proxyTargetClass = true)
	@Import({ First.class, Second.class, Resourceless.class })
	static class Beans {

		@Bean
		@Primary
		DataSource firstSource(@Qualifier("firstPool") DataSource pool, @Value("${first.router}") String wrapper) {
			return RecordingRouter.create(pool, wrapper);
		}

		@Bean
		DataSource secondSource(@Qualifier("secondPool") DataSource pool, @Value("${second.router}") String wrapper) {
			return RecordingRouter.create(pool, wrapper);
		}

		@Bean
		HikariDataSource firstPool(@Value("${first.url}") String url) {
			return pool(url);
		}

		@Bean
		HikariDataSource secondPool(@Value("${second.url}") String url) {
			return pool(url);
		}

		private static HikariDataSource pool(String url) {
			HikariDataSource pool = new HikariDataSource();
			pool.setJdbcUrl(url);
			pool.setUsername("dlock");
			pool.setMinimumIdle(1);
			pool.setMaximumPoolSize(20);
			return pool;
		}

		@Bean
		@ConditionalOnBooleanProperty("first.jpa")
		LocalContainerEntityManagerFactoryBean entityManagerFactory(DataSource pool) {
			LocalContainerEntityManagerFactoryBean factory = new LocalContainerEntityManagerFactoryBean();
			factory.setDataSource(pool);
			factory.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
			factory.setManagedTypes(PersistenceManagedTypes.of());
			return factory;
		}

		@Bean("FIRST")
		@Primary
		PlatformTransactionManager first(DataSource pool, ObjectProvider<EntityManagerFactory> jpa) {
			EntityManagerFactory factory = jpa.getIfAvailable();
			return (factory != null) ? new JpaTransactionManager(factory) : new JdbcTransactionManager(pool);
		}

		@Bean("SECOND")
		PlatformTransactionManager second(@Qualifier("secondSource") DataSource pool) {
			return new JdbcTransactionManager(pool);
		}

		@Bean("RESOURCELESS")
		PlatformTransactionManager resourceless() {
			return new ResourcelessTransactionManager();
		}

	}

	/** The qualifier of a subclass selects the transaction manager. */
	abstract static class LockedMethods {

		@WithLock("#{#keys}")
		public void withoutTransaction(List<String> keys, Runnable body) {
			body.run();
		}

		@WithLock("#{#keys}")
		@Transactional(propagation = Propagation.REQUIRED)
		public void required(List<String> keys, Runnable body) {
			body.run();
		}

		@WithLock("#{#keys}")
		@Transactional(propagation = Propagation.REQUIRES_NEW)
		public void requiresNew(List<String> keys, Runnable body) {
			body.run();
		}

		@WithLock("#{#keys}")
		@Transactional(propagation = Propagation.REQUIRES_NEW, isolation = Isolation.REPEATABLE_READ)
		public void requiresNewAtRepeatableRead(List<String> keys, Runnable body) {
			body.run();
		}

		@WithLock("#{#keys}")
		@Transactional(propagation = Propagation.NESTED)
		public void nested(List<String> keys, Runnable body) {
			body.run();
		}

		@WithLock("#{#keys}")
		@Transactional(propagation = Propagation.MANDATORY)
		public void mandatory(List<String> keys, Runnable body) {
			body.run();
		}

		@WithLock("#{#keys}")
		@Transactional(propagation = Propagation.SUPPORTS)
		public void supports(List<String> keys, Runnable body) {
			body.run();
		}

		@WithLock("#{#keys}")
		@Transactional(propagation = Propagation.NOT_SUPPORTED)
		public void notSupported(List<String> keys, Runnable body) {
			body.run();
		}

		@WithLock("#{#keys}")
		@Transactional(propagation = Propagation.NEVER)
		public void never(List<String> keys, Runnable body) {
			body.run();
		}

	}

	static class First extends LockedMethods {

	}

	@Qualifier("SECOND")
	static class Second extends LockedMethods {

	}

	@Qualifier("RESOURCELESS")
	static class Resourceless extends LockedMethods {

	}

}
