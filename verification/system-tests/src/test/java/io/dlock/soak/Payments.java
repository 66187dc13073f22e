package io.dlock.soak;

import java.time.Duration;
import java.util.concurrent.locks.LockSupport;

import io.dlock.LockException;
import io.dlock.history.HistoryEntry;
import io.dlock.testing.DatabaseServer;
import io.dlock.testing.SchemaScripts;
import io.dlock.testing.application.TestApplication;

import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.jdbc.autoconfigure.DataSourceTransactionManagerAutoConfiguration;
import org.springframework.boot.jdbc.autoconfigure.JdbcTemplateAutoConfiguration;
import org.springframework.boot.transaction.autoconfigure.TransactionAutoConfiguration;
import org.springframework.context.annotation.Configuration;
import org.springframework.dao.DataAccessException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.TransactionException;
import org.springframework.transaction.support.TransactionTemplate;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Makes payments into one account under its lock. Each payment is a read-modify-write of
 * the balance, so an update is lost if two holders commit.
 */
@Configuration(proxyBeanMethods = false)
@ImportAutoConfiguration({ DataSourceTransactionManagerAutoConfiguration.class, JdbcTemplateAutoConfiguration.class,
		TransactionAutoConfiguration.class })
class Payments {

	private static final Duration WORK = Duration.ofMillis(20);

	static void openAccount(DatabaseServer database) {
		database.execute("CREATE TABLE account (balance INT NOT NULL)", "INSERT INTO account VALUES (0)",
				"CREATE TABLE payment (amount INT NOT NULL)", SchemaScripts.CREATE_FENCE_TABLE);
	}

	static void assertNoneIsLost(DatabaseServer database) {
		int payments = database.queryForInt("SELECT count(*) FROM payment");
		System.out.printf("  %-12s %d%n", "payments", payments);
		assertThat(database.queryForInt("SELECT balance FROM account")).as("the balance")
			.isEqualTo(payments)
			.isPositive();
	}

	static void payOnce(TestApplication node) {
		JdbcTemplate jdbc = node.bean(JdbcTemplate.class);
		try {
			node.lock("account").run(() -> node.bean(TransactionTemplate.class).executeWithoutResult((status) -> {
				int balance = jdbc.queryForObject("SELECT balance FROM account", Integer.class);
				LockSupport.parkNanos(WORK.toNanos());
				jdbc.update("UPDATE account SET balance = ?", balance + 1);
				jdbc.update("INSERT INTO payment VALUES (1)");
			}));
		}
		catch (LockException | DataAccessException | TransactionException ex) {
			// Expected after a fault. The payment is atomic either way.
			LockSupport.parkNanos(WORK.toNanos());
		}
		catch (RuntimeException ex) {
			node.journal().accept(new HistoryEntry.Unexpected(node.name(), System.nanoTime(), ex.toString()));
		}
	}

}
