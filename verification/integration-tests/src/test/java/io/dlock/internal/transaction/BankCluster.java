package io.dlock.internal.transaction;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

import io.dlock.LockRegistry;
import io.dlock.annotation.WithLock;
import io.dlock.testing.DatabaseServer;
import io.dlock.testing.RedisServer;
import io.dlock.testing.SchemaScripts;
import io.dlock.testing.Timing;
import io.dlock.testing.application.TestApplicationProcess;
import io.dlock.testing.application.TestApplications;

import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.autoconfigure.aop.AopAutoConfiguration;
import org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration;
import org.springframework.boot.jdbc.autoconfigure.DataSourceTransactionManagerAutoConfiguration;
import org.springframework.boot.jdbc.autoconfigure.JdbcTemplateAutoConfiguration;
import org.springframework.boot.transaction.autoconfigure.TransactionAutoConfiguration;
import org.springframework.boot.transaction.autoconfigure.TransactionManagerCustomizationAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.Role;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.annotation.Transactional;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Two processes of an application that share a fenced database. The locks are in Redis,
 * or in that database if {@code -Ddatabase} is set.
 */
final class BankCluster implements AutoCloseable {

	static final Duration TTL = Duration.ofSeconds(1);

	/** Must exceed the total time for which the other threads use the connections. */
	private static final Duration CONNECTION_TIMEOUT = Duration.ofSeconds(15);

	private static final int CONNECTIONS = 5;

	private final DatabaseServer database = DatabaseServer.start();

	private final RedisServer redis = RedisServer.start();

	private final TestApplications applications = new TestApplications(TTL, TTL);

	private final List<TestApplicationProcess> processes = new ArrayList<>();

	/** Starts the processes and waits until both are ready. */
	BankCluster() {
		this.database.execute("CREATE TABLE account (id INT PRIMARY KEY, balance INT NOT NULL)",
				"CREATE TABLE invoice (order_id INT NOT NULL)");
		List<String> settings = new ArrayList<>(this.database.properties());
		settings.addAll(List.of("spring.datasource.hikari.maximum-pool-size=" + CONNECTIONS,
				"spring.datasource.hikari.connection-timeout=" + CONNECTION_TIMEOUT.toMillis()));
		if (!DatabaseServer.isSelected()) {
			this.database.execute(SchemaScripts.CREATE_FENCE_TABLE);
			settings.addAll(TestApplications.storeProperties(this.redis.port(), "dlock.fence.table=dlock_fence"));
		}
		for (int i = 1; i <= 2; i++) {
			this.processes.add(this.applications.process("process" + i, List.of(), settings, Application.class));
		}
		this.processes.forEach((process) -> process.call((node) -> null));
	}

	DatabaseServer database() {
		return this.database;
	}

	TestApplicationProcess process(int index) {
		return this.processes.get(index);
	}

	/** Creates an account with a balance of zero. */
	void open(int account) {
		this.database.execute("INSERT INTO account VALUES (" + account + ", 0)");
	}

	int balance(int account) {
		return this.database.queryForInt("SELECT balance FROM account WHERE id = " + account);
	}

	int invoices(int order) {
		return this.database.queryForInt("SELECT count(*) FROM invoice WHERE order_id = " + order);
	}

	/** Runs a task on new threads of both processes, and waits for all of them. */
	void run(int threads, TestApplicationProcess.Task<?> task) throws Exception {
		List<CompletableFuture<?>> results = new ArrayList<>();
		for (TestApplicationProcess process : this.processes) {
			for (int i = 0; i < threads; i++) {
				results.add(process.start(task));
			}
		}
		for (CompletableFuture<?> result : results) {
			Timing.await(result);
		}
	}

	/** Stops all processes and servers, and verifies the lock journal. */
	@Override
	public void close() throws Exception {
		try {
			assertThat(this.applications.finish()).isEmpty();
		}
		finally {
			this.redis.close();
			this.database.close();
		}
	}

	@Configuration(proxyBeanMethods = false)
	@ImportAutoConfiguration({ AopAutoConfiguration.class, DataSourceAutoConfiguration.class,
			DataSourceTransactionManagerAutoConfiguration.class, JdbcTemplateAutoConfiguration.class,
			TransactionAutoConfiguration.class, TransactionManagerCustomizationAutoConfiguration.class })
	@Import({ Accounts.class, Payments.class, Invoices.class })
	static class Application {

		/** Half the TTL, because the lease can expire less than a TTL into the pause. */
		@Bean
		@Role(BeanDefinition.ROLE_INFRASTRUCTURE)
		static ProcessPausePoint pausePoint() {
			return new ProcessPausePoint(TTL.dividedBy(2));
		}

	}

	static class Accounts {

		private final JdbcTemplate jdbc;

		Accounts(JdbcTemplate jdbc) {
			this.jdbc = jdbc;
		}

		@WithLock("account:#{#id}")
		@Transactional
		void addUnderLock(int id) {
			add(id);
		}

		/** Loses an update if it is called concurrently. */
		void add(int id) {
			int balance = this.jdbc.queryForObject("SELECT balance FROM account WHERE id = ?", Integer.class, id);
			Timing.sleep(Duration.ofMillis(3));
			this.jdbc.update("UPDATE account SET balance = ? WHERE id = ?", balance + 1, id);
		}

	}

	/**
	 * Updates accounts in a transaction that continues after the locked section.
	 */
	static class Payments {

		private final Accounts accounts;

		private final LockRegistry locks;

		Payments(Accounts accounts, LockRegistry locks) {
			this.accounts = accounts;
			this.locks = locks;
		}

		@Transactional
		void callUnderLock(int account) {
			this.locks.obtain("account:" + account).run(() -> this.accounts.add(account));
			Timing.sleep(Duration.ofMillis(3));
		}

	}

	/** Sends an invoice for an order unless one has already been sent. */
	static class Invoices {

		private final JdbcTemplate jdbc;

		private final LockRegistry locks;

		private final ProcessPausePoint pausePoint;

		Invoices(JdbcTemplate jdbc, LockRegistry locks, ProcessPausePoint pausePoint) {
			this.jdbc = jdbc;
			this.locks = locks;
			this.pausePoint = pausePoint;
		}

		@WithLock("order:#{#order}")
		@Transactional
		void sendUnderLock(int order, boolean awaitPause) {
			send(order, awaitPause);
		}

		@Transactional
		void lockAndSend(int order, boolean awaitPause) {
			this.locks.obtain("order:" + order).run(() -> send(order, awaitPause));
		}

		@WithLock("order:#{#order}")
		@Transactional(readOnly = true)
		int countUnderLocks(int order) {
			return this.locks.obtain("invoices").call(() -> count(order));
		}

		private void send(int order, boolean awaitPause) {
			if (count(order) == 0) {
				this.jdbc.update("INSERT INTO invoice VALUES (?)", order);
			}
			if (awaitPause) {
				this.pausePoint.await();
			}
		}

		private int count(int order) {
			return this.jdbc.queryForObject("SELECT count(*) FROM invoice WHERE order_id = ?", Integer.class, order);
		}

	}

}
