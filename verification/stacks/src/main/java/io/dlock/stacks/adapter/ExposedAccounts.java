package io.dlock.stacks.adapter;

import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.List;
import java.util.Objects;

import javax.sql.DataSource;

import io.dlock.stacks.application.Accounts;
import kotlin.Unit;
import org.jetbrains.exposed.v1.core.DatabaseConfig;
import org.jetbrains.exposed.v1.jdbc.transactions.TransactionManager;
import org.jetbrains.exposed.v1.spring7.transaction.SpringTransactionManager;

import org.springframework.context.annotation.Bean;
import org.springframework.transaction.annotation.Transactional;

/**
 * Accesses the accounts with Exposed and its transaction manager. Exposed requires a
 * transaction for every statement.
 */
@Transactional
public class ExposedAccounts implements Accounts {

	@Bean
	static SpringTransactionManager transactionManager(DataSource dataSource) {
		return new SpringTransactionManager(dataSource, DatabaseConfig.Companion.invoke((_) -> Unit.INSTANCE), false);
	}

	@Override
	public long balance(long id) {
		return Objects.requireNonNull(TransactionManager.Companion.current()
			.exec("SELECT balance FROM account WHERE id = " + id, List.of(), null, ExposedAccounts::firstValue));
	}

	@Override
	public void setBalance(long id, long balance) {
		update("UPDATE account SET balance = %s WHERE id = %s".formatted(balance, id));
	}

	@Override
	public void add(long id, long amount) {
		update("UPDATE account SET balance = balance + %s WHERE id = %s".formatted(amount, id));
	}

	private static void update(String sql) {
		TransactionManager.Companion.current().exec(sql, List.of(), null);
	}

	private static long firstValue(ResultSet row) {
		try {
			row.next();
			return row.getLong(1);
		}
		catch (SQLException ex) {
			throw new IllegalStateException(ex);
		}
	}

}
