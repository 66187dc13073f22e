package io.dlock.internal.transaction;

import java.time.Duration;
import java.util.List;
import java.util.Map;

import javax.sql.DataSource;

import com.atomikos.icatch.jta.UserTransactionManager;
import com.atomikos.jdbc.AtomikosDataSourceBean;
import com.zaxxer.hikari.HikariDataSource;
import io.dlock.annotation.WithLock;
import io.dlock.internal.aop.AopTestContext;
import io.dlock.internal.fence.TableFence;
import io.dlock.internal.fence.TransactionFence;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.Id;
import jakarta.persistence.PostPersist;
import jakarta.persistence.Transient;
import org.postgresql.xa.PGXADataSource;

import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Configuration;
import org.springframework.dao.ConcurrencyFailureException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.SharedEntityManagerCreator;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.resilience.annotation.EnableResilientMethods;
import org.springframework.resilience.annotation.Retryable;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.jta.JtaTransactionManager;

/**
 * An application that uses JDBC and JPA on a fenced PostgreSQL database. Its service also
 * exists in a context without dlock, as a control.
 */
final class TransactionalApplication {

	static final String KEY = "seat";

	/** Allows for the connections that Spring leaks in some cases. */
	private static final int POOL_SIZE = 30;

	final AopTestContext context = new AopTestContext(AopTestContext.TIMEOUT, Duration.ofHours(1));

	final DataSource pool;

	final JdbcTemplate jdbc;

	final EntityManager entities;

	final SpringTransactionBinding binding;

	final Service service;

	final Service control;

	private final AnnotationConfigApplicationContext controlContext = new AnnotationConfigApplicationContext();

	private final LocalContainerEntityManagerFactoryBean jpa = new LocalContainerEntityManagerFactoryBean();

	private final UserTransactionManager coordinator = new UserTransactionManager();

	TransactionalApplication(Manager manager, String url) throws Exception {
		if (manager == Manager.JTA) {
			System.setProperty("com.atomikos.icatch.enable_logging", "false");
			System.setProperty("com.atomikos.icatch.tm_unique_name", "test");
			System.setProperty("com.atomikos.icatch.default_jta_timeout", "300000");
			this.coordinator.setForceShutdown(true);
			this.coordinator.init();
			this.pool = createXaPool(url);
			this.jpa.setJtaDataSource(this.pool);
			this.jpa.setJpaPropertyMap(Map.of("hibernate.transaction.jta.platform", "Atomikos"));
		}
		else {
			HikariDataSource hikari = new HikariDataSource();
			hikari.setJdbcUrl(url);
			hikari.setMinimumIdle(1);
			hikari.setMaximumPoolSize(POOL_SIZE);
			this.pool = hikari;
			this.jpa.setDataSource(this.pool);
		}
		this.jpa.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
		this.jpa.setManagedTypes(PersistenceManagedTypes.of(Booking.class.getName()));
		this.jpa.afterPropertiesSet();
		this.jdbc = new JdbcTemplate(this.pool);
		this.entities = SharedEntityManagerCreator.createSharedEntityManager(this.jpa.getObject());
		List<TransactionFence> fences = List.of(new TransactionFence(new TableFence("dlock_fence"), this.pool));
		this.binding = TestBindings.create(() -> fences, Duration.ofHours(1));
		this.context.locks.registry().setTransactionBinding(this.binding);
		this.context.beans.registerBean(SpringTransactionBinding.class, () -> this.binding);
		this.context.beans.registerBean(TransactionManagerPostProcessor.class);
		this.service = start(this.context.beans, manager);
		this.control = start(this.controlContext, manager);
	}

	private static DataSource createXaPool(String url) {
		PGXADataSource driver = new PGXADataSource();
		driver.setUrl(url);
		AtomikosDataSourceBean pool = new AtomikosDataSourceBean();
		pool.setUniqueResourceName("bookings");
		pool.setXaDataSource(driver);
		pool.setMaxPoolSize(POOL_SIZE);
		pool.setLocalTransactionMode(true);
		return pool;
	}

	private Service start(AnnotationConfigApplicationContext beans, Manager manager) {
		beans.registerBean(PlatformTransactionManager.class, () -> switch (manager) {
			case JDBC -> new JdbcTransactionManager(this.pool);
			case JPA -> new JpaTransactionManager(this.jpa.getObject());
			case JTA -> new JtaTransactionManager(this.coordinator, this.coordinator);
		});
		beans.register(Infrastructure.class, Service.class);
		beans.refresh();
		return beans.getBean(Service.class);
	}

	int borrowedConnections() {
		if (this.pool instanceof AtomikosDataSourceBean xa) {
			return xa.poolTotalSize() - xa.poolAvailableSize();
		}
		return ((HikariDataSource) this.pool).getHikariPoolMXBean().getActiveConnections();
	}

	void close() {
		this.context.close();
		this.controlContext.close();
		this.jpa.destroy();
		if (this.pool instanceof AtomikosDataSourceBean xa) {
			xa.close();
			this.coordinator.close();
		}
		else {
			((HikariDataSource) this.pool).close();
		}
	}

	enum Manager {

		JDBC, JPA, JTA

	}

	static class Service {

		@Transactional
		void inTransaction(Runnable work) {
			work.run();
		}

		/** Has the retry policy of docs/locks.md. */
		@Retryable(includes = ConcurrencyFailureException.class, delay = 1)
		@Transactional
		void withRetry(Runnable work) {
			work.run();
		}

		@WithLock(KEY)
		void locked(Runnable work) {
			work.run();
		}

		@WithLock(KEY)
		@Transactional(propagation = Propagation.REQUIRED)
		void required(Runnable work) {
			work.run();
		}

		@WithLock(KEY)
		@Transactional(propagation = Propagation.SUPPORTS)
		void supports(Runnable work) {
			work.run();
		}

		@WithLock(KEY)
		@Transactional(propagation = Propagation.MANDATORY)
		void mandatory(Runnable work) {
			work.run();
		}

		@WithLock(KEY)
		@Transactional(propagation = Propagation.REQUIRES_NEW)
		void requiresNew(Runnable work) {
			work.run();
		}

		@WithLock(KEY)
		@Transactional(propagation = Propagation.NOT_SUPPORTED)
		void notSupported(Runnable work) {
			work.run();
		}

		@WithLock(KEY)
		@Transactional(propagation = Propagation.NEVER)
		void never(Runnable work) {
			work.run();
		}

		@WithLock(KEY)
		@Transactional(propagation = Propagation.NESTED)
		void nested(Runnable work) {
			work.run();
		}

		@Transactional(propagation = Propagation.REQUIRES_NEW)
		void inNewTransaction(Runnable work) {
			work.run();
		}

	}

	@Entity(name = "booking")
	static class Booking {

		@Id
		private String id = "entity";

		@Transient
		Runnable onFlush = () -> {
		};

		@PostPersist
		void flushed() {
			this.onFlush.run();
		}

	}

	@Configuration(proxyBeanMethods = false)
	@EnableTransactionManagement
	@EnableResilientMethods
	static class Infrastructure {

	}

}
