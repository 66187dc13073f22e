package io.dlock.stacks.adapter;

import io.dlock.stacks.application.ReactiveAccounts;
import reactor.core.publisher.Mono;

import org.springframework.data.annotation.Id;
import org.springframework.data.r2dbc.core.R2dbcEntityTemplate;
import org.springframework.data.relational.core.query.Criteria;
import org.springframework.data.relational.core.query.Query;

/**
 * Accesses the accounts with Spring Data R2DBC.
 */
public class SpringDataR2dbcAccounts implements ReactiveAccounts {

	private final R2dbcEntityTemplate template;

	SpringDataR2dbcAccounts(R2dbcEntityTemplate template) {
		this.template = template;
	}

	@Override
	public Mono<Long> balance(long id) {
		return this.template.selectOne(Query.query(Criteria.where("id").is(id)), Account.class).map(Account::balance);
	}

	@Override
	public Mono<Void> setBalance(long id, long balance) {
		return this.template.update(new Account(id, balance)).then();
	}

	record Account(@Id Long id, long balance) {
	}

}
