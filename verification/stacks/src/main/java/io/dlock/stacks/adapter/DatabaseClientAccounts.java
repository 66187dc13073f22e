package io.dlock.stacks.adapter;

import io.dlock.stacks.application.ReactiveAccounts;
import reactor.core.publisher.Mono;

import org.springframework.r2dbc.core.DatabaseClient;

/**
 * Accesses the accounts with Spring's {@code DatabaseClient}.
 */
public class DatabaseClientAccounts implements ReactiveAccounts {

	private final DatabaseClient client;

	DatabaseClientAccounts(DatabaseClient client) {
		this.client = client;
	}

	@Override
	public Mono<Long> balance(long id) {
		return this.client.sql("SELECT balance FROM account WHERE id = :id").bind("id", id).mapValue(Long.class).one();
	}

	@Override
	public Mono<Void> setBalance(long id, long balance) {
		return this.client.sql("UPDATE account SET balance = :balance WHERE id = :id")
			.bind("balance", balance)
			.bind("id", id)
			.then();
	}

}
