package io.dlock.internal.transaction;

import java.util.List;

import javax.sql.DataSource;

import io.dlock.LockRegistry;
import io.dlock.annotation.SingletonJob;
import io.dlock.annotation.WithLock;
import io.dlock.autoconfigure.DlockAutoConfiguration;
import org.aopalliance.intercept.MethodInterceptor;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

import org.springframework.aop.framework.ProxyFactory;
import org.springframework.batch.infrastructure.support.transaction.ResourcelessTransactionManager;
import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.Primary;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionManager;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.interceptor.MatchAlwaysTransactionAttributeSource;
import org.springframework.transaction.interceptor.TransactionInterceptor;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.AdditionalAnswers.delegatesTo;
import static org.mockito.Mockito.mock;

/**
 * Tests for {@link TransactionSelector}.
 */
class TransactionSelectorTests {

	@AutoClose
	private static final ConfigurableApplicationContext context = new SpringApplicationBuilder(Application.class)
		.web(WebApplicationType.NONE)
		.run("--dlock.store=memory", "--spring.application.name=shop");

	private final Orders orders = context.getBean(Orders.class);

	private final LockRegistry locks = context.getBean(LockRegistry.class);

	@Test
	void callerOfAnotherManagerDoesNotKeepLock() {
		inTransaction("ledger", () -> assertReleasedAfter(this.orders::ship));
		inTransaction("ledger", () -> assertReleasedAfter(this.orders::runJob));
	}

	/** Spring Data has already wrapped a repository in a proxy for its transactions. */
	@Test
	void managerOfInnerProxyIsFound() {
		Runnable save = context.getBean(Ledger.class)::save;
		inTransaction("orders", () -> assertReleasedAfter(save));
		inTransaction("ledger", () -> assertHeldAfter(save));
	}

	@Test
	void callerOnSameDataSourceKeepsLock() {
		inTransaction("orders", () -> assertHeldAfter(this.orders::ship));
		inTransaction("sameOrders", () -> assertHeldAfter(this.orders::ship));
	}

	@Test
	void callerKeepsLockIfManagerMayDelegate() {
		inTransaction("orders", () -> assertHeldAfter(this.orders::shipThroughDecorator));
	}

	@Test
	void lockJoinsEnclosingTransactionOfItsManager() {
		inTransaction("orders",
				() -> assertHeldAfter(() -> inTransaction("ledger", () -> assertHeldAfter(this.orders::ship))));
		assertThat(this.locks.holder("order")).isEmpty();
	}

	@Test
	void reentrantMethodOutsideCallerTransactionDoesNotPassLockToIt() {
		for (Runnable reentrant : List.<Runnable>of(this.orders::shipSeparately, this.orders::shipWithoutTransaction)) {
			inTransaction("orders", () -> assertReleasedAfter(() -> this.orders.book(reentrant)));
		}
	}

	@Test
	void transactionWithoutResourceKeepsNoLock() {
		Runnable lock = () -> this.locks.obtain("order").run(Thread::onSpinWait);
		inTransaction("resourceless", () -> assertReleasedAfter(lock));
		new TransactionTemplate(new ResourcelessTransactionManager()).executeWithoutResult((_) -> {
			assertReleasedAfter(lock);
			assertReleasedAfter(this.orders::ship);
			inTransaction("orders", () -> assertHeldAfter(lock));
		});
		inTransaction("orders", () -> assertHeldAfter(() -> inTransaction("resourceless", lock)));
	}

	@Test
	void transactionWithoutResourceCommitsAfterUnlock() {
		this.locks.obtain("order").lock();
		inTransaction("resourceless", () -> assertReleasedAfter(this.locks.obtain("order")::unlock));
	}

	private void assertHeldAfter(Runnable call) {
		call.run();
		assertThat(this.locks.holder("order")).isPresent();
	}

	private void assertReleasedAfter(Runnable call) {
		call.run();
		assertThat(this.locks.holder("order")).isEmpty();
	}

	private static void inTransaction(String manager, Runnable work) {
		new TransactionTemplate(context.getBean(manager, PlatformTransactionManager.class))
			.executeWithoutResult((_) -> work.run());
	}

	public interface Ledger {

		@WithLock("order")
		void save();

	}

	static class Orders {

		@WithLock("order")
		@Transactional
		public void ship() {
		}

		@WithLock("order")
		@Transactional(propagation = Propagation.REQUIRES_NEW)
		public void shipSeparately() {
		}

		@WithLock("order")
		@Transactional(propagation = Propagation.NOT_SUPPORTED)
		public void shipWithoutTransaction() {
		}

		@WithLock("order")
		@Transactional("ledger")
		public void book(Runnable work) {
			work.run();
		}

		@WithLock("order")
		@Transactional("decorator")
		public void shipThroughDecorator() {
		}

		@SingletonJob(key = "order", minHold = "0s")
		@Transactional
		public void runJob() {
		}

	}

	@ImportAutoConfiguration(DlockAutoConfiguration.class)
	@EnableTransactionManagement(proxyTargetClass = true)
	@Import(Orders.class)
	static class Application {

		private final DataSource database = new DriverManagerDataSource("jdbc:h2:mem:");

		@Bean
		@Primary
		JdbcTransactionManager orders() {
			return new JdbcTransactionManager(this.database);
		}

		@Bean
		JdbcTransactionManager sameOrders() {
			return new JdbcTransactionManager(this.database);
		}

		@Bean
		PlatformTransactionManager decorator(JdbcTransactionManager orders) {
			return mock(PlatformTransactionManager.class, delegatesTo(orders));
		}

		@Bean
		JdbcTransactionManager ledger() {
			return new JdbcTransactionManager(new DriverManagerDataSource("jdbc:h2:mem:"));
		}

		@Bean
		Ledger repository(@Qualifier("ledger") TransactionManager manager) {
			ProxyFactory proxy = new ProxyFactory(new Object());
			proxy.addInterface(Ledger.class);
			proxy.addAdvice(new TransactionInterceptor(manager, new MatchAlwaysTransactionAttributeSource()));
			proxy.addAdvice(
					(MethodInterceptor) (call) -> call.getMethod().getName().equals("save") ? null : call.proceed());
			return (Ledger) proxy.getProxy();
		}

		@Bean
		ResourcelessTransactionManager resourceless() {
			return new ResourcelessTransactionManager();
		}

	}

}
