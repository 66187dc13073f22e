package io.dlock.internal.transaction;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;

import javax.sql.DataSource;

import io.dlock.LockLostException;
import io.dlock.LockOptions;
import io.dlock.LockRegistry;
import io.dlock.LockedRunnable;
import io.dlock.annotation.SingletonWorker;
import io.dlock.internal.testsupport.InMemoryLocks;
import io.dlock.testing.ThreadPerTask;
import io.dlock.testing.application.TestApplication;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.Id;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration;
import org.springframework.boot.jdbc.autoconfigure.JdbcTemplateAutoConfiguration;
import org.springframework.boot.transaction.autoconfigure.TransactionAutoConfiguration;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.data.jpa.repository.JpaRepository;
import org.springframework.data.jpa.repository.support.JpaRepositoryFactoryBean;
import org.springframework.data.repository.NoRepositoryBean;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.annotation.Transactional;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.catchThrowable;

/**
 * Tests for transactions whose thread dlock interrupts between a debit and its credit,
 * although no lost lock would prevent their commit.
 */
class StoppedCallRollbackTests {

	private static final Duration MAX_HOLD = Duration.ofSeconds(1);

	@AutoClose
	private static final ConfigurableApplicationContext context = start();

	private final Bank bank = context.getBean(Bank.class);

	private final JdbcTemplate jdbc = context.getBean(JdbcTemplate.class);

	private static ConfigurableApplicationContext start(Class<?>... more) {
		return TestApplication.builder(TestApplication.Application.class, Application.class)
			.sources(more)
			.run("--dlock.store=memory", "--spring.autoconfigure.exclude=");
	}

	@BeforeEach
	void clearLedger() {
		this.jdbc.update("DELETE FROM ledger");
	}

	@Test
	void interruptedTransactionRollsBack() {
		assertThatExceptionOfType(InterruptedException.class)
			.isThrownBy(() -> withPermit(() -> this.bank.transfer(this::exceedMaxHold)));
		assertThat(ledger()).isEmpty();
	}

	@Test
	void transactionOfRepositoryRollsBack() {
		Entries entries = context.getBean(Entries.class);
		assertThatExceptionOfType(InterruptedException.class)
			.isThrownBy(() -> withPermit(() -> entries.transfer(this::exceedMaxHold)));
		assertThat(ledger()).isEmpty();
	}

	@Test
	void transactionAroundStoppedCallRollsBackForAnyException() {
		assertThatExceptionOfType(IOException.class).isThrownBy(() -> this.bank.transfer(() -> {
			if (catchThrowable(() -> withPermit(this::exceedMaxHold)) != null) {
				throw new IOException("Declined");
			}
		}));
		assertThat(ledger()).isEmpty();
	}

	@Test
	void methodThatReturnsNormallyCommits() {
		assertThatExceptionOfType(LockLostException.class).isThrownBy(() -> withPermit(() -> this.bank
			.transfer(() -> assertThatExceptionOfType(InterruptedException.class).isThrownBy(this::exceedMaxHold))));
		assertThat(ledger()).containsExactly(-10, 10);
	}

	@Test
	void noRollbackForTakesPrecedence() {
		assertThatExceptionOfType(InterruptedException.class)
			.isThrownBy(() -> withPermit(() -> this.bank.transferWithoutRollback(this::exceedMaxHold)));
		assertThat(ledger()).containsExactly(-10);
	}

	@Test
	void laterTransactionOfThreadCommitsAfterCheckedException() {
		assertThatExceptionOfType(InterruptedException.class).isThrownBy(() -> withPermit(this::exceedMaxHold));
		assertThatExceptionOfType(IOException.class).isThrownBy(() -> withPermit(() -> this.bank.transfer(() -> {
			throw new IOException("Declined");
		})));
		assertThat(ledger()).containsExactly(-10);
	}

	@Test
	void transactionOfWorkerRollsBackAtShutdown() throws InterruptedException {
		try (ConfigurableApplicationContext other = start(Worker.class)) {
			other.getBean(Worker.class).awaitDebit();
			other.stop();
			assertThat(other.getBean(JdbcTemplate.class).queryForList("SELECT * FROM ledger")).isEmpty();
		}
	}

	private void withPermit(LockedRunnable<Exception> work) throws Exception {
		context.getBean(LockRegistry.class)
			.obtainSemaphore("provider", 2, LockOptions.defaults().withMaxHold(MAX_HOLD))
			.run(work);
	}

	private void exceedMaxHold() throws InterruptedException {
		InMemoryLocks locks = context.getBean(InMemoryLocks.class);
		CompletableFuture.runAsync(() -> locks.advance(MAX_HOLD), ThreadPerTask.EXECUTOR).join();
		new CountDownLatch(1).await();
	}

	private List<Integer> ledger() {
		return this.jdbc.queryForList("SELECT amount FROM ledger ORDER BY amount", Integer.class);
	}

	@ImportAutoConfiguration({ DataSourceAutoConfiguration.class, JdbcTemplateAutoConfiguration.class,
			TransactionAutoConfiguration.class })
	@Import(Bank.class)
	static class Application {

		@Bean
		LocalContainerEntityManagerFactoryBean entityManagerFactory(DataSource dataSource) {
			LocalContainerEntityManagerFactoryBean factory = new LocalContainerEntityManagerFactoryBean();
			factory.setDataSource(dataSource);
			factory.setManagedTypes(PersistenceManagedTypes.of(Entry.class.getName()));
			factory.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
			factory.setJpaPropertyMap(Map.of("hibernate.hbm2ddl.auto", "create"));
			return factory;
		}

		@Bean
		JpaTransactionManager transactionManager(EntityManagerFactory factory) {
			return new JpaTransactionManager(factory);
		}

		@Bean
		JpaRepositoryFactoryBean<Entries, Entry, Integer> entries() {
			return new JpaRepositoryFactoryBean<>(Entries.class);
		}

	}

	@Entity(name = "ledger")
	static class Entry {

		@Id
		int amount;

	}

	@NoRepositoryBean // Hides it from the scans of other tests.
	interface Entries extends JpaRepository<Entry, Integer> {

		@Transactional
		default void transfer(LockedRunnable<Exception> remoteCall) throws Exception {
			Entry debit = new Entry();
			debit.amount = -10;
			saveAndFlush(debit);
			remoteCall.run();
		}

	}

	static class Bank {

		private final JdbcTemplate jdbc;

		Bank(JdbcTemplate jdbc) {
			this.jdbc = jdbc;
		}

		@Transactional
		void transfer(LockedRunnable<Exception> remoteCall) throws Exception {
			this.jdbc.update("INSERT INTO ledger VALUES (-10)");
			remoteCall.run();
			this.jdbc.update("INSERT INTO ledger VALUES (10)");
		}

		@Transactional(noRollbackFor = Exception.class)
		void transferWithoutRollback(LockedRunnable<Exception> remoteCall) throws Exception {
			transfer(remoteCall);
		}

	}

	static class Worker {

		private final CountDownLatch debited = new CountDownLatch(1);

		private final Bank bank;

		Worker(Bank bank) {
			this.bank = bank;
		}

		void awaitDebit() throws InterruptedException {
			this.debited.await();
		}

		@SingletonWorker("feed")
		void work() throws Exception {
			this.bank.transfer(() -> {
				this.debited.countDown();
				new CountDownLatch(1).await();
			});
		}

	}

}
