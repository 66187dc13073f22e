package io.dlock.stacks.adapter;

import io.dlock.stacks.application.Accounts;

import org.springframework.data.annotation.Id;
import org.springframework.data.jdbc.repository.config.EnableJdbcRepositories;
import org.springframework.data.jdbc.repository.query.Modifying;
import org.springframework.data.jdbc.repository.query.Query;
import org.springframework.data.relational.core.mapping.Table;
import org.springframework.data.repository.CrudRepository;

/**
 * Accesses the accounts with a repository of Spring Data JDBC.
 */
@EnableJdbcRepositories(considerNestedRepositories = true)
public class SpringDataJdbcAccounts implements Accounts {

	private final AccountRepository repository;

	SpringDataJdbcAccounts(AccountRepository repository) {
		this.repository = repository;
	}

	@Override
	public long balance(long id) {
		return this.repository.findById(id).orElseThrow().balance();
	}

	@Override
	public void setBalance(long id, long balance) {
		this.repository.save(new Account(id, balance));
	}

	@Override
	public void add(long id, long amount) {
		this.repository.add(id, amount);
	}

	@Table("account")
	record Account(@Id Long id, long balance) {
	}

	interface AccountRepository extends CrudRepository<Account, Long> {

		@Modifying
		@Query("UPDATE account SET balance = balance + :amount WHERE id = :id")
		void add(long id, long amount);

	}

}
