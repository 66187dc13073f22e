package io.dlock.internal.worker;

import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;

import io.dlock.annotation.SingletonWorker;
import io.dlock.testing.RedisServer;
import io.dlock.testing.application.TestApplication;
import io.dlock.testing.application.TestApplications;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabase;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseBuilder;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseType;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

/**
 * Tests that a shutdown rolls back a worker's unfinished transaction by default, and that
 * another instance continues the work.
 */
class WorkerRollbackTests {

	@RegisterExtension
	final TestApplications instances = new TestApplications();

	@Test
	void shutdownBetweenTwoWritesRollsBack() {
		Bank bank = this.instances.registerBean(this.instances.closeAfterTest(new Bank()));
		RedisServer redis = this.instances.redis();
		TestApplication first = this.instances.start("a", redis, Application.class);
		await("the first debit").until(() -> bank.debits.get() == 1);
		this.instances.start("b", redis, Application.class);
		first.close();
		assertThat(bank.balances()).containsExactly(100, 100);

		bank.approvals.release();
		await("the other instance completes a transfer and begins the next").until(() -> bank.debits.get() == 3);
		assertThat(bank.balances()).containsExactly(90, 110);
	}

	@EnableTransactionManagement
	@Import({ FeedReader.class, Imports.class })
	static class Application {

		@Bean
		JdbcTransactionManager transactionManager(Bank bank) {
			return new JdbcTransactionManager(bank.database);
		}

	}

	static class FeedReader {

		private final Imports imports;

		FeedReader(Imports imports) {
			this.imports = imports;
		}

		@SingletonWorker
		void readFeed() throws InterruptedException {
			while (!Thread.currentThread().isInterrupted()) {
				this.imports.importNext();
			}
		}

	}

	static class Imports {

		private final Bank bank;

		Imports(Bank bank) {
			this.bank = bank;
		}

		@Transactional
		public void importNext() throws InterruptedException {
			this.bank.transfer();
		}

	}

	static class Bank implements AutoCloseable {

		private final EmbeddedDatabase database = new EmbeddedDatabaseBuilder().setType(EmbeddedDatabaseType.H2)
			.generateUniqueName(true)
			.build();

		private final JdbcTemplate jdbc = new JdbcTemplate(this.database);

		private final AtomicInteger debits = new AtomicInteger();

		/** Stands in for a remote call between the debit and the credit. */
		private final Semaphore approvals = new Semaphore(0);

		Bank() {
			this.jdbc.execute("CREATE TABLE account (id INT, balance INT) AS VALUES (1, 100), (2, 100)");
		}

		void transfer() throws InterruptedException {
			this.jdbc.update("UPDATE account SET balance = balance - 10 WHERE id = 1");
			this.debits.incrementAndGet();
			this.approvals.acquire();
			this.jdbc.update("UPDATE account SET balance = balance + 10 WHERE id = 2");
		}

		List<Integer> balances() {
			return this.jdbc.queryForList("SELECT balance FROM account ORDER BY id", Integer.class);
		}

		@Override
		public void close() {
			this.database.shutdown();
		}

	}

}
