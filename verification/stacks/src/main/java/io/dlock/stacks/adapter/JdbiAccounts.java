package io.dlock.stacks.adapter;

import javax.sql.DataSource;

import io.dlock.stacks.application.Accounts;
import org.jdbi.v3.core.Jdbi;
import org.jdbi.v3.spring.SpringConnectionFactory;

/**
 * Accesses the accounts with Jdbi, which joins Spring's transactions.
 */
public class JdbiAccounts implements Accounts {

	private final Jdbi jdbi;

	JdbiAccounts(DataSource dataSource) {
		this.jdbi = Jdbi.create(new SpringConnectionFactory(dataSource));
	}

	@Override
	public long balance(long id) {
		return this.jdbi.withHandle(
				(handle) -> handle.select("SELECT balance FROM account WHERE id = ?", id).mapTo(Long.class).one());
	}

	@Override
	public void setBalance(long id, long balance) {
		this.jdbi.useHandle((handle) -> handle.execute("UPDATE account SET balance = ? WHERE id = ?", balance, id));
	}

	@Override
	public void add(long id, long amount) {
		this.jdbi
			.useHandle((handle) -> handle.execute("UPDATE account SET balance = balance + ? WHERE id = ?", amount, id));
	}

}
