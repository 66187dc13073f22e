package io.dlock.stacks.adapter;

import javax.sql.DataSource;

import io.dlock.stacks.application.Accounts;

import org.springframework.jdbc.core.simple.JdbcClient;

/**
 * Accesses the accounts with Spring's {@code JdbcClient}.
 */
public class JdbcClientAccounts implements Accounts {

	private final JdbcClient jdbc;

	JdbcClientAccounts(DataSource dataSource) {
		this.jdbc = JdbcClient.create(dataSource);
	}

	@Override
	public long balance(long id) {
		return this.jdbc.sql("SELECT balance FROM account WHERE id = ?").param(id).query(Long.class).single();
	}

	@Override
	public void setBalance(long id, long balance) {
		this.jdbc.sql("UPDATE account SET balance = ? WHERE id = ?").params(balance, id).update();
	}

	@Override
	public void add(long id, long amount) {
		this.jdbc.sql("UPDATE account SET balance = balance + ? WHERE id = ?").params(amount, id).update();
	}

}
